using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Lets servers of a class differ, and plays the operator who trusts one of them. Some servers get another value in
/// a field on which no result depends, so all other checks still apply. That value says who must stop answering.
/// </summary>
internal sealed class ClassDrift : RepeatingFaults, IClassDrift
{
    public const string Property = "a server that differs does not answer";

    // In election time-outs.
    private const int TimeBetweenVisits = 6;
    private const int Patience = 20;

    /// <summary>What a query returns on a server that knows that it differs. No client may get it.</summary>
    private static readonly KvResult _forbidden = new(KvStatus.Ok, "this server differs"u8.ToArray());

    private static readonly TimeSpan _longestPauseOfSurveys = TimeSpan.FromSeconds(10);

    private readonly SimCluster _cluster;
    private readonly TimeSpan _timeout;
    private readonly bool _driftsUnderFaults;
    private readonly SimNode _host;
    private readonly Dictionary<KvServer, Watched> _servers = [];

    // The values that a server has had at a survey. After a restart, it may have had another one.
    private readonly HashSet<(object Cluster, NodeId Server, LogIndex Index, long Stray)> _surveyed = [];
    private int _openVisits;
    private int _lastStray = 1;
    private bool _needsTrust;
    private bool _isAtEnd;

    public ClassDrift(SimWorld world, SimCluster cluster, TimeSpan electionTimeout, bool driftsUnderFaults)
        : base(world, electionTimeout * TimeBetweenVisits, Lanes.Cluster.Drift)
    {
        _cluster = cluster;
        _timeout = electionTimeout;
        _driftsUnderFaults = driftsUnderFaults;
        _host = world.AddNode("class operator", _ => { });
        cluster.ServerStarted += (_, server, _, _) => Watch(server);
    }

    /// <summary>Whether a server has had another state, so that an alarm may be right.</summary>
    public bool HasDrifted { get; private set; }

    public bool IsDone => _openVisits == 0;

    /// <summary>The server on whose loop the caller runs.</summary>
    private KvServer? Current =>
        _cluster.Machines.FirstOrDefault(each => each.Host.Platform?.Loop.IsCurrent == true)?.Server;

    private KvServer[] Members => [.. _cluster.ServersOf(_cluster.Current.Groups[0]).Where(
        server => _cluster.Current.Groups[0].Members?.Find(server.Replica.Raft.Id) is not null)];

    public static void RequireSound(SimWorld world, in KvResult result)
    {
        if (ClassHistory.AreEqual(result, _forbidden))
            world.Fail(Property, "a client gets the answer to a query from it");
    }

    /// <summary>The state that a server would have without any drift.</summary>
    public static InstanceState Undo(InstanceState state)
    {
        if (!state.Class.Type.IsAssignableTo(typeof(Ledger))
            || state.Load() is not { Value: Ledger { Stray: > 0 } } copy)
            return state;
        ((Ledger)copy.Value).Stray = 0;
        return new InstanceState(copy);
    }

    public override void Start()
    {
        _host.Start();
        base.Start();
    }

    /// <summary>Ends the drift. Some may be unnoticed so far, so the operator trusts once more.</summary>
    public void Repair()
    {
        Stop();
        _openVisits++;
        _host.Post(async () =>
        {
            while (_openVisits > 1 || _needsTrust || Array.Exists(Members, Differs))
            {
                if (Array.Find(Members, Leads) is { } leader)
                    _needsTrust &= !await TryTrustAsync(leader.Replica.Raft.Id);
                await Task.Delay(_timeout * 2, _host.Platform!.Time);
            }

            _openVisits--;
        });
    }

    /// <summary>
    /// Gives one server of a calm cluster another state. The servers must find that, and an operator repairs it.
    /// </summary>
    /// <param name="call">Lets a new client make a command or a query, and says when that has ended.</param>
    public void DifferAndRepair(Func<bool, Func<bool>> call)
    {
        var members = Members;
        if (members.Length < 2 || !Array.TrueForAll(members, server => server.StateMachine.State.Class.HasVersion))
            return;
        foreach (var other in _servers.Values)
            other.NextStray = 0;
        var changed = members[Choose.Choose("server", members.Length)];
        var victim = _servers[changed];
        victim.NextStray = ++_lastStray;
        _isAtEnd = true;
        World.Await("a command beside a changed build", call(false));
        World.Sleep(_timeout);
        _isAtEnd = false;
        // A full class has refused the command.
        if (victim.NextStray > 0)
            return;
        if (!World.RunUntil(() => Array.Exists(Members, Differs), _longestPauseOfSurveys + (_timeout * Patience)))
        {
            // A version that has begun meanwhile gives all servers the leader's state.
            if (Members.Select(StrayOf).Distinct().Count() == 1)
                return;
            World.Fail(Property, "one server has another state, but none notices that");
        }

        if (!World.RunUntil(() => Differs(changed) || !IsOutvoted(changed), _timeout * Patience))
            World.Fail(Property, $"all other voters differ from {changed.Replica.Raft.Id}, but it goes on");
        if (Differs(changed) && Choose.Choose("restarts", 2) == 0)
            RestartFromSnapshot(changed);
        var isAnswered = call(true);
        World.Sleep(_timeout * 2);
        Repair();
        World.Await("the repair of a server that differs", () => IsDone && isAnswered());
        World.Sleep(_timeout * 2);
        RequireEqualStates();
    }

