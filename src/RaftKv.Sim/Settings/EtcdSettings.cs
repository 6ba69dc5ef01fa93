using System.Text.Json.Serialization;
using RaftKv.Etcd;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// The etcd clients of a seed. <see cref="WorkloadSettings"/> has their number, their keys and their pauses.
/// </summary>
internal sealed record EtcdSettings
{
    /// <summary>With more keys than this, clients also write and delete them by the hundred.</summary>
    public const int FewKeys = 50;

    public required EtcdLimits Limits { get; init; }

    public required EtcdMix Mix { get; init; }

    /// <summary>The number of responses that a client may leave unread before the server must wait.</summary>
    public required int Window { get; init; }

    /// <summary>The time between two turns of a long read.</summary>
    public TimeSpan TurnTime { get; init; }

    /// <summary>Added to some turns during the faults, so that compactions overtake a read.</summary>
    public TimeSpan StallTime { get; init; }

    /// <summary>Whether the last leases expire, which takes seconds. Otherwise a client revokes them.</summary>
    public bool AwaitsExpiry { get; init; }

    /// <summary>Whether the clients add, promote and remove members. Then no fault does.</summary>
    public bool ChangesMembers { get; init; }

    /// <summary>Whether two keys enclose the cluster's own, and some lease ids are negative.</summary>
    public bool HasAllKeys { get; init; }

    /// <summary>The quota, automatic compaction and alarms; null: none of them.</summary>
    public SpaceSettings? Space { get; init; }

    /// <summary>The memory that other watchers leave for the events of these clients; 0: there is no limit.</summary>
    public int EventMemoryBytes { get; init; }

    /// <summary>Whether the first user may read all keys but one, and write all but another.</summary>
    public bool HasPermissionGaps { get; init; }

    /// <summary>Whether every other key is too long for a length of one byte.</summary>
    public bool HasLongKeys { get; init; }

    /// <summary>Whether a stream's requests may follow each other at once, and arrive in the same turn.</summary>
    public bool SendsBursts { get; init; }

    /// <summary>Whether some ranges come in crowds, which reach one member in the same turn.</summary>
    public bool ReadsInCrowds { get; init; }

    /// <summary>Whether the <see cref="Faults.ReadProbes"/> take the path of these clients' reads.</summary>
    public bool ProbesBarrier { get; init; }

    /// <summary>Whether some changes of the users aim at an open watch.</summary>
    public bool RevokesUnderWatch { get; init; }

    /// <summary>Whether there are <see cref="WaiterLosses"/>, and a user may be deleted while she waits.</summary>
    public bool StrikesWaiters { get; init; }

    /// <summary>Whether some watches start so far ahead that faults meet them before their first revision.</summary>
    public bool WatchesFuture { get; init; }

    /// <summary>How long a password takes to hash; zero: a moment.</summary>
    public TimeSpan HashTime { get; init; }

    /// <summary>Whether the run ends with the <see cref="EtcdFinalChecks"/>.</summary>
    [JsonPropertyName("hasDrills")]
    public bool HasFinalChecks { get; init; }

