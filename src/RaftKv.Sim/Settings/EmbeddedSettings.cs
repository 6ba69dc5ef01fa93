using RaftKv.Consensus;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The call with which a user's program starts its node.</summary>
internal enum EmbeddedEntry
{
    /// <summary><c>KvServer.StartAsync</c>.</summary>
    Store,

    /// <summary>A bare <c>RaftNode</c>, with groups from 0 on.</summary>
    Groups,

    /// <summary>A bare <c>RaftNode</c>, with groups from 1 on.</summary>
    GroupsWithoutFirst,

    /// <summary>The start of <c>AddAsyncStateMachine</c>, with calls that take a drawn time.</summary>
    HostedGroups,

    /// <summary>A server of <see cref="Clients.EmbeddedClass"/>.</summary>
    Class,
}

/// <summary>What happens to the programs after the general faults.</summary>
internal enum EmbeddedEnding
{
    SecondFounding,
    SecondRestore,
    Users,
    SmallHeap,
    FirstGroupLeaves,
    FaultInGroup,
    FullHeap,

    /// <summary>One application fills its heap, and the state grows without it.</summary>
    OutgrownHeap,
    FullDiskOfMachine,
}

/// <summary>Three programs of a user, each of which starts a node with the public calls and their defaults.</summary>
internal sealed record EmbeddedSettings
{
    public required EmbeddedEntry Entry { get; init; }

    public required EmbeddedEnding Ending { get; init; }

    /// <summary>The number of groups on each node.</summary>
    public required int Groups { get; init; }

    /// <summary>Whether the programs pass <c>FirstStart.Founds</c> at every start. No seed wipes such a node.</summary>
    public bool KeepsFounds { get; init; }

    /// <summary>Whether the last release founds the cluster, and is upgraded node by node.</summary>
    public bool BeginsOlder { get; init; }

    /// <summary>Draws a whole seed. The programs use only its general faults.</summary>
    public static SeedConfiguration Draw(IDecisions choose)
    {
        var choices = new SeedChoices(new RaftOptions { Id = new NodeId(1) }.ElectionTimeout)
        {
            Nodes = [3],
            Duration = [4, 10],
            Faults = FaultChoices.Links with
            {
                PartitionEvery = OneIn(2, 2.0, 4),
                CrashEvery = [0, 1.2, 3],
                PauseEvery = OneIn(2, 2.0, 6),
            },
        };
        return choices.Draw(choose) with { Embedded = DrawPrograms(choose), GivesUpSoon = true };
    }

    private static EmbeddedSettings DrawPrograms(IDecisions choose)
    {
        // A full heap has the most variants.
        var ending = choose.One<EmbeddedEnding>(
            [.. Enum.GetValues<EmbeddedEnding>(), EmbeddedEnding.FullHeap], "ending");
        EmbeddedEntry[] entries = ending switch
        {
            EmbeddedEnding.Users => [EmbeddedEntry.Store],
            EmbeddedEnding.FirstGroupLeaves => [EmbeddedEntry.Groups],
            EmbeddedEnding.FaultInGroup => [EmbeddedEntry.Groups, EmbeddedEntry.GroupsWithoutFirst],
            EmbeddedEnding.SmallHeap => [.. Enum.GetValues<EmbeddedEntry>().Except([EmbeddedEntry.Class])],
            EmbeddedEnding.FullHeap =>
            [
                EmbeddedEntry.Class, EmbeddedEntry.Class, EmbeddedEntry.Class, EmbeddedEntry.Store,
                EmbeddedEntry.HostedGroups,
            ],
            EmbeddedEnding.OutgrownHeap => [EmbeddedEntry.Class, EmbeddedEntry.Store],
            EmbeddedEnding.FullDiskOfMachine => [EmbeddedEntry.HostedGroups],
            _ => [EmbeddedEntry.Store, EmbeddedEntry.Groups, EmbeddedEntry.HostedGroups],
        };
        var entry = choose.One(entries);
        var needsSeveral = ending is EmbeddedEnding.FirstGroupLeaves or EmbeddedEnding.FaultInGroup;
        return new EmbeddedSettings
        {
            Entry = entry,
            Ending = ending,
            Groups = entry is EmbeddedEntry.Store or EmbeddedEntry.Class
                ? 1
                : choose.One<int>(needsSeveral ? [2, 3] : [1, 2, 3], "groups"),
            KeepsFounds = Often(choose, "keeps Founds") && entry != EmbeddedEntry.HostedGroups,
            BeginsOlder = choose.Choose("old release", 4) == 0,
        };
    }
}