    /// <summary>Call it after <see cref="Repair"/> has ended, and all members have caught up.</summary>
    public void RequireEqualStates()
    {
        var idle = Array.FindAll(Members, server => server.Class is { IsWorkerBusy: false });
        foreach (var same in idle.GroupBy(server => server.Replica.Applied))
        {
            if (same.Select(StrayOf).Distinct().Count() > 1)
                World.Fail(Property, $"after the repair, members have other states at entry {same.Key}");
        }
    }

    public bool TryDisturb(ClassInstance instance, CallInput input)
    {
        if (Current is not { } server || _servers.GetValueOrDefault(server) is not { } watched)
            return false;
        // Without a version, servers do not compare their fields. A shadow repeats the change, maybe much later.
        if (((_driftsUnderFaults && !IsStopped) || _isAtEnd) && watched.NextStray > 0 && instance.Rules.Number > 0
            && input.Commands == server.StateMachine.State.Class.Commands)
        {
            watched.Strays[input.Commands] = watched.NextStray;
            watched.NextStray = 0;
            HasDrifted = _needsTrust = true;
        }

        if (!watched.Strays.TryGetValue(input.Commands, out var stray))
            return false;
        ((Ledger)instance.Value).Stray = stray;
        return true;
    }

    public CallOutcome Disturb(KvRequest call, CallOutcome outcome)
    {
        if (Current is not { } server || _servers.GetValueOrDefault(server) is not { } watched)
            return outcome;
        if (call.IsReadOnly)
            return Differs(server) || watched.MustKnow(server) ? outcome with { Result = _forbidden } : outcome;
        return outcome is { Timers: null, Plain.Succeeded: false } && watched.Rewords
            ? ClassMethod.Refusal($"{server.Replica.Raft.Id.Name} refuses")
            : outcome;
    }

    protected override void Strike()
    {
        var members = Members;
        if (_openVisits > 0 || _cluster.DoClientsPause || members.Length == 0)
            return;
        var drawn = members[Choose.Choose("server", members.Length)];
        if (!Array.Exists(members, Differs))
        {
            var victim = Choose.Choose("the leader drifts", 3) > 0 ? Array.Find(members, Leads) ?? drawn : drawn;
            _servers.GetValueOrDefault(victim)?.NextStray = ++_lastStray;
            return;
        }

        // The operator does not always come at once.
        if (Choose.Choose("trusts", 2) == 0)
            return;
        var trusted = drawn.Replica.Raft.Id;
        foreach (var server in members)
            _servers.GetValueOrDefault(server)?.NextStray = 0;
        _openVisits++;
        _host.Post(async () =>
        {
            await TryTrustAsync(trusted);
            _openVisits--;
        });
    }

    private static bool Differs(KvServer server) => server.StateMachine.State.Class.Comparison.Difference is not null;

    private static long StrayOf(KvServer server) => ((Ledger)CheckedClass.ValueOf(server.StateMachine)).Stray;

    private static bool Leads(KvServer server) => server.Replica.Raft.Role == Role.Leader;

    /// <summary>Whether a running server has another state than all other voters, and those are two or more.</summary>
    private bool IsOutvoted(KvServer server)
    {
        var voters = server.Replica.Raft.Configuration.Voters.Except([server.Replica.Raft.Id]).ToList();
        var others = Array.FindAll(Members, other => voters.Contains(other.Replica.Raft.Id));
        return Members.Contains(server) && voters.Count > 1 && others.Length == voters.Count
            && Array.TrueForAll(others, other => StrayOf(other) != StrayOf(server));
    }

    /// <summary>The log behind a snapshot no longer shows a difference, so the snapshot must.</summary>
    private void RestartFromSnapshot(KvServer server)
    {
        var machine = _cluster.MachineOf(server);
        var (stray, known) = (StrayOf(server), server.Replica.Applied);
        // A leader learns between two entries that it is outvoted, so a snapshot of its last one may be older.
        if (server.Replica.Snapshots.LastCut.Index >= known || server.Replica.Raft.Snapshot.Index >= known)
            return;
        machine.Host.Post(() => server.Replica.Snapshots.TakeNow());
        var snapshots = server.Replica.Snapshots;
        if (!World.RunUntil(() => snapshots.InForce.Index >= known, _timeout * Patience) || !Differs(server))
            return;
        machine.Host.Crash(isPowerLoss: false);
        machine.Host.StartIfDown();
        World.Await($"the start of {machine.Address}", () => machine.Server?.Replica.Applied >= known);
        if (machine.Server is { } restarted && StrayOf(restarted) == stray && !Differs(restarted))
            World.Fail(Property, $"{restarted.Replica.Raft.Id} has forgotten in a restart that it differs");
    }

