using RaftKv.Consensus;
using RaftKv.Sim.World;
using RaftKv.Storage;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// One lasting bottleneck, and the load on it. Timeouts and the sizes of messages are the product's defaults. Bytes
/// cost CPU and time does not, so the links are very narrow instead of the values very large.
/// </summary>
internal sealed record BottleneckSettings
{
    /// <summary>The bandwidth of a narrow link: 0.4 Mbit/s.</summary>
    public const int BytesPerSecond = 50_000;

    /// <summary>The send buffer of a real node's connections.</summary>
    public const int SendBufferBytes = 64 << 20;

    public required BottleneckPlace Place { get; init; }

    public required BottleneckClient Client { get; init; }

    /// <summary>The time of one value on a narrow link, or the mean time of a flush.</summary>
    public required TimeSpan Step { get; init; }

    /// <summary>The number of writes at a time that fill the bottleneck.</summary>
    public required int Writers { get; init; }

    /// <summary>The number of Clerks that the writers share.</summary>
    public int Connections { get; init; } = 1;

    /// <summary>How long a client waits for a call.</summary>
    public TimeSpan Deadline { get; init; }

    /// <summary>The time that a narrow link needs for the burst. It may exceed the deadline.</summary>
    public TimeSpan Burst { get; init; }

    /// <summary>Whether the backup or the snapshot crosses a long and wide link instead of the narrow one.</summary>
    public bool CopiesFromAfar { get; init; }

    /// <summary>The time of each flush when the disks get slower than the election timeout.</summary>
    public TimeSpan SlowFlush { get; init; }

    /// <summary>Whether half of the followers have fast disks when the leader dies.</summary>
    public bool HasUnlikeDisks { get; init; }

    /// <summary>Whether the leader dies with its host, so that nobody resets its connections.</summary>
    public bool LosesPower { get; init; }

    public static SeedChoices Choices(IDecisions choose)
    {
        // The defaults of `serve`, and those of etcd's flags.
        var (timeoutMs, heartbeats) = Pick(choose, "election time-out", (300, 4), (300, 4), (1000, 10));
        var timeout = TimeSpan.FromMilliseconds(timeoutMs);
        var place = Weighted(
            choose, "place",
            [(2, BottleneckPlace.ClientLinks), (3, BottleneckPlace.MemberLinks), (3, BottleneckPlace.Disks)]);
        var settings = place == BottleneckPlace.Disks ? DrawDisks(choose, timeout) : DrawLinks(choose, place);
        var hasSideGroups = place == BottleneckPlace.MemberLinks && choose.Choose("side groups", 4) == 0;
        var defaults = new RaftOptions { Id = new NodeId(1) };
        return new SeedChoices(timeout)
        {
            Bottleneck = settings with { LosesPower = Often(choose, "power loss") },
            // Among five, two candidates with fast disks compete for the slow votes.
            Nodes = hasSideGroups ? [3] : settings.HasUnlikeDisks ? [5] : [3, 3, 3, 5],
            SideGroups = [hasSideGroups ? 3 : 0],
            Duration = [0],
            Faults = new() { LatencyMs = [0.3, 3], FlushMs = [0.5] },
            Heartbeats = [heartbeats],
            AppendBytes = [defaults.MaxAppendBytes],
            InflightAppends = [defaults.MaxInflightAppends],
            InflightBytes = [(int)defaults.MaxInflightBytes],
            UncommittedBytes = [(int)defaults.MaxUncommittedBytes],
            ChunkBytes = [new StorageOptions().SnapshotChunkBytes],
            SnapshotRate = [0],
            LowPriority = [0],
            PreVoters = settings is { Place: BottleneckPlace.Disks, HasUnlikeDisks: false }
                ? [AllServers, 0]
                : [AllServers],
            QuorumCheckers = [AllServers],
            SnapshotEveryEntries = [1_000_000],
            TrailingEntries = [0],
            SegmentKilobytes = [1024],
            HistoryBytes = [1 << 26],
            UnlikeServers = [0],
            ValuesOnDisk = [0],
            Limits = new(),
        };
    }

    private static BottleneckSettings DrawLinks(IDecisions choose, BottleneckPlace place)
    {
        // etcd's clients reach a member through Kestrel, which no seed runs. So only Clerks get a narrow link.
        var client = place == BottleneckPlace.ClientLinks ? BottleneckClient.Clerk : DrawClient(choose);
        // A forwarded write crosses two links. Several writes must fill both, and still meet their deadline.
        var isForwarded = client == BottleneckClient.EtcdAtFollower;
        var stepMs = choose.One<int>(isForwarded ? [100, 600] : [100, 600, 2400], "step");
        var isPatient = Often(choose, "long deadline");
        // A queue in the client may outlast a lease, whose renewals pass it, or a deadline, which empties it.
        var queuesInClient = place == BottleneckPlace.ClientLinks;
        var queueMs = choose.One<int>(queuesInClient && isPatient ? [1500, 10_000] : [600, 1500, 3000], "queue");
        int[] bursts = queuesInClient && !isPatient ? [3, 40] : [3, 3, 10];
        var writers = Math.Max(isForwarded ? 4 : 1, queueMs / stepMs);
        return new BottleneckSettings
        {
            Place = place,
            Client = client,
            Step = TimeSpan.FromMilliseconds(stepMs),
            Writers = writers,
            Connections = Math.Min(writers, Pick(choose, "connections", 1, 1, 4)),
            Deadline = TimeSpan.FromSeconds(isPatient ? 30 : 5),
            Burst = TimeSpan.FromSeconds(choose.One(bursts)),
            CopiesFromAfar = choose.Choose("far", 3) == 0,
        };
    }

    private static BottleneckSettings DrawDisks(IDecisions choose, TimeSpan electionTimeout) => new()
    {
        Place = BottleneckPlace.Disks,
        Client = DrawClient(choose),
        Step = electionTimeout / Pick(choose, "step", 30, 10, 5),
        Writers = Pick(choose, "writers", 1, 4),
        Deadline = TimeSpan.FromSeconds(Pick(choose, "deadline", 5, 30)),
        SlowFlush = TimeSpan.FromMilliseconds(Pick(choose, "slow flush", 350, 1000, 1400)),
        HasUnlikeDisks = Often(choose, "unlike disks"),
    };

    private static BottleneckClient DrawClient(IDecisions choose) =>
        choose.One(Enum.GetValues<BottleneckClient>(), "client");
}

/// <summary>The slow part. Schedule files store these names.</summary>
internal enum BottleneckPlace
{
    ClientLinks,
    MemberLinks,
    Disks,
}

/// <summary>Who calls, and where. Schedule files store these names.</summary>
internal enum BottleneckClient
{
    Clerk,
    EtcdAtLeader,
    EtcdAtFollower,
}
