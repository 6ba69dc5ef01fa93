using static RaftKv.Sim.Settings.FaultTraits;
using static RaftKv.Sim.Settings.FeatureTraits;

namespace RaftKv.Sim.Settings;

/// <summary>The pairs of traits that no seed has, and why. A test requires that all other pairs meet.</summary>
internal static class Exclusions
{
    private static readonly Trait[] _faults = Trait.DeclaredBy(typeof(FaultTraits));
    private static readonly Trait[] _etcd = [EtcdClients, EtcdUsers];
    private static readonly Trait[] _classes = [Class, AutoStart];
    private static readonly Trait[] _losses = [LostDisk, DamagedFile];
    private static readonly Trait[] _newMembers = [MemberChanges, ClientsChangeMembers, Learner, .. _losses];

    private static readonly Trait[] _operations =
        [EveryOperation, ClerkUsers, ClerkLocks, LoadBalancer, SideGroups, PunctualCalls];

    private static readonly Trait[] _scripts =
    [
        Operator, LostDirectories, SteadyClient, Bottleneck, PunctualCalls, FastFailovers, HeldReplies, BareMajority,
        Hours,
    ];

    private static readonly Trait[] _besideFixedDisks =
    [
        Crashes, Partitions, Pauses, DiskErrors, LostMessages, SlowLinks, Transfers, MemberChanges, ValuesOnDisk,
        SnapshotRate, FewVoters, Shards,
    ];

    /// <summary>These cost no leader its term, and delay no call.</summary>
    private static readonly Trait[] _harmless = [Strangers, OwnOptions, SmallNewDisks];

    public static Trait[] Traits { get; } = [.. Trait.DeclaredBy(typeof(FeatureTraits)), .. _faults];

    public static Row[] Table { get; } =
    [
        // The product has no such pair, or promises nothing for it.
        new([Shards], [.. _etcd, .. _classes, EtcdFlags, ClerkUsers, LoadBalancer],
            "a sharded store does not offer these"),
        new(_classes, [EtcdFlags], "a class has its own host"),
        new([SideGroups], [Shards, ClerkUsers, EtcdFlags, LoadBalancer, Operator, LostDirectories],
            "only a program's own host starts side groups"),
        new([Shards, SideGroups, FewVoters], [.. _losses, LastingPartition],
            "a group could lose its quorum. An operator replaces the disks of shards"),
        new([SteadyClient], [.. _faults.Except([Strangers, Floods, SmallDisks, Upgrades, Learner]), FewVoters],
            "its bound needs a healthy majority and the default rules for elections. MinorityFaults hits the others"),
        new([SteadyClient], [FullStore, ShortSessions, SnapshotRate, FrequentSnapshots, ClientsChangeMembers],
            "these may refuse or delay a call"),

        // A check needs a calm cluster.
        new([Bottleneck], [.. Traits.Except([ReadLeases, SideGroups])],
            "it measures its own clients against a single lasting cause"),
        new([PunctualCalls],
            [.. _faults.Except(_harmless), ClientsChangeMembers, LoadBalancer, ShortSessions, SnapshotRate],
            "watches, leases and locks are on time only if nothing delays them"),
        new([FastFailovers], [.. _faults.Except([.. _harmless, Learner]), FewVoters],
            "any other fault could explain a slow election"),
        new([HeldReplies], [.. _faults.Except([.. _harmless, LostMessages, WrongClocks]), FewVoters],
            "they need an exact sequence of leaders"),
        new([BareMajority], [.. _losses, StartErrors], "each server of that majority must start with its data"),
        new([Operator], [Rivals, LastingPartition, SlowConnects, Standstill, Floods, SmallNewDisks],
            "its procedures need a leader, and expect their own calls and new members to succeed in time"),

        // The simulator cannot run or judge the pair.
        new(_scripts, _scripts, "a seed follows one script"),
        new([EtcdFlags],
            [.. _scripts.Except([Operator, LostDirectories]), .. _newMembers, Floods, SmallNewDisks, Standstill],
            "only an operator and the seeds with lost directories start members with flags"),
        new(_etcd, [.. _operations, .. _classes], "each oracle must know all calls"),
        new(_classes, [.. _operations, ClientsChangeMembers], "each oracle must know all calls"),
        new(_etcd, [Standstill, LongTurns], "all clocks skip, but the oracle needs true time for leases and tokens"),
        new([Operator], [.. _newMembers, Upgrades, StartErrors, LoadedRecovery],
            "its procedures do these things themselves, and wait for each member"),
        new([LostDirectories], [.. _newMembers, SmallNewDisks, Shards, AutoStart],
            "these seeds start and add the members of one group themselves, and know a machine by its first id"),
        new([LostDirectories], [Floods, Standstill, LongTurns], "their checks must know who has called, and when"),
        new([AutoStart], [.. _newMembers, .. _scripts.Except([BareMajority])],
            "such a server may take another id, but faults and scripts know a machine by its first"),
        new([Shards], [MemberChanges, ClientsChangeMembers, Learner],
            "these change the controller's members without its map. An operator lets nodes join and leave"),
        new([ClientsChangeMembers], [MemberChanges, Learner, .. _losses],
            "those clients must know all changes, and may leave too few voters for a loss"),
        new([LoadBalancer], [.. _newMembers, Operator, LostDirectories, EtcdFlags, ClerkUsers],
            "the simulated balancer has fixed servers, and its client no certificate"),
        new([LostDisk], [DamagedFile], "two such faults could destroy a majority"),
        new([Hours], [LeaderFaults, Rivals, ShortSessions], "clients would retry for hours"),

        // Nobody has built the pair.
        new([FastFailovers, HeldReplies, BareMajority, Hours], [.. _operations, Shards, ClientsChangeMembers],
            "these scripts aim at the core or at idle time, where further operations would add little but cost"),
        new([FastFailovers, HeldReplies, BareMajority], _etcd, "these scripts aim at the core"),
        new([Hours], [FewVoters], "its timeouts do not depend on the number of servers"),
        new([FixedDisks], [.. Traits.Except(_besideFixedDisks)],
            "their seeds have a client of their own, and only the faults that leave a member behind"),
        new([SteadyClient], _operations, "its seeds have Clerks with the plain mix"),
    ];

    public static bool Allow(SeedConfiguration seed) => !Array.Exists(Table, row => row.Forbids(seed));

    /// <summary>No trait of one list meets a different trait of the other.</summary>
    internal sealed record Row(Trait[] These, Trait[] Those, string Reason)
    {
        public bool Forbids(SeedConfiguration seed) => Array.Exists(
            These, one => one.IsIn(seed) && Array.Exists(Those, other => other.IsIn(seed) && other != one));
    }
}