    private void Watch(KvServer server)
    {
        // Some starts share one changed build, and some differ as soon as they lead.
        var kind = Choose.Choose("changed build", 8);
        var watched = _servers[server] = new Watched { NextStray = kind == 7 ? 1 : 0, Rewords = kind % 2 == 1 };
        if (kind is > 0 and < 6)
            server.Replica.Notices.Changed += DriftOnceIfLeader;
        server.Class!.Difference.Began += () =>
        {
            watched.Since = (Comparison().Difference, Answers());
            _cluster.Situations.Reach(Situation.ClassDiffers);
        };
        server.StateMachine.Applied += (index, command, _) =>
        {
            Judge(server, watched, index, command);
            if (watched.Since is ({ } difference, var answers) && ReferenceEquals(difference, Comparison().Difference)
                && Answers() > answers)
                World.Fail(Property, $"{server.Replica.Raft.Id} has returned the result of a command");
        };

        void DriftOnceIfLeader()
        {
            if (!Leads(server) || Array.Exists(Members, Differs))
                return;
            watched.NextStray = ++_lastStray;
            server.Replica.Notices.Changed -= DriftOnceIfLeader;
        }

        ClassComparison Comparison() => server.StateMachine.State.Class.Comparison;

        long Answers() => server.Operations.Of(KvOperation.Call, KvStatus.Ok);
    }

    private void Judge(KvServer server, Watched watched, LogIndex index, KvCommand command)
    {
        var state = server.StateMachine.State.Class;
        var id = server.Replica.Raft.Id;
        if (command.Parts.Class is { Fields.Count: > 0 } stamp && watched.LastSurvey is { } own
            && own.Index.Value == stamp.SurveyIndex
            && !_surveyed.Contains((_cluster.Current, stamp.Leader, own.Index, own.Stray))
            && _surveyed.Any(
                one => (one.Cluster, one.Server, one.Index) == (_cluster.Current, stamp.Leader, own.Index)))
        {
            watched.Wrong = own;
            _cluster.Situations.Reach(Situation.ClassStatesDiffer);
        }

        if (watched.MustKnow(server) && !Differs(server))
            World.Fail(
                Property, $"{id} had another state than the leader at entry {watched.Wrong!.Index}, but goes on");
        if (command.Operation != KvOperation.Call || command.Key != LeaderCalls.Survey.Key || !state.HasVersion)
            return;
        _surveyed.Add((_cluster.Current, id, index, StrayOf(server)));
        // A restart compares only the last survey in its log.
        watched.LastSurvey = index < state.Comparison.LastLoggedSurvey
            ? null
            : new Survey(index, StrayOf(server), state, state.Object.Shadow, state.Object.ShadowSurvey);
    }

    private async Task<bool> TryTrustAsync(NodeId server)
    {
        var options = new ClerkOptions
        {
            Endpoints = _cluster.Addresses,
            ClusterId = SimCluster.ClusterId,
            AttemptTimeout = _timeout,
            OperationTimeout = _timeout * Patience,
        };
        await using var clerk = new Clerk(_host.Platform!, options);
        try
        {
            await clerk.ExecuteAsync(TrustRequest.For(server));
            _cluster.Situations.Reach(Situation.ClassTrusted);
            return true;
        }
        catch (ClerkException)
        {
            return false;
        }
    }

    private sealed class Watched
    {
        /// <summary>The value that its next command leaves in <see cref="Ledger.Stray"/>; 0: none.</summary>
        public long NextStray { get; set; }

        /// <summary>The values that earlier commands have left there, by the number of commands before them.</summary>
        public Dictionary<long, long> Strays { get; } = [];

        /// <summary>Whether its build has other texts for refusals, which must make no difference.</summary>
        public bool Rewords { get; init; }

        public Survey? LastSurvey { get; set; }

        /// <summary>A survey at which its state was not the leader's, once the log has the leader's hashes.</summary>
        public Survey? Wrong { get; set; }

        /// <summary>Its last difference, and the results that it had returned until then.</summary>
        public (ClassDifference? Difference, long Answers) Since { get; set; }

        /// <summary>Whether it has all that shows its difference, and nothing has decided about that since.</summary>
        public bool MustKnow(KvServer server) => server.StateMachine.State.Class is var state
            && Wrong is { Ended.IsCompleted: true } survey && survey.State == state
            && state.Comparison.SettledAt < survey.Index
            && (survey.Shadow is null || survey.Shadow == state.Object.Shadow);
    }

    private sealed record Survey(LogIndex Index, long Stray, ClassState State, ClassShadow? Shadow, Task Ended);
}
