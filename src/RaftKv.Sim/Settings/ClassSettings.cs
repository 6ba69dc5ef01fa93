using RaftKv.Sim.World;
using RaftKv.Wire;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>What happens to the sweep's own class.</summary>
internal sealed record ClassSettings
{
    /// <summary>One in this many seeds that could host the class does so.</summary>
    private const int SeedsPerClass = 6;

    /// <summary>The version of the first servers' code; 0: it declares none.</summary>
    public int FirstRelease { get; init; }

    /// <summary>The mean time between two restarts with newer code; zero: only an operator deploys.</summary>
    public TimeSpan DeployEvery { get; init; }

    /// <summary>The length of a snapshot at which the state fills the memory; 0: there is no limit.</summary>
    public int RoomBytes { get; init; }

    /// <summary>Lets some seeds with plain Clerks host the class instead.</summary>
    public static SeedConfiguration Draw(SeedConfiguration drawn, IDecisions choose)
    {
        var isOperated = drawn is { Shards: 0, Etcd: null, Operator: { UsesEtcdFlags: false } acts }
            && acts.FirstProtocol == ProtocolVersions.Supported.Newest && drawn.Operations is null;
        var hostsClass = isOperated
            ? Often(choose, "class")
            : drawn.Kind >= SeedKind.General && choose.Choose("class", SeedsPerClass) == 0;
        if (!hostsClass)
            return drawn;
        // Release 0.3.0 has brought classes, but no versions for them.
        if (drawn.ClusterFaults.UpgradesFrom > 0)
        {
            var faults = drawn.ClusterFaults with { UpgradesFrom = ProtocolVersions.WithAllKeys };
            return drawn with { HostsClass = true, ClusterFaults = faults };
        }

        // Other kinds count on calm servers. A server that waits to be added with old code would have to stop.
        var deploys = drawn is { Kind: SeedKind.General or SeedKind.Snapshots or SeedKind.Rivals }
            && drawn.ClusterFaults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0 };
        return WithoutOlderServers(drawn) with
        {
            HostsClass = true,
            Class = new ClassSettings
            {
                FirstRelease = Pick(choose, "release", 0, 1, 1, 2),
                DeployEvery = deploys ? drawn.Faults.Duration / (3 * drawn.Nodes) : default,
                RoomBytes = Pick(choose, "room", 0, 0, 300, 800),
            },
        };
    }

    /// <summary>No older release can host a class with a version.</summary>
    public static SeedConfiguration WithoutOlderServers(SeedConfiguration drawn) =>
        drawn with { Raft = drawn.Raft with { OlderServers = 0 } };
}
