using System.Text.Json;
using System.Text.Json.Serialization;
using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>A cluster of cores, and the deviations of one run. The seed adds only the election time-outs.</summary>
internal sealed record CoreSettings : ScenarioSettings, IJsonOnDeserialized
{
    public const int HeartbeatMs = 40;
    public const int ElectionTimeoutMs = 120;
    public const int DriftPercent = 20;
    public const int AllServers = -1;
    private const int ShortTimeoutMs = 2 * HeartbeatMs;
    private const int SlowFlushMs = ElectionTimeoutMs / 3;
    private const int MostVoters = 7;
    private const int MostMs = 1_000_000;
    private const int MostCount = 1_000;

    private static readonly int[] _drawnVoters = [1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, MostVoters];
    private static readonly int[] _lowPriorities = [0, 5, 9];
    private static readonly Sizes _sizes = new() { LogChunkBits = 2 };

    /// <summary>Three voters with the default options.</summary>
    public static CoreSettings Default { get; } = new() { Faults = new() };

    public int Voters { get; init; } = 3;

    /// <summary>Whether the server after the voters begins as a learner.</summary>
    public bool HasLearner { get; init; }

    /// <summary>The servers that use pre-votes: bit n for server n.</summary>
    public int PreVoters { get; init; } = AllServers;

    /// <summary>The servers that use CheckQuorum. With leases, all do at their first start.</summary>
    public int QuorumCheckers { get; init; } = AllServers;

    /// <summary>The servers that take a lease when they lead.</summary>
    public int LeaseTakers { get; init; }

    /// <summary>The servers that have a shorter election time-out at their first start.</summary>
    public int ShortTimeouts { get; init; }

    /// <summary>The servers that change between the usual and the shorter time-out at each restart.</summary>
    public int TimeoutChangers { get; init; }

    /// <summary>The servers that run without CheckQuorum and leases after every other restart.</summary>
    public int QuorumChangers { get; init; }

    /// <summary>The servers that have <see cref="LowPriority"/> instead of the highest one.</summary>
    public int LowPriorities { get; init; }

    public int LowPriority { get; init; }

    /// <summary>Whether each flush takes so long that the servers stretch their waits.</summary>
    public bool HasSlowDisks { get; init; }

    /// <summary>Whether a message has one entry, and the limits of flow control are reached after a few.</summary>
    public bool HasSmallLimits { get; init; }

    /// <summary>Whether snapshots have enough chunks for a window, and travel in one.</summary>
    public bool HasSnapshotWindow { get; init; }

    /// <summary>The deviations, in the order of their times.</summary>
    public IReadOnlyList<Deviation> Deviations { get; init; } = [];

    /// <summary>The number of servers. Two more than the voters run, so that they can be added.</summary>
    internal int Servers => Voters + 2;

    internal int FlushMs => HasSlowDisks ? SlowFlushMs : 1;

    /// <summary>Draws a cluster without deviations.</summary>
    public static CoreSettings Draw(IDecisions choose)
    {
        var alike = Default with
        {
            Voters = _drawnVoters[choose.Choose("voters", _drawnVoters.Length)],
            HasLearner = choose.Choose("learner", 3) == 0,
            PreVoters = AllNoneOrSome(),
            QuorumCheckers = AllNoneOrSome(),
            LeaseTakers = choose.Choose("leases", 2) == 0 ? 0 : AllNoneOrSome(),
            LowPriorities = choose.Choose("priorities", 3) == 0 ? Some() : 0,
            LowPriority = _lowPriorities[choose.Choose("low priority", _lowPriorities.Length)],
            HasSlowDisks = choose.Choose("slow disks", 10) == 0,
            HasSmallLimits = choose.Choose("small limits", 2) == 0,
            HasSnapshotWindow = choose.Choose("snapshot window", 2) == 0,
        };
        if (alike.LeaseTakers == 0 || choose.Choose("unlike options", 2) == 0)
            return alike;
        return alike with
        {
            ShortTimeouts = Some(),
            TimeoutChangers = AllNoneOrSome(),
            QuorumChangers = Some(),
        };

        int Some() => choose.Choose("some servers", 1 << (MostVoters + 3));

        int AllNoneOrSome() => choose.Choose("servers", 4) switch
        {
            0 => 0,
            1 => Some(),
            _ => AllServers,
        };
    }

    public RaftOptions OptionsOf(NodeId id, int restarts)
    {
        var options = UsualOptionsOf(id);
        var isChanged = restarts % 2 == 1;
        if (Contains(isChanged ? ShortTimeouts ^ TimeoutChangers : ShortTimeouts, id))
            options = options with { ElectionTimeout = TimeSpan.FromMilliseconds(ShortTimeoutMs) };
        if (isChanged && Contains(QuorumChangers, id))
            options = options with { CheckQuorum = false, LeaseReads = false };
        return options;
    }

    private RaftOptions UsualOptionsOf(NodeId id) => new()
    {
        Id = id,
        HeartbeatInterval = TimeSpan.FromMilliseconds(HeartbeatMs),
        ElectionTimeout = TimeSpan.FromMilliseconds(ElectionTimeoutMs),
        ClockDriftBound = DriftPercent / 100.0,
        ElectionPriority = Contains(LowPriorities, id) ? LowPriority : RaftOptions.HighestPriority,
        PreVote = Contains(PreVoters, id),
        CheckQuorum = Contains(QuorumCheckers, id) || LeaseTakers != 0,
        LeaseReads = Contains(LeaseTakers, id),
        MaxAppendBytes = HasSmallLimits ? 1 : 1_000,
        MaxInflightAppends = HasSmallLimits ? 2 : 4,
        MaxUncommittedBytes = HasSmallLimits ? 100 : 100_000,
        Sizes = _sizes,
    };

    /// <summary>The first configuration.</summary>
    public Configuration Founders() => new(
        from id in Enumerable.Range(1, HasLearner ? Voters + 1 : Voters)
        select new Member(new NodeId(id), $"n{id}", id <= Voters ? MemberRole.Voter : MemberRole.Learner));

    /// <summary>Refuses a file that somebody has edited into nonsense.</summary>
    void IJsonOnDeserialized.OnDeserialized()
    {
        if (Voters is < 1 or > MostVoters)
            throw new JsonException($"'voters' must be from 1 to {MostVoters}, but is {Voters}.");
        if (LowPriority is < 0 or > RaftOptions.HighestPriority)
            throw new JsonException($"'lowPriority' must be from 0 to {RaftOptions.HighestPriority}.");
        var earliest = 0;
        foreach (var each in Deviations)
        {
            if (each is not { At: <= MostMs, For: >= 0 and <= MostMs, Count: >= 0 and <= MostCount }
                || each.At < earliest || !Enum.IsDefined(each.Kind)
                || each.Server < 1 || each.Server > Servers || each.Other < 0 || each.Other > Servers)
            {
                throw new JsonException(
                    $"The deviation '{each}' is out of range. Servers are 1 to {Servers}, counts at most {MostCount}, "
                    + $"and times at most {MostMs} ms and in ascending order.");
            }

            earliest = each.At;
        }
    }

    private static bool Contains(int servers, NodeId id) => (servers >> id.Value & 1) == 1;
}
