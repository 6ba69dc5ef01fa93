using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>A seed whose faults spare a majority, which must serve a steady client all the time.</summary>
internal sealed record AvailabilitySettings
{
    /// <summary>The number of voters that faults hit. They are the first servers.</summary>
    public int FaultyVoters { get; init; }

    /// <summary>Whether a further voter may be away, for a rolling upgrade or a change of the members.</summary>
    public bool HasSpareVoter { get; init; }

    /// <summary>Whether the routine work also replaces members.</summary>
    public bool ReplacesMembers { get; init; }

    private enum Service
    {
        Store,
        Shards,
        Class,
        Etcd,
    }

    /// <summary>Draws a whole seed.</summary>
    public static SeedConfiguration Draw(IDecisions choose)
    {
        var service = Pick<Service>(choose, "service", Enum.GetValues<Service>());
        // A shard has three copies, so two faulty servers could be its majority.
        var nodes = service == Service.Shards ? 3 : Pick(choose, "voters", 3, 3, 5);
        var hasSpareVoter = choose.Choose("spare voter", service == Service.Class ? 2 : 3) == 1;
        var availability = new AvailabilitySettings
        {
            FaultyVoters = (nodes / 2) - (hasSpareVoter ? 1 : 0),
            HasSpareVoter = hasSpareVoter,
            ReplacesMembers = hasSpareVoter && service != Service.Shards,
        };
        var choices = availability.Choices(service, nodes, choose);
        if (service == Service.Etcd)
            choices = EtcdSettings.ChoicesBesideSteadyClient(choices, choose);
        var seed = choices.Draw(choose) with { Availability = availability };
        if (seed.Class is null)
            return seed;
        // Few seeds have a class and a spare voter, so each of those has long work.
        int[] timeouts = hasSpareVoter ? [3, 5] : [0, 3, 5];
        var versionWork = seed.ElectionTimeout * choose.One(timeouts, "long work for a version");
        // A full class refuses commands.
        return seed with { Class = seed.Class with { RoomBytes = 0, VersionWork = versionWork } };
    }

    /// <summary>The timeouts of a Clerk and the limits of the replication are about their defaults.</summary>
    private SeedChoices Choices(Service service, int nodes, IDecisions choose)
    {
        var timeout = TimeSpan.FromMilliseconds(Pick(choose, "election time-out", 300, 300, 500));
        return new SeedChoices(timeout)
        {
            Kind = SeedKind.Availability,
            TestsServers = true,
            HostsClass = service == Service.Class,
            Shards = service == Service.Shards ? 2 : 0,
            Nodes = [nodes],
            Duration = [Faults.MinorityFaults.Duration],
            Heartbeats = [3],
            PreVoters = [AllServers],
            QuorumCheckers = [AllServers],
            LowPriority = [0],
            AppendBytes = [1024, 64 * 1024],
            InflightAppends = [64],
            InflightBytes = [1 << 20],
            UncommittedBytes = [1000, 1 << 20],
            SnapshotRate = [0],
            SnapshotEveryEntries = [40, 150, 1_000_000],
            ChunkBytes = [64 * 1024],
            UnlikeServers = [0],
            Limits = new() { SessionSeconds = [600, 10] },
            Clerks = [1],
            Callers = [2],
            Keys = [5],
            ThinkTime = [2],
            AttemptTimeout = [TimeSpan.FromSeconds(1) / timeout],
            ReadProbeEvery = [0],
            LongValuePercent = [0, 10],
            Faults = FaultChoices.ReliableLinks with
            {
                Delivery = [DeliveryMode.Ordered, DeliveryMode.ByteStream],
                HasLearner = service == Service.Shards ? [false] : [false, true],
                SpareDiskBytes = OneIn(4, 200, 5000),
                Upgrades = [false, HasSpareVoter],
            },
        };
    }
}
