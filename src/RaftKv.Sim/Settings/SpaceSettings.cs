using RaftKv.Server;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>A seed whose servers keep history as etcd does, and whose clients raise and disarm alarms.</summary>
internal sealed record SpaceSettings
{
    /// <summary>The size of the value with which clients fill the store.</summary>
    public const int BallastBytes = 6_000;

    /// <summary>How often the clients fill the store or use alarms, in the parts of <see cref="EtcdMix"/>.</summary>
    public int Weight { get; init; }

    /// <summary>The quota, which has room for all keys and leases of the clients; 0: none.</summary>
    public int QuotaBytes { get; init; }

    /// <summary>Whether some operations write large values until the store refuses one.</summary>
    public bool FillsQuota { get; init; }

    /// <summary>See <see cref="KeyValue.KvOptions.KeepRevisions"/>.</summary>
    public int KeepRevisions { get; init; }

    /// <summary>See <see cref="KeyValue.KvOptions.KeepHistoryFor"/>.</summary>
    public TimeSpan KeepHistoryFor { get; init; }

    /// <summary>How often the leader compares the states. It must never find a difference.</summary>
    public TimeSpan CompareStatesEvery { get; init; }

    /// <summary>The servers that keep the default options of history and have no quota: bit n for server n.</summary>
    public int UnlikeServers { get; init; }

    public static SpaceSettings Draw(IDecisions choose, TimeSpan electionTimeout, bool mayHaveQuota)
    {
        var mode = choose.Choose("automatic compaction", 3);
        return new SpaceSettings
        {
            Weight = Pick(choose, "alarms", 0, 3, 5, 12),
            FillsQuota = true,
            QuotaBytes = mayHaveQuota ? Pick(choose, "quota", 0, 26_000, 26_000, 26_000, 40_000) : 0,
            KeepRevisions = mode == 1 ? Pick(choose, "kept revisions", 1, 3, 10) : 0,
            KeepHistoryFor = mode == 2 ? electionTimeout * Pick(choose, "kept time", 1, 2, 5) : default,
            UnlikeServers = Pick(choose, "other history", 0, 0, 0b10, 0b1100),
            CompareStatesEvery = electionTimeout * Pick(choose, "comparison", 0, 0, 3),
        };
    }

    /// <summary>Whether a leader may compact by itself.</summary>
    public bool Compacts() => KeepRevisions > 0 || KeepHistoryFor > TimeSpan.Zero;

    /// <summary>Gives a server its options.</summary>
    public KvServerOptions Configure(KvServerOptions server) =>
        (UnlikeServers >> server.Replica.Raft.Id.Value & 1) == 1 ? server : server with
        {
            KeyValue = server.KeyValue with
            {
                MaxHistoryBytes = 0,
                KeepHistoryFor = KeepHistoryFor,
                KeepRevisions = KeepRevisions,
                CompareStatesEvery = CompareStatesEvery,
                KeepRevisionsInterval = server.Replica.Raft.ElectionTimeout * 2,
                Limits = server.KeyValue.Limits with { MaxStoreBytes = QuotaBytes },
            },
        };
}
