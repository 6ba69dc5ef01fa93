using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>
/// One run of a cluster of cores. A step is a millisecond in which something happens. When all deviations are over, the
/// cluster must converge, and commit one more write. Servers that have died stay dead meanwhile.
/// </summary>
internal sealed class CoreCluster
{
    private const int TimeoutsToConverge = 50;

    /// <summary>A run without a quorum goes on for a while, because the servers must stay safe.</summary>
    private const int TimeoutsWithoutQuorum = 3;

    private readonly Effects _effects = new();
    private readonly List<Deviation> _deviations = [];
    private readonly HashSet<NodeId> _haveHadVotes = [];
    private int _begunDeviations;
    private int _calmFrom = CoreSettings.HeartbeatMs + 2;
    private LogIndex? _committedBeforeLastWrite;

    /// <param name="settings">The cluster and its deviations.</param>
    /// <param name="decisions">The source of the election time-outs.</param>
    /// <param name="situations">Receives the situations that the run reaches.</param>
    /// <param name="rules">Receives the rules that the run reaches.</param>
    /// <param name="trace">Receives the events; null: nothing does.</param>
    public CoreCluster(
        CoreSettings settings, Decisions decisions, Situations situations, ReachedRules rules, CoreTrace? trace = null)
    {
        Rules = rules;
        Settings = settings;
        Trace = trace;
        Checks = new ClusterChecks(settings.Servers, situations);
        Network = new CoreNetwork(settings.Servers, trace);
        foreach (var deviation in settings.Deviations)
            Plan(deviation);

        var founders = settings.Founders();
        var founding = new LogEntry(new(1), Term.Zero, EntryKind.Configuration, ConfigurationCodec.Encode(founders));
        Servers = new CoreServer[settings.Servers];
        for (var number = 1; number <= Servers.Length; number++)
        {
            var id = new NodeId(number);
            var first = founders.Find(id) is null ? RecoveredState.Fresh : new(default, SnapshotId.None, [founding]);
            var entropy = decisions.Stream(Lanes.Entropy[number]);
            Servers[number - 1] = new CoreServer(this, id, entropy, first);
        }
    }

    public CoreSettings Settings { get; }

    public CoreServer[] Servers { get; }

    public CoreNetwork Network { get; }

    public ClusterChecks Checks { get; }

    public ReachedRules Rules { get; }

    public FailoverTurns Turns { get; } = new();

    public CoreTrace? Trace { get; }

    /// <summary>The time of the next step, in milliseconds.</summary>
    public int Now { get; private set; }

    public int Steps { get; private set; }

    /// <summary>The deviations of the settings, and those that were planned since.</summary>
    public IReadOnlyList<Deviation> Deviations => _deviations;

    /// <summary>Whether a deviation may be planned for now. It would have prevented an earlier last write.</summary>
    public bool MayDeviate => _committedBeforeLastWrite is null;

    /// <summary>Whether a voter has lost its disk.</summary>
    public bool HasLostVotes { get; set; }

    public bool HasDemoted { get; set; }

    public bool HasEnded { get; private set; }

    /// <summary>The settings that repeat this run.</summary>
    public CoreSettings Schedule() => Settings with { Deviations = [.. _deviations] };

    /// <summary>Whether a server has had a vote in its own log, or in a committed configuration.</summary>
    public bool HasHadVote(NodeId id) => _haveHadVotes.Contains(id) || id.Value <= Settings.Voters;

    /// <summary>Whether the others are still a quorum without one more server.</summary>
    public bool MayDie(CoreServer server) => Checks.IsQuorumWithout(Dead().Append(server.Raft.Id).ToHashSet());

