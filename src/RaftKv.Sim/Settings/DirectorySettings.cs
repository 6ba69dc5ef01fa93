using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The settings of <see cref="Faults.DirectoryFaults"/>.</summary>
internal sealed record DirectorySettings
{
    /// <summary>The host of the other cluster's leader, see <see cref="HasSecondCluster"/>.</summary>
    public const string SecondLeader = "second";

    public required StartCommand Command { get; init; }

    /// <summary>The mean time between two restarts of some members without their volumes.</summary>
    public required TimeSpan LossEvery { get; init; }

    /// <summary>The percentage of all other starts that find an empty directory.</summary>
    public int EmptyStartPercent { get; init; }

    /// <summary>The number of members that join the founders.</summary>
    public int Joiners { get; init; }

    /// <summary>Whether the last of them stays a learner.</summary>
    public bool KeepsLearner { get; init; }

    /// <summary>Whether another cluster has members with the ids and addresses of the joiners.</summary>
    public bool HasSecondCluster { get; init; }

    /// <summary>Whether only the data has the cluster's name, as after a change from <c>serve</c> to flags.</summary>
    public bool LosesClusterName { get; init; }

    /// <summary>Whether a new directory tells members from clients by their addresses, as under kubeadm.</summary>
    public bool HasOneAuthority { get; init; }

    /// <summary>Draws the settings, and returns the choices for their seed.</summary>
    public static SeedChoices Choices(IDecisions choose)
    {
        // A member without data listens for about a second, whatever its timeouts are.
        var timeout = TimeSpan.FromMilliseconds(Pick(choose, "election time-out", 500, 1000));
        var command = Weighted(
            choose, "command", [(5, StartCommand.Etcd), (3, StartCommand.Auto), (3, StartCommand.Serve)]);
        var founders = Pick(choose, "founders", 3, 3, 3, 3, 3, 2, 1);
        var faults = Often(choose, "calm") ? FaultChoices.ReliableLinks : OtherFaults;
        return new SeedChoices(timeout)
        {
            Directories = new DirectorySettings
            {
                Command = command,
                LossEvery = timeout * Pick(choose, "lost volumes", 6, 10),
                EmptyStartPercent = Pick(choose, "empty starts", 5, 5, 25),
                Joiners = founders == 2 ? 3 : Pick(choose, "joiners", 2, 2, 1),
                KeepsLearner = choose.Choose("lasting learner", 4) < (command == StartCommand.Serve ? 3 : 1),
                HasSecondCluster = Often(choose, "second cluster"),
                LosesClusterName = command == StartCommand.Etcd && choose.Choose("lost name", 3) == 0,
                HasOneAuthority = command == StartCommand.Etcd && choose.Choose("one authority", 4) == 0,
            },
            Nodes = [founders],
            Duration = [50],
            Faults = faults,
            PreVoters = [AllServers],
            QuorumCheckers = [AllServers],
            Heartbeats = [3],
            Clerks = [1, 2],
            Callers = [1],
            ThinkTime = [1, 2],
            // The state of a server goes back with its directory.
            StaleReadPercent = [0],
            ReadProbeEvery = [0, 1],
            SnapshotEveryEntries = [10, 40, 1_000_000, 1_000_000],
            Limits = new() { SessionSeconds = [600, 600, 600, 3] },
        };
    }

    /// <summary>These are rare enough for the cluster to begin and to grow.</summary>
    private static FaultChoices OtherFaults => FaultChoices.Links with
    {
        PartitionEvery = OneIn(2, 6.0, 15),
        CrashEvery = [3, 8],
        PauseEvery = OneIn(2, 6.0, 15),
        DiskErrorEvery = OneIn(2, 6.0, 15),
        DiskHangEvery = OneIn(4, 15.0),
        SlowLinkEvery = OneIn(4, 8.0),
        TransferEvery = OneIn(3, 6.0),
        FileChangesPerCrash = OneIn(3, 6),
        ConnectsSlowly = OneIn(10, true),
    };
}

/// <summary>How the members of a seed start. Schedule files store these names.</summary>
internal enum StartCommand
{
    /// <summary><c>raftkv etcd</c>, always with the first flags.</summary>
    Etcd,

    /// <summary><c>Start=Auto</c>, as for the server of a class.</summary>
    Auto,

    /// <summary><c>serve --join</c>, also for the founders after their <c>init</c>.</summary>
    Serve,
}
