using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Role = RaftKv.Consensus.Role;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Serves the etcd API on every server of a cluster. It also checks that a call which requires a leader does not
/// outlast the member's leader for long.
/// </summary>
internal sealed class EtcdMembers : IEtcdPorts
{
    /// <summary>A member waits 4 to 5 election time-outs for a leader, by a clock that may run at half speed.</summary>
    private const int TimeoutsWithoutLeader = 11;
    private const int LooksPerTimeout = 4;

    private readonly ScenarioRun _run;
    private readonly SimCluster _cluster;
    private readonly EtcdSettings _settings;
    private readonly TimeSpan _electionTimeout;
    private readonly TimeSpan _lastStall;
    private readonly bool _hasEtcdFlags;
    private readonly Dictionary<int, Port> _ports = [];
    private readonly List<Served> _calls = [];
    private ulong _salts;
    private bool _isLooking;

    public EtcdMembers(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration)
    {
        (_run, _cluster, _settings) = (run, cluster, configuration.Etcd!);
        _electionTimeout = configuration.ElectionTimeout;
        _lastStall = configuration.Faults.Duration - _settings.StallTime;
        _hasEtcdFlags = configuration.Operator is { UsesEtcdFlags: true }
            || configuration.Directories is { Command: not StartCommand.Serve };
        cluster.ServerStarted += Serve;
        cluster.Current.Groups[0].CommandApplied += (_, command, _) => NoteAlarm(command);
    }

    public IReadOnlyList<SimNode> Hosts => _cluster.Hosts;

    public Situations Situations => _cluster.Situations;

    public bool GetsBursts => _settings.SendsBursts;

    /// <summary>No server takes a call from up to this time: its connection led to a cluster that is gone.</summary>
    public long ReplacedTicks { get; set; } = -1;

    /// <summary>Whether a server still works on a call that its client has given up.</summary>
    public bool HasAbandonedCalls =>
        _calls.Exists(served => served.Call is { HasEnded: false, Client.Exchange.HasEnded: true })
        || _ports.Values.Any(port => port.Monitor.IsRenewing);

    /// <summary>Whether the results that sessions remember contain a large value, which counts for the quota.</summary>
    public bool DoSessionsKeepBallast => _ports.Values.Any(port =>
        !port.Loop.IsStopped && port.Server.StateMachine.State.Sessions.FoundBytes >= SpaceSettings.BallastBytes);

    /// <summary>Whether a leader has removed a server or has not added it. Such a server owes no answer.</summary>
    public bool IsOutside(int host) => _ports.Values.Any(port => !port.Loop.IsStopped
        && port.Server.Replica.Raft is { Role: Role.Leader } raft
        && raft.Configuration.Find(_cluster.Machines[host].Member.Id) is null);

    public ServedCall? Accept(ClientCall client, byte[] request)
    {
        var exchange = client.Exchange;
        if (!_ports.TryGetValue(exchange.Member, out var port) || port.Loop.IsStopped
            || exchange.CalledTicks <= ReplacedTicks)
            return null;
        var raft = port.Server.Replica.Raft;
        exchange.Server = raft.Id.Value;
        exchange.Cluster = ClusterOf(raft);
        exchange.Process = port.Services;
        exchange.Shortages = _cluster.Machines[exchange.Member].Shortages;
        var before = port.Snapshots;
        var wasUpgraded = port.Server.Versions.AreRecorded;
        var revision = _cluster.Current.Groups[0].Revision;
        if (!port.Connections.TryGetValue(client.Host, out var connection))
            port.Connections[client.Host] = connection = new ClientConnection();
        var call = new ServedCall(client, port.Loop, connection, _settings.Window)
        {
            Monitor = port.Monitor,
            Reading = () => exchange.HadLeader = raft.Leader != NodeId.None && !raft.IsBlank,
            Sending = () =>
            {
                exchange.Snapshots = (before, port.Snapshots);
                exchange.WasUpgraded = port.Server.Versions.AreRecorded == wasUpgraded ? wasUpgraded : null;
            },
            Writing = response =>
            {
                RequireCurrent(exchange, response, port.Server, revision);
                RequireCounted(port);
                exchange.AppliedRevision = port.Server.StateMachine.Revision;
            },
            Ending = () =>
            {
                exchange.ServedUntilTicks = _run.World.Now.Ticks;
                var isRemoved = _cluster.Current.Groups[0].Members?.Find(raft.Id) is null;
                var isStopping = port.IsStopping || _cluster.Machines[exchange.Member].IsStopping;
                exchange.WasMemberLeaving = isStopping || isRemoved;
                if (port.Server.Node.Rpc.RefusalCounts[RefusalCause.SlowRead] > 0)
                    _cluster.Situations.Reach(Situation.ReadTooSlow);
            },
        };
        call.Receive(request);
        _calls.Add(new Served(call, raft));
        port.Loop.Post(Run, null);
        LookLater();
        return call;

        void Run(object? state)
        {
            if (exchange.Request is RangeRequest { Serializable: false })
                NoteBarrier(port);
            call.Run(port.Services);
        }
    }