    /// <summary>Call this after each turn of a server.</summary>
    public void NoteVoters(Raft raft)
    {
        if (!HasHadVote(raft.Id) && raft.Configuration.IsVoter(raft.Id))
            _haveHadVotes.Add(raft.Id);
        var committed = raft.ConfigurationAt(raft.CommitIndex);
        for (var number = Settings.Voters + 1; number <= Servers.Length; number++)
        {
            if (committed.IsVoter(new NodeId(number)))
                _haveHadVotes.Add(new NodeId(number));
        }
    }

    public void Plan(Deviation deviation)
    {
        _deviations.Add(deviation);
        _calmFrom = Math.Max(_calmFrom, deviation.Until + 1);
    }

    /// <summary>Runs everything that is due now, and moves on to the time of the next step.</summary>
    public void Step()
    {
        Steps++;
        while (_begunDeviations < _deviations.Count && _deviations[_begunDeviations].At <= Now)
        {
            var deviation = _deviations[_begunDeviations++];
            Trace?.Begin(deviation);
            FaultModel.Apply(deviation, this);
        }

        Network.Deliver(Servers, Now);
        var next = _begunDeviations < _deviations.Count ? _deviations[_begunDeviations].At : int.MaxValue;
        foreach (var server in Servers)
        {
            if (server.NextTurn <= Now)
                server.Turn(_effects);
        }

        if (Now >= _calmFrom)
            Converge();
        foreach (var server in Servers)
            next = Math.Min(next, server.NextTurn);
        // A cluster without timers needs a step for the check of convergence.
        Now = Math.Clamp(Math.Min(next, Network.NextArrival), Now + 1, Now + CoreSettings.ElectionTimeoutMs);
    }

    /// <summary>A command that no other write of the run has, and that is no command of the store.</summary>
    public Input NewWrite(int number) =>
        Input.Propose(0, new byte[] { byte.MaxValue, (byte)(Now >> 8), (byte)Now, (byte)number });

    private void Converge()
    {
        var leader = NewestLeader();
        if (leader is not null && HaveAllCommitted(leader.Raft))
        {
            _committedBeforeLastWrite ??= Checks.LastCommitted;
            HasEnded = Checks.LastCommitted > _committedBeforeLastWrite;
            leader.Post(NewWrite(0));
        }

        var timeouts = (Now - _calmFrom) / CoreSettings.ElectionTimeoutMs;
        if (HasEnded && Dead().Any())
            Rules.Reach(CoreRule.MinorityDead);
        if (HasEnded || timeouts < TimeoutsWithoutQuorum)
            return;
        // A change of the members may have come after a death, and a voter without its disk never catches up.
        HasEnded = !Checks.IsQuorumWithout(Dead().ToHashSet());
        if (!HasEnded && timeouts >= TimeoutsToConverge)
            throw new InvariantViolationException("convergence after the faults",
                $"{TimeoutsToConverge} election time-outs after the last deviation, "
                + (leader is null ? "no server leads" : FollowerText.Of(leader.Raft))
                + string.Concat(Servers.Select(server => $"; {RefusalText.Of(server.Raft)}")));
    }

    private IEnumerable<NodeId> Dead() => Servers.Where(server => server.IsDead).Select(server => server.Raft.Id);

    /// <summary>Without CheckQuorum, a leader that was removed while it was cut off never steps down.</summary>
    private CoreServer? NewestLeader()
    {
        CoreServer? newest = null;
        foreach (var server in Servers)
        {
            if (server is { IsDead: false, Raft.Role: Role.Leader } && !(newest?.Raft.Term >= server.Raft.Term))
                newest = server;
        }

        return newest;
    }

    private bool HaveAllCommitted(Raft leader)
    {
        var members = leader.Configuration.Members;
        for (var position = 0; position < members.Count; position++)
        {
            var server = Servers[members[position].Id.Value - 1];
            var member = server.Raft;
            if (server.IsDead || (member.IsBlank && leader.Configuration.IsVoter(member.Id)))
                continue;
            if (member.Term != leader.Term || member.CommitIndex != leader.LastIndex)
                return false;
        }

        return true;
    }
}
