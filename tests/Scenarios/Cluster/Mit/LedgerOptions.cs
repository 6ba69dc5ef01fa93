using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>The options of the servers in a <see cref="LedgerLab"/>.</summary>
internal sealed record LedgerOptions
{
    /// <summary>
    /// The number of entries between snapshots; 0: no snapshots. Half as many entries stay in the log.
    /// </summary>
    public int SnapshotEvery { get; init; }

    /// <summary>The maximum bytes of commands in one message. With 1, each entry has its own message.</summary>
    public int MaxAppendBytes { get; init; } = 512 * 1024;

    /// <summary>The factor by which elections and heartbeats are faster than usual.</summary>
    public int Haste { get; init; } = 1;

    /// <summary>The conditions of all links while the network has no faults.</summary>
    public LinkConditions Links { get; init; } = new();
}