    /// <summary>Lets a server learn in its next turn that all its callers have left.</summary>
    public void BreakCalls(SimNode server)
    {
        foreach (var served in _calls.FindAll(each => each.Call.Loop.Index == server.Index && !each.Call.HasEnded))
            served.Call.Client.Break();
    }

    /// <summary>Gives a member a long turn, so that the calls which arrive meanwhile begin together.</summary>
    public void KeepBusy(int member, TimeSpan length)
    {
        if (!_ports.TryGetValue(member, out var port) || port.Loop.IsPaused)
            return;
        port.Loop.Pause();
        _run.World.After(length, port.Loop.Resume);
    }

    /// <summary>Stops a member's services in order, and then its process, which starts again soon.</summary>
    public void Restart(int member)
    {
        if (!_ports.TryGetValue(member, out var port))
            return;
        var host = Hosts[member];
        port.IsStopping = true;
        port.Loop.Post(_ => port.Services.Stop(), null);
        _run.World.After(_electionTimeout / 4, () =>
        {
            if (port.Loop.IsStopped)
                return;
            host.Exit();
            host.Start();
        });
    }

    /// <summary>
    /// A linearizable read must have the revision that any member had when it arrived, even if no client knew that yet.
    /// </summary>
    private void RequireCurrent(Exchange call, IMessage response, KvServer server, long revision)
    {
        var shown = (call.Request, response) switch
        {
            (RangeRequest { Serializable: false }, RangeResponse range) => range.Header.Revision,
            (_, SnapshotResponse) when call.HadLeader => server.StateMachine.Revision,
            _ => revision,
        };
        if (shown < revision)
            _run.Fail("a read sees what was committed before it", $"{call} reads at revision {shown} of {revision}");
    }

    /// <summary>A member's account must have every large response that waits for its client.</summary>
    private void RequireCounted(Port port)
    {
        var waiting = _calls.Select(served => served.Call)
            .Where(call => call.Loop == port.Loop && call is { HasEnded: false, IsEnding: false })
            .Where(call => call.UntakenBytes > _settings.Limits.SmallAnswerBytes)
            .ToList();
        var sharedBytes = waiting.SelectMany(call => call.UntakenValues)
            .CountBy(value => value)
            .Sum(uses => (uses.Value - 1L) * uses.Key.Length);
        var untaken = waiting.Sum(call => (long)call.UntakenBytes) - sharedBytes;
        var account = port.Server.Node.Memory;
        var counted = account.BytesOf(MemoryUse.Answers) + account.BytesOf(MemoryUse.Events)
            - _settings.EventsOfOthers(account);
        if (counted < untaken)
            _run.Fail("every response is counted", $"{untaken} bytes wait for clients, and the account has {counted}");
    }

    private void NoteBarrier(Port port)
    {
        if (port.LastBarrier == _run.World.Now)
            _cluster.Situations.Reach(Situation.ReadBarrierShared);
        port.LastBarrier = _run.World.Now;
    }

    private void NoteAlarm(KvCommand command)
    {
        // The leader's own commands have no client, and the clients' alarms have one.
        if (command is { Operation: KvOperation.Alarm, ClientId.Value: 0 }
            && KvAlarm.Read(command.Value.Span) is ({ Kind: KvAlarmKind.NoSpace }, true))
            _cluster.Situations.Reach(Situation.NoSpaceRaised);
    }

