namespace RaftKv.Server;

/// <summary>Says whether a blank node may join a caller with this address, fingerprint and incarnation.</summary>
internal delegate bool JoinGuard(string caller, ulong founding, ulong incarnation);