    /// <summary>Draws these clients, and returns the choices for their seed. It is short, and full of calls.</summary>
    public static SeedChoices Choices(SeedChoices general, IDecisions choose)
    {
        var mix = choose.Choose("theme", 8) switch
        {
            0 => EtcdMix.LongReads,
            1 => EtcdMix.LongWaits,
            2 => EtcdMix.Absences,
            _ => EtcdMix.Draw(choose),
        };
        var readsLong = mix == EtcdMix.LongReads;
        var keys = readsLong ? 10 : Weighted(choose, "keys", [(9, 2), (9, 4), (9, 10), (9, 30), (3, 200), (1, 1_500)]);
        var hasManyKeys = keys > FewKeys;
        var (clients, callers) = (Pick(choose, "clients", 2, 3), Pick(choose, "callers", 2, 3));
        var duration = Pick(choose, "duration", 12.0, 18);
        var operations = hasManyKeys ? 60 : Pick(choose, "operations", 120, 240);
        // All users are one value.
        var hasShortValues = mix.Users == 0 && Often(choose, "short values");
        var etcd = Draw(choose, general, mix, keys, hasShortValues);
        var seed = WithClients(general, etcd);
        var faults = choose.Choose("harsh faults", 6) == 5 ? seed.Faults : Milder(seed.Faults);
        return seed with
        {
            Nodes = [3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 2, 2, 1],
            Duration = [duration],
            TrailingEntries = mix == EtcdMix.Absences ? [0] : general.TrailingEntries,
            Clerks = [clients],
            Callers = [callers],
            Keys = [keys],
            ThinkTime = [duration * clients * callers / operations],
            Faults = mix == EtcdMix.Absences ? FaultChoices.Absences(general.ElectionTimeout) : faults with
            {
                PartitionEvery = mix == EtcdMix.LongWaits ? [5] : faults.PartitionEvery,
                AimsAtPairs = FaultChoices.MostSeeds,
                TransferEvery = mix == EtcdMix.LongWaits ? [4] : faults.TransferEvery,
            },
            Sizes = general.Sizes with
            {
                FoundBytes = choose.Choose("full sessions", 6) == 5 ? 30 : general.Sizes.FoundBytes,
                SliceWork = readsLong ? 8 : general.Sizes.SliceWork,
            },
            // Otherwise the snapshots of a large store, in tiny chunks, would be most of the run.
            SnapshotRate = hasManyKeys || etcd.Space is not null ? OneIn(2, 500_000) : general.SnapshotRate,
            ChunkBytes = hasManyKeys || etcd.Space is not null ? [8192, 64 * 1024] : general.ChunkBytes,
            SnapshotLogPercent = hasManyKeys ? [50] : general.SnapshotLogPercent,
            Limits = new()
            {
                // Each member has sessions, and renews them for as long as it runs.
                SessionSeconds = [600, 600, 600, 3],
                ValueBytes = hasShortValues ? [100] : [1 << 20],
                ScanItems = readsLong ? [1] : hasManyKeys ? [30, 1000] : [1, 2, 5, 1000],
                ScanBytes = [1 << 20, 1 << 20, hasManyKeys ? 2000 : 20],
            },
        };
    }

    /// <summary>Like <see cref="Choices"/>, for a seed with an operator.</summary>
    public static SeedChoices ChoicesForOperator(SeedChoices seed, IDecisions choose)
    {
        var etcd = Draw(choose, seed, EtcdMix.Draw(choose, seed.Operator), seed.Keys.Max(), hasShortValues: false);
        return WithClients(seed, etcd) with { ThinkTime = [1], Limits = seed.Limits with { ScanItems = [2, 1000] } };
    }

    /// <summary>Like <see cref="Choices"/>, without all that rightly refuses or delays a short call.</summary>
    public static SeedChoices ChoicesBesideSteadyClient(SeedChoices seed, IDecisions choose)
    {
        var mix = EtcdMix.Draw(choose) with { Members = 0 };
        var etcd = Draw(choose, seed, mix, seed.Keys.Max(), hasShortValues: false);
        var limits = etcd.Limits with { MaxAnswerMemoryBytes = 0, MaxRangeMemoryBytes = int.MaxValue };
        return WithClients(seed, etcd with { Limits = limits, Space = null, StallTime = default });
    }

    /// <summary>Like <see cref="Choices"/>, with few calls, for a long seed of another kind.</summary>
    public static SeedChoices ChoicesForLongRun(SeedChoices seed, IDecisions choose)
    {
        var mix = EtcdMix.Draw(choose) with { Members = 0 };
        var etcd = Draw(choose, seed, mix, seed.Keys.Max(), hasShortValues: false);
        return WithClients(seed, etcd with { HasFinalChecks = false }) with
        {
            Clerks = [2],
            Callers = [2],
            ThinkTime = [seed.Duration.Max() / 40],
            Limits = new(),
            SnapshotRate = [0],
            ChunkBytes = etcd.Space is null ? seed.ChunkBytes : [8192],
        };
    }

    /// <summary>The model has one set of limits, and no compaction by size.</summary>
    private static SeedChoices WithClients(SeedChoices seed, EtcdSettings etcd) => seed with
    {
        Etcd = etcd,
        // All clocks would skip the time of every lease and token.
        Faults = seed.Faults with { StandsStill = [false], LongTurnsEvery = [0] },
        Mix = WorkloadMix.Unused,
        ReadProbeEvery = [1],
        UnlikeServers = [0],
        HistoryBytes = [1 << 26],
    };

