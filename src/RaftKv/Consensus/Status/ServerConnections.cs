using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The accepted connections of a server.</summary>
/// <param name="Clients">Connections of clients.</param>
/// <param name="Servers">Connections of other servers.</param>
/// <param name="BufferedBytes">The memory of all connections for unfinished messages and unread replies.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ServerConnections(int Clients, int Servers, long BufferedBytes);
