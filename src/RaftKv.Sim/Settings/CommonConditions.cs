using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>Draws the conditions that any kind of seed may have, after the kind has set its own.</summary>
internal static class CommonConditions
{
    /// <summary>A Clerk has up to eight calls at a time. This allows for as many keep-alives.</summary>
    private const int EntriesPerClerk = 16;

    public static SeedConfiguration Draw(SeedConfiguration drawn, IDecisions choose)
    {
        // Only an idle log lets a server that was cut off win, which is what a read lease must prevent.
        var isIdleAtTimes = choose.Choose("idle", drawn.Raft.LeaseReads && drawn.Etcd is null ? 3 : 6) == 1;
        drawn = drawn with
        {
            ChecksState = true,
            TearsMessages = true,
            MisplacesWrites = choose.Choose("misplaced writes", 3) > 0,
            Workload = drawn.Workload with { IdleEvery = isIdleAtTimes ? drawn.ElectionTimeout * 8 : default },
            ClusterFaults = MayHaveMoreFaults(drawn) ? DrawDelays(drawn, choose) : drawn.ClusterFaults,
            Operator = drawn.Operator is null ? null : drawn.Operator with { ActsInUnrest = Often(choose, "unrest") },
            Etcd = drawn.Etcd is null ? null : drawn.Etcd with { HasPermissionGaps = Often(choose, "gaps") },
            Operations = drawn.Operations is { HasUsers: true } users && choose.Choose("gaps", 3) > 0
                ? users with { UnreadableKeys = TwoKeys(users.Keys), UnwritableKeys = TwoKeys(users.Keys) }
                : drawn.Operations,
        };
        drawn = drawn with
        {
            Inspects = choose.Choose("inspects", 4) == 1,
            Etcd = drawn is { Etcd: { } etcd, Operator: null } ? DrawMore(etcd, drawn, choose) : drawn.Etcd,
            DrillsStore = Often(choose, "store alone"),
        };
        return choose.Choose("length", 3) == 0 ? drawn : Shorten(drawn);

        int TwoKeys(int keys) => (1 << choose.Choose("key", keys)) | (1 << choose.Choose("key", keys));
    }

    /// <summary>Limits the cost of a sweep. The other seeds keep their length, for bugs that need a long run.</summary>
    private static SeedConfiguration Shorten(SeedConfiguration drawn) => drawn switch
    {
        { ClusterFaults.OnlyDisksHang: true } => drawn,
        { Operator: { } acting } => drawn with { Operator = acting with { Acts = acting.Acts * 3 / 4 } },
        _ => drawn with { Faults = drawn.Faults with { Duration = drawn.Faults.Duration * 2 / 3 } },
    };

    private static EtcdSettings DrawMore(EtcdSettings etcd, SeedConfiguration drawn, IDecisions choose) => etcd with
    {
        SendsBursts = true,
        // A quota has room for short keys only.
        HasLongKeys = etcd.Space is null && drawn.Workload.Keys <= EtcdSettings.FewKeys && Often(choose, "long keys"),
        HashTime = drawn.ElectionTimeout / Pick(choose, "hash time", 4, 20),
        // The drills add users, and one value stores all of them.
        HasDrills = drawn.Storage.Limits.MaxValueBytes >= SpaceSettings.BallastBytes && choose.Choose("drills", 3) == 1,
    };

    /// <summary>Some seeds demand that the cluster is on time, or need an exact sequence of leaders.</summary>
    private static bool MayHaveMoreFaults(SeedConfiguration drawn) => drawn is
    {
        ClusterFaults: { OnlyDisksHang: false, RefusesConnections: false, HoldsReplies: false },
        Operations: null or { IsFaultFree: false },
    }
        && (drawn.Operator is null || !drawn.Faults.IsCalm);

    private static ClusterFaultSettings DrawDelays(SeedConfiguration drawn, IDecisions choose)
    {
        var hasFarServer = drawn.Operator is null && choose.Choose("far server", 8) == 1;
        return drawn.ClusterFaults with
        {
            LateApplyEvery = choose.Choose("late apply", 4) == 1 ? drawn.Faults.Duration / 6 : default,
            PoorLinkEvery = choose.Choose("poor links", 6) == 1 ? drawn.Faults.Duration / 4 : default,
            LosesLeaderWithDisk = drawn.ClusterFaults.DiskLossAfter > TimeSpan.Zero && Often(choose, "lost leader"),
            FarLatency = hasFarServer ? LongestRoundTrip(drawn) / Pick(choose, "far server", 2, 4) : default,
        };
    }

    /// <summary>
    /// A round trip must fit into the time-outs of servers and clients. Entries may travel one by one, and a session
    /// expires before its first write if a commit takes longer than its time-out.
    /// </summary>
    private static TimeSpan LongestRoundTrip(SeedConfiguration drawn)
    {
        var waitingEntries = drawn.Workload.Clerks * EntriesPerClerk;
        TimeSpan[] limits =
        [
            drawn.ElectionTimeout / 5,
            drawn.Workload.AttemptTimeout / 5,
            new NetworkOptions().ConnectTimeout / 4,
            drawn.Storage.Limits.SessionTimeout / waitingEntries,
        ];
        return limits.Min();
    }
}
