namespace RaftKv.Sim.Cluster;

/// <summary>The events that can change a server's world while it waits.</summary>
internal enum InterruptionKind
{
    /// <summary>The machine loses its power.</summary>
    PowerLoss,

    /// <summary>All callers leave.</summary>
    LostCaller,

    /// <summary>The server learns that its leader's term is over.</summary>
    Deposal,

    /// <summary>The server gets another configuration.</summary>
    Members,

    /// <summary>The server begins to replace its state with the leader's snapshot.</summary>
    Snapshot,

    /// <summary>The server compacts its key history.</summary>
    Compaction,

    /// <summary>The server applies a change of the users.</summary>
    Permissions,

    /// <summary>The server applies the entry that begins a newer format, or a newer version of its class.</summary>
    Upgrade,

    /// <summary>The server finds its disk full.</summary>
    FullDisk,

    /// <summary>The server finds its heap full.</summary>
    FullMemory,
}
