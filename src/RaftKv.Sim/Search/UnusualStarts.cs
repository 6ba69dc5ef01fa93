using RaftKv.Consensus;
using static RaftKv.Sim.Search.DeviationKind;

namespace RaftKv.Sim.Search;

/// <summary>
/// States from which the search runs all schedules, too. A calm cluster needs several deviations to get there, which
/// would leave none for what goes wrong next.
/// </summary>
internal static class UnusualStarts
{
    /// <summary>By then, n1 leads and all servers know what it has committed.</summary>
    private const int Calm = CoreSettings.HeartbeatMs + 10;

    private const int Long = Explorer.ExhaustedDurationMs;

    /// <summary>Changes from or to two voters. A quorum needs both, so each lost message matters.</summary>
    public static IReadOnlyList<CoreSettings> OfTwoVoters { get; } =
    [
        Of(voters: 2, Ask(Remove, 1)),
        Of(voters: 2, Ask(Remove, 2)),
        Of(voters: 2, Ask(Demote, 1)),
        WithLearner(voters: 1, Ask(Promote, 2)),
        WithLearner(voters: 1, Ask(Replace, 1)),
    ];

    public static IReadOnlyList<CoreSettings> All { get; } =
    [
        .. OfTwoVoters,
        Of(voters: 2),
        Of(voters: 2, Ask(Transfer, 2)),
        WithLearner(voters: 2, Ask(Promote, 3)),
        WithLearner(voters: 2, Ask(Replace, 1)),
        Of(voters: 3, Ask(Add, 4)),
        Of(voters: 3, Ask(Remove, 1)),
        Of(voters: 3, Ask(Remove, 3)),
        WithLearner(voters: 3, Ask(Replace, 1)),
        Of(voters: 3, Ask(Transfer, 2)) with { LeaseTakers = CoreSettings.AllServers },

        // A leader is cut off with entries of its own, or with a change of the members.
        Of(voters: 3, new(Calm, Isolate, 1, For: Long), new(Calm, Write, 1, Count: 3)),
        Of(voters: 3, new(Calm, Isolate, 1, For: Long), Ask(Remove, 3)),

        // A follower needs a snapshot.
        Of(voters: 3, new(Calm, Crash, 3, For: 20), new(Calm, Write, 1, Count: 3), new(Calm + 10, Snapshot, 1)),

        // It gets the entries from a spill instead.
        Of(voters: 3, new(Calm, Crash, 3, For: 20), new(Calm, Write, 1, Count: 3), new(Calm + 10, Spill, 1)),

        // A learner loses its disk.
        WithLearner(voters: 3, new(Calm, LoseDisk, 4)),

        // n3 misses that n4 is promoted and n2 is demoted. Then n2 loses its disk.
        Of(
            voters: 3, new(Calm, Cut, 1, 3, For: Long), new(Calm, Cut, 3, 1, For: Long), Ask(Promote, 4),
            new(Calm + 10, Demote, 1, 2), new(Calm + 20, AnnounceCommit, 1), new(Calm + 25, LoseDisk, 2)) with
        {
            HasLearner = true,
            HasSmallLimits = true,
        },

        // n3 misses that n4 replaces n2. It has no pre-votes, and n4 has a low priority.
        Of(
            voters: 3, new(At: 1, TimeOut, 1), new(Calm, Isolate, 3, For: 20), Ask(Replace, 2),
            new(Calm + 10, AnnounceCommit, 1)) with
        {
            HasLearner = true,
            PreVoters = 0,
            QuorumCheckers = 0,
            LowPriorities = 1 << 4,
            LowPriority = RaftOptions.HighestPriority - 1,
        },

        // A voter answers, but stores nothing, when the other follower is to be removed.
        Of(voters: 3, new(Calm, SlowDisk, 3, For: 250), new(Calm, Write, 1, Count: 1), new(Calm + 200, Remove, 1, 2)),

        // Only n1 has the promotion of n4. Then n2 wins, reaches only n4, and dies. So n4 blocks n1, and must stand.
        Of(
            voters: 3, new(At: 1, TimeOut, 1), new(Calm, Isolate, 1, For: 30), Ask(Promote, 4),
            new(Calm + 2, TimeOut, 2), new(Calm + 9, Cut, 2, 3, For: 10), new(Calm + 14, Die, 2)) with
        {
            HasLearner = true,
            PreVoters = CoreSettings.AllServers & ~(1 << 4),
            QuorumCheckers = 0,
        },

        // Two candidates with slow disks split the vote twice.
        Of(
            voters: 2, new(At: 1, TimeOut, 1), new(At: 1, TimeOut, 2), new(Calm, TimeOut, 1), new(Calm, TimeOut, 2))
            with { HasSlowDisks = true, PreVoters = 0, QuorumCheckers = 0 },

        LeftAloneInTransfer,
        LeftAloneInTransfer with { QuorumCheckers = 0 },
        LeftAloneInTransfer with { LeaseTakers = CoreSettings.AllServers },

        // A leader with leases has lost a link, and its disk hangs. So it commits nothing, and keeps its quorum.
        Of(
            voters: 3, new(Calm, Cut, 1, 3, For: 2 * Long), new(Calm, SlowDisk, 1, For: 2 * Long),
            new(Calm, Write, 1, Count: 1), new(Calm + Long - 40, Read, 2)) with
        {
            LeaseTakers = CoreSettings.AllServers,
        },
    ];

    /// <summary>A leader removes its only follower during a transfer, which a busy link prolongs.</summary>
    private static CoreSettings LeftAloneInTransfer =>
        Of(
            voters: 2, new(At: 1, TimeOut, 1), Ask(Remove, 2), Ask(Transfer, 2), new(Calm + 3, Die, 2),
            new(Calm + 50, BusyLink, 1, 2));

    private static Deviation Ask(DeviationKind change, int member) => new(Calm, change, Server: 1, member);

    private static CoreSettings Of(int voters, params Deviation[] deviations) =>
        CoreSettings.Default with { Voters = voters, Deviations = deviations };

    private static CoreSettings WithLearner(int voters, Deviation change) =>
        Of(voters, change) with { HasLearner = true };
}
