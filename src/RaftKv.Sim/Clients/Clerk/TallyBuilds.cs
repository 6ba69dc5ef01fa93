using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The deployments of the <see cref="Tally"/>. In most seeds, each start draws the old or the new build, and the new
/// one writes commands that the old one cannot read. That is the mistake which the manual warns of.
/// </summary>
internal sealed class TallyBuilds(SimWorld world, SeedConfiguration configuration, Situations situations)
{
    private const string Property = "a build applies no unreadable command silently";

    private readonly IDecisions _choose = world.Decisions.Stream(Lanes.Cluster.MachineDelays);
    private readonly Dictionary<int, Build> _running = [];
    private bool? _areMixed;
    private bool _hasCommittedNew;
    private bool _areAllUpgraded;

    public bool AreMixed => _areMixed ??= _choose.Choose("builds of the tally", 4) > 0;

    private bool HaveFaultsEnded => world.Now >= configuration.Faults.Duration;

    /// <summary>
    /// After the faults, a majority of old builds stays, and must get rid of a new command by itself. Otherwise only
    /// the new build helps. With an even number of voters, one half can block the other.
    /// </summary>
    private bool AreAllUpgraded => _areAllUpgraded |= HaveFaultsEnded
        && (_hasCommittedNew || configuration.Nodes % 2 == 0
            || 2 * _running.Values.Count(build => build.StartedOld) < configuration.Nodes);

    /// <summary>Chooses the build for a start.</summary>
    /// <param name="host">The host.</param>
    /// <param name="deploysOld">Whether the operator deploys the old build; <see langword="null"/>: draw it.</param>
    /// <param name="accepted">The last entry that the build may apply although it refuses it.</param>
    public Build Start(int host, bool? deploysOld, LogIndex accepted)
    {
        var isOld = AreMixed && (deploysOld ?? _choose.Choose("old build of the tally", 2) == 1);
        return _running[host] = new Build(this, isOld, accepted);
    }

    /// <summary>Draws whether a build writes its next command in the new format.</summary>
    public bool WritesNew(Build build) =>
        AreMixed && !build.StartedOld && !HaveFaultsEnded && _choose.Choose("new command of the tally", 4) == 3;

    /// <summary>
    /// Draws whether the operator deploys another build now. A crash alone seldom comes while the log has a new
    /// command, because snapshots are frequent.
    /// </summary>
    /// <returns>Whether that is the old build; <see langword="null"/>: the present one stays.</returns>
    public bool? DrawDeployment(Build build, Replica<int> replica)
    {
        if (!AreMixed || HaveFaultsEnded)
            return null;
        if (!build.StartedOld && build.LastNewCommand > replica.Raft.Snapshot.Index)
            return _choose.Choose("rollback of the tally", 2) == 1 ? true : null;
        return _choose.Choose("other build of the tally", 8) == 7 ? !build.StartedOld : null;
    }

    /// <summary>Draws whether the operator of a build that has stopped takes its refusal for a limit.</summary>
    public bool DrawAcceptance() => !HaveFaultsEnded && _choose.Choose("acceptance for the tally", 2) == 1;

    /// <summary>Counts the leaders that leave because of a command.</summary>
    public void Watch(Replica<int> replica) => replica.Notices.Noticed += kind =>
    {
        if (kind == NoticeKind.EntryRefused)
            situations.Reach(Situation.LeaderYieldsToOldBuilds);
    };

    private void NoteApplied(Build build, LogIndex index)
    {
        if (build.IsOld && index > build.Accepted)
            world.Fail(Property, $"an old build applies entry {index}");
        if (build.IsOld)
            situations.Reach(Situation.OldBuildAppliesUnreadable);
        _hasCommittedNew = true;
    }

    /// <summary>The build of one start.</summary>
    internal sealed class Build(TallyBuilds all, bool startedOld, LogIndex accepted)
    {
        public bool StartedOld => startedOld;

        public bool IsOld => startedOld && !all.AreAllUpgraded;

        public LogIndex Accepted => accepted;

        /// <summary>The last entry with a new command that this start has applied.</summary>
        public LogIndex LastNewCommand { get; private set; }

        public void AppliesNewCommand(LogIndex index)
        {
            LastNewCommand = index;
            all.NoteApplied(this, index);
        }
    }
}
