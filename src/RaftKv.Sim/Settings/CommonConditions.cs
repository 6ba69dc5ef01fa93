using RaftKv.Sim.World;
using RaftKv.Wire;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>Draws the conditions and checks that any kind of seed may have. No kind sets them.</summary>
internal static class CommonConditions
{
    /// <summary>A Clerk has up to eight calls at a time. This allows for as many keep-alives.</summary>
    private const int EntriesPerClerk = 16;

    public static SeedConfiguration Draw(SeedConfiguration drawn, IDecisions choose)
    {
        // Only an idle log lets a server that was cut off win, which is what a read lease must prevent.
        var isIdleAtTimes = choose.Choose("idle", drawn.Raft.LeaseReads && drawn.Etcd is null ? 3 : 6) == 1;
        var faults = MayHaveMoreFaults(drawn) ? DrawMoreFaults(drawn, choose) : drawn.ClusterFaults;
        return drawn with
        {
            ChecksState = true,
            // With etcd's flags, the operator attaches new services to a node for each of its calls.
            ChecksLeaks = drawn.Operator is not { UsesEtcdFlags: true } && choose.Choose("leaks", 4) == 1,
            Inspects = choose.Choose("inspects", 4) == 1,
            DrillsStore = Often(choose, "store alone"),
            TearsMessages = true,
            MisplacesWrites = choose.Choose("misplaced writes", 3) > 0,
            Workload = drawn.Workload with { IdleEvery = isIdleAtTimes ? drawn.ElectionTimeout * 8 : default },
            ClusterFaults = faults with
            {
                StrangerEvery = choose.Choose("strangers", 8) == 7 ? drawn.Faults.Duration / 20 : default,
            },
        };
    }

    /// <summary>Some seeds demand that the cluster is on time, or need an exact sequence of leaders.</summary>
    private static bool MayHaveMoreFaults(SeedConfiguration drawn) => drawn is
    {
        ClusterFaults: { OnlyDisksHang: false, RefusesConnections: false, HoldsReplies: false },
        Operations: null or { IsFaultFree: false },
    }
        && (drawn.Operator is null || !drawn.Faults.IsCalm);

    private static ClusterFaultSettings DrawMoreFaults(SeedConfiguration drawn, IDecisions choose)
    {
        var hasFarServer = drawn.Operator is null && choose.Choose("far server", 8) == 1;
        var upgrades = drawn.Operator is null && choose.Choose("upgrades", 5) == 1;
        return drawn.ClusterFaults with
        {
            UpgradesFrom = upgrades ? ProtocolVersions.WithEtcdRules : 0,
            // Rivals need several leaders in a row.
            WaitsPerFault = drawn.ClusterFaults.RivalPercent > 0 ? 0 : Pick(choose, "waits", 0, 0, 8, 24),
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
