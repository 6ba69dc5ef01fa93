namespace RaftKv.Sim.Settings;

/// <summary>The servers' options for the consensus algorithm.</summary>
internal sealed record RaftSettings
{
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>The id of a server with a lower election priority; 0: none.</summary>
    public required int LowPriority { get; init; }

    /// <summary>
    /// The servers that use pre-votes: bit n for server n. In some seeds only some do, as during an upgrade.
    /// </summary>
    public required int PreVoters { get; init; }

    /// <summary>The servers that use CheckQuorum: bit n for server n.</summary>
    public required int QuorumCheckers { get; init; }

    /// <summary>
    /// True if leaders hold leases. Then all servers use CheckQuorum, and clocks drift by at most
    /// <see cref="ClockDriftPercent"/>.
    /// </summary>
    public required bool LeaseReads { get; init; }

    /// <summary>The bound on clock drift that leases rely on.</summary>
    public required int ClockDriftPercent { get; init; }

    public required int MaxAppendBytes { get; init; }
    public required int MaxInflightAppends { get; init; }
    public required int MaxInflightBytes { get; init; }
    public required int MaxUncommittedBytes { get; init; }

    /// <summary>0: no limit.</summary>
    public required int SnapshotBytesPerSecond { get; init; }

    /// <summary>The servers that take no lease in spite of <see cref="LeaseReads"/>: one bit for each id.</summary>
    public int WithoutLeases { get; init; }

    /// <summary>The servers that speak only the protocol of the last release: one bit for each id.</summary>
    public int OlderServers { get; init; }
}