    private static EtcdSettings Draw(IDecisions choose, SeedChoices seed, EtcdMix mix, int keys, bool hasShortValues)
    {
        var timeout = seed.ElectionTimeout;
        var hasSpace = keys <= FewKeys && choose.Choose("etcd's history", 5) >= 3;
        return new EtcdSettings
        {
            Limits = DrawLimits(choose, timeout, keys),
            Mix = mix,
            Window = Pick(choose, "window", 1, 3, 1000),
            // A slice may read a single key, and a range of many must still end before its deadline.
            TurnTime = mix == EtcdMix.LongReads
                ? timeout / 30
                : TimeSpan.FromMicroseconds(Pick(choose, "turn time", 0, 500, 3000)) / (keys > FewKeys ? 20 : 1),
            StallTime = mix.Compactions > 0 && seed.Operator is null ? timeout * 1.5 : default,
            AwaitsExpiry = choose.Choose("awaits expiry", 6) == 5,
            ChangesMembers = mix.Members > 0 && Often(choose, "etcd changes members"),
            HasAllKeys = choose.Choose("all keys", 3) == 2,
            Space = hasSpace ? SpaceSettings.Draw(choose, timeout, mayHaveQuota: !hasShortValues) : null,
            EventMemoryBytes = Pick(choose, "event memory", 0, 0, 1, 1, 1_000),
            HasPermissionGaps = Often(choose, "gaps"),
            SendsBursts = true,
            ReadsInCrowds = true,
            ProbesBarrier = true,
            RevokesUnderWatch = true,
            StrikesWaiters = true,
            WatchesFuture = true,
            // A quota has room for short keys only.
            HasLongKeys = !hasSpace && keys <= FewKeys && Often(choose, "long keys"),
            HashTime = timeout / Pick(choose, "hash time", 4, 20),
            HasFinalChecks = seed.Operator is null && !hasShortValues && choose.Choose("drills", 3) == 1,
        };
    }

    /// <summary>Leaves the cluster time to serve between its faults. Without a leader, few calls get far.</summary>
    private static FaultChoices Milder(FaultChoices harsh) => harsh with
    {
        CrashEvery = [0, 10],
        DiskErrorEvery = [0, 20],
        DiskHangEvery = [0, 15],
        PartitionEvery = [0, 8],
        PauseEvery = [0, 8],
        LeaderFaultPercent = OneIn(6, 10),
        RivalPercent = OneIn(16, 10),
        TransferEvery = [0, 5],
        MembershipEvery = [0, 6],
    };

    /// <summary>Applies <see cref="Space"/> and <see cref="EventMemoryBytes"/>.</summary>
    public KvServerOptions Configure(KvServerOptions server)
    {
        server = Space?.Configure(server) ?? server;
        if (EventMemoryBytes == 0)
            return server;
        var account = new MemoryAccount(limitBytes: 1 << 30);
        account.Add(MemoryUse.Events, EventsOfOthers(account));
        return server with { KeyValue = server.KeyValue with { Memory = account } };
    }

    /// <summary>The memory that the seed itself takes from the share of the events.</summary>
    public long EventsOfOthers(MemoryAccount account) =>
        EventMemoryBytes == 0 ? 0 : account.ShareOf(MemoryUse.Events) - EventMemoryBytes;

    private static EtcdLimits DrawLimits(IDecisions choose, TimeSpan electionTimeout, int keys) => new()
    {
        CertificatesLogIn = true,
        HasEtcdFlags = choose.Choose("answers as with etcd's flags", 2) == 1,
        SnapshotPageBytes = 512,
        MaxRequestBytes = Pick(choose, "fragment bytes", 1 << 20, 300, 100),
        MaxTransactionOperations = keys > FewKeys ? 128 : Pick(choose, "transaction operations", 128, 128, 4),
        MaxRangeMemoryBytes = Pick(choose, "range memory", int.MaxValue, int.MaxValue, 300),
        WaitingWatchRequests = Pick(choose, "watch requests", 200, 1, 2),
        RenewalsAtATime = Pick(choose, "renewals", 256, 1, 2),
        ProgressInterval = electionTimeout * Pick(choose, "progress interval", 1, 2, 4) / 2,
        RequestTimeout = electionTimeout * Pick(choose, "request time-out", 2, 5),
        SmallAnswerBytes = Pick(choose, "small answer", 4096, 0, 64),
        MaxAnswerMemoryBytes = Pick(choose, "answer memory", 0, 0, 100, 4000),
        RenewalPatience = TimeSpan.FromMilliseconds(Pick(choose, "patience of renewals", 50, 10, 2)),
        ManyRenewals = Pick(choose, "many renewals", 8, 1, 1),
    };
}
