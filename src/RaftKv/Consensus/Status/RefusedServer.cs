using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>A server that tried to connect and was refused.</summary>
/// <param name="Id">The id that the server reported.</param>
/// <param name="Address">The address that the server reported.</param>
/// <param name="Reason">Why it was refused, as text for operators.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RefusedServer(NodeId Id, string Address, string Reason);
