namespace RaftKv.Wire;

/// <summary>A server's answer to a <see cref="Hello"/> that it accepts.</summary>
/// <param name="Version">The protocol version of the connection.</param>
/// <param name="Founding">For a client without a fingerprint: that of the server; 0 if it is unknown.</param>
/// <param name="Incarnation">The incarnation that goes with that fingerprint; 0 if it is unknown.</param>
/// <param name="StartedAt">For a dialling server: see <see cref="Hello.StartedAt"/>.</param>
internal readonly record struct Welcome(int Version, ulong Founding = 0, ulong Incarnation = 0, long StartedAt = 0);
