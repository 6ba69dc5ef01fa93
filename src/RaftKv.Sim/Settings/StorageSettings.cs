using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Settings;

/// <summary>The servers' options for logs, snapshots and the store.</summary>
internal sealed record StorageSettings
{
    public required int SnapshotEveryEntries { get; init; }

    /// <summary>0: the size of the state does not delay a snapshot.</summary>
    public int SnapshotLogPercent { get; init; }

    public required int TrailingEntries { get; init; }
    public required int SnapshotChunkBytes { get; init; }
    public required int SegmentBytes { get; init; }
    public required KvStoreKind Store { get; init; }

    /// <summary>See <see cref="KvOptions.MaxHistoryBytes"/>.</summary>
    public int MaxHistoryBytes { get; init; } = 1 << 26;

    public required KvLimits Limits { get; init; }

    /// <summary>
    /// The servers with the other kind of store and other limits: bit n for server n. The log must mean the same to
    /// them.
    /// </summary>
    public int UnlikeServers { get; init; }

    /// <summary>The servers that have most of their values on the disk: bit n for server n.</summary>
    public int ValuesOnDisk { get; init; }

    /// <summary>Mean time between <see cref="Faults.MemoryPressureFaults"/> of those servers; zero: none.</summary>
    public TimeSpan MemoryPressureEvery { get; init; }

    /// <summary>The store and the limits of a server.</summary>
    public KvOptions OptionsOf(NodeId server) => (UnlikeServers >> server.Value & 1) == 0
        ? new() { Store = Store, Limits = Limits, MaxHistoryBytes = MaxHistoryBytes }
        : new()
        {
            Store = 1 - Store,
            MaxHistoryBytes = MaxHistoryBytes,
            Limits = Limits with
            {
                MaxKeyBytes = Math.Max(1, Limits.MaxKeyBytes - 1),
                MaxValueBytes = 40,
                MaxTransactionBytes = 100,
                MaxScanItems = 2,
                MaxSessions = Limits.MaxSessions + 1,
                SessionTimeout = 1.5 * Limits.SessionTimeout,
            },
        };
}