    private static void RequireNoPort(string address)
    {
        if (address.Contains(':', StringComparison.Ordinal))
            throw new FormatException($"'{address}' has a port.");
    }

    /// <summary>A recovery or etcd's flags change the id. A server learns that from its log.</summary>
    private ulong? ClusterOf(Raft raft)
    {
        var members = raft.ConfigurationAt(raft.CommitIndex);
        if (_cluster.Current.Groups[0].FirstState is not null)
            return members.IsRestored ? members.Founding : null;
        return _hasEtcdFlags && !Startup.MemberProfile.AreIn(members) ? null : 0;
    }

    private void Serve(int host, KvServer server, KvServerOptions options, NodePlatform platform)
    {
        // The clients do not call a node of another cluster, or one that was started with the name of another.
        if (_cluster.ServerOn(host) is null || _cluster.Machines[host].MisnamedUntil > _run.World.Now)
            return;
        var hasher = new QuickHasher(platform, () => ++_salts)
        {
            Duration = _settings.HashTime > TimeSpan.Zero ? _settings.HashTime : QuickHasher.UsualDuration,
        };
        var monitor = new MemberMonitor(_run.World, (SimLoop)platform.Loop);
        var services = new EtcdServices(
            server, options, platform with { RequireAddress = RequireNoPort }, _settings.Limits, hasher,
            $"http://{options.Address}:2379", monitor);
        _cluster.Machines[host].Services = services;
        _cluster.Machines[host].IsHashing = () => hasher.IsBusy;
        var port = _ports[host] = new Port(server, services, (SimLoop)platform.Loop, monitor);
        server.StateMachine.Restored += () => port.Snapshots++;
        if (_settings.TurnTime > TimeSpan.Zero)
            server.Turns.LongReads.PostTurn = turn =>
                _run.World.After(NextTurnTime(port), () => port.Loop.Post(_ => turn(), null));
    }

    private TimeSpan NextTurnTime(Port port)
    {
        var now = _run.World.Now;
        if (now < port.NextStall || now > _lastStall || port.Server.StateMachine.State.Pins.Count == 0)
            return _settings.TurnTime;
        port.NextStall = now + (2 * _settings.StallTime);
        return _settings.TurnTime + _settings.StallTime;
    }

    private void LookLater()
    {
        if (_isLooking || _calls.Count == 0)
            return;
        _isLooking = true;
        _run.World.After(_electionTimeout / LooksPerTimeout, () =>
        {
            _isLooking = false;
            _calls.RemoveAll(IsOver);
            LookLater();
        });
    }

    private bool IsOver(Served served)
    {
        var (call, raft) = (served.Call, served.Raft);
        if (call.HasEnded)
            return true;
        if (call.Loop.IsStopped)
        {
            call.Client.Reset();
            return true;
        }

        // As in etcd, a unary call requires a leader only when it begins.
        var lacksLeader = call.RequiresLeader && MethodPaths.IsStream(call.Client.Exchange.Path)
            && raft.Leader == NodeId.None && raft.Term == served.Term && !call.Loop.IsPaused;
        (served.Term, served.LooksWithoutLeader) = (raft.Term, lacksLeader ? served.LooksWithoutLeader + 1 : 0);
        // A start may have drawn a longer time-out than the seed's.
        var stretch = Math.Max(1, raft.Options.ElectionTimeout / _electionTimeout);
        if (served.LooksWithoutLeader > TimeoutsWithoutLeader * LooksPerTimeout * stretch)
            _run.Fail(EtcdProperties.HasLeader,
                $"{call.Client.Exchange} goes on after {TimeoutsWithoutLeader} election time-outs without a leader");
        return false;
    }

    private sealed record Port(KvServer Server, EtcdServices Services, SimLoop Loop, MemberMonitor Monitor)
    {
        public int Snapshots { get; set; }

        public bool IsStopping { get; set; }

        /// <summary>The connection of each client, by the index of its host.</summary>
        public Dictionary<int, ClientConnection> Connections { get; } = [];

        public TimeSpan NextStall { get; set; }

        /// <summary>When the last linearizable range began.</summary>
        public TimeSpan? LastBarrier { get; set; }
    }

    private sealed record Served(ServedCall Call, Raft Raft)
    {
        public Term Term { get; set; }

        public int LooksWithoutLeader { get; set; }
    }
}
