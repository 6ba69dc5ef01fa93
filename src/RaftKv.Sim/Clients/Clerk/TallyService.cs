using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Clients;

/// <summary>
/// A state machine and a service of a user, on the nodes of the cluster. A command is a number, and its result is the
/// count of all commands so far. The outcome of each proposal and query must be true.
/// </summary>
internal sealed class TallyService
{
    public const string Property = "a proposal's outcome is true";

    private const byte Propose = 0, Query = 1, QueryStale = 2, Submit = 3, NoAnswer = 255;
    private const int TimeoutsOfSubmission = 8;
    private const int TimeoutsForWrites = 300;

    /// <summary>A few entries, so that a slow leader answers Busy, and a slow follower needs a snapshot.</summary>
    private const int SlowLogBytes = 300;

    private static readonly GroupId _group = new(7);
    private static readonly ServiceId _service = new(ServiceId.FirstFree);

    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly int _nodes;
    private readonly ClusterChecks _checks;
    private readonly bool[] _hasData;
    private readonly List<long> _committed = [];
    private readonly HashSet<long> _received = [];
    private readonly HashSet<long> _refused = [];
    private readonly SeedConfiguration _configuration;

    // The slow tally that each host has run last. It leaves its state to the next one.
    private readonly Dictionary<int, SlowMachine<int>> _slow = [];
    private readonly Dictionary<int, Running> _running = [];
    private readonly TallyBuilds _builds;
    private long _lastNumber;

    public TallyService(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    {
        var nodes = configuration.Nodes;
        _configuration = configuration;
        _builds = new TallyBuilds(world, configuration, cluster.Situations);
        (_world, _cluster, _nodes, _checks, _hasData) = (world, cluster, nodes, new(nodes), new bool[nodes]);
        cluster.ServerStarted += Serve;
    }

    /// <summary>Says which command has run although it was refused, or has run twice; null if none has.</summary>
    public (string Property, string Details)? Violation =>
        _committed.Find(_refused.Contains) is > 0 and var number
            ? (Property, $"command {number} was applied, although its caller was told that it never would be")
        : _committed.CountBy(each => each).FirstOrDefault(each => each.Value > 1) is { Key: > 0 and var repeated }
            ? (Property, $"command {repeated} was applied twice")
        : null;

    /// <summary>Asks the nodes in turn, until one has an answer.</summary>
    public async Task AskAsync(Job job)
    {
        var (kind, first) = (job.Draw.Any(Propose, Submit, Query, QueryStale), job.Draw.Any(0, 1, 2));
        var adds = kind is Propose or Submit;
        job.Announce($"{(adds ? "add to" : "read")} the tally{(kind == QueryStale ? ", stale" : "")}");
        for (var tries = 0; tries < _nodes; tries++)
        {
            var (number, floor) = (++_lastNumber, _committed.Count);
            using var client = new ServiceClient(
                job.Client.Platform, SimCluster.ClusterId, _cluster.Addresses[(first + tries) % _nodes], new());
            try
            {
                var reply = await client.CallAsync(
                    _service, _group, (byte[])[kind, .. BitConverter.GetBytes(number)], job.Draw.Time(1, 4));
                var (status, count) = ((ProposalStatus)reply.Span[0], BitConverter.ToInt32(reply.Span[1..]));
                if (status != ProposalStatus.Applied)
                    continue;
                job.Outcome = $": {count}";
                job.Require(
                    count <= _committed.Count
                        && (adds ? _committed[count - 1] == number : kind == QueryStale || count >= floor),
                    Property, $"gets {count}; the tally went from {floor} to {_committed.Count} meanwhile");
                return;
            }
            catch (ClerkUnavailableException)
            {
                _refused.Add(number);
            }
        }
    }

    /// <summary>Under faults, any call may fail. After them, a node that runs the service must answer.</summary>
    public void RequireAnswer()
    {
        var server = Enumerable.Range(0, _nodes).FirstOrDefault(
            host => _cluster.ServerOn(host)?.Node.Find(_group) is not null, defaultValue: -1);
        if (server < 0)
            return;
        var patience = TimeSpan.FromSeconds(30);
        byte[] query = [QueryStale, .. BitConverter.GetBytes(++_lastNumber)];
        Task? call = null;
        _world.AddNode("tally reader", platform => call = AskAsync(platform)).Start();
        if (!_world.RunUntil(() => call is { IsCompletedSuccessfully: true }, patience))
            _world.Fail("progress after the faults", $"the tally has no answer: {call?.Exception?.Message}");
        RequireWrites();

        async Task AskAsync(NodePlatform platform)
        {
            var options = new RpcOptions { ConnectTimeout = patience };
            using var client = new ServiceClient(platform, SimCluster.ClusterId, _cluster.Hosts[server].Name, options);
            await client.CallAsync(_service, _group, query, patience);
        }
    }

    /// <summary>After the faults, each node must get a command applied, whether it leads or not.</summary>
    private void RequireWrites()
    {
        var runs = Enumerable.Range(0, _nodes).All(host => _cluster.ServerOn(host)?.Node is { } node
            && node.Find(_group) is { IsStopped: false } && node.Options.Versions == ProtocolVersions.Supported);
        if (!runs || _configuration.Operations!.ChangesMembers)
            return;
        var deadline = _world.Now + (_configuration.ElectionTimeout * TimeoutsForWrites);
        for (var host = 0; host < _nodes; host++)
        {
            var (node, status) = (_cluster.Hosts[host], ProposalStatus.Unknown);
            var running = _running[host];
            node.Post(async () =>
            {
                while ((status = await AddAsync(running, submits: true)) != ProposalStatus.Applied)
                    await Task.Delay(_configuration.ElectionTimeout, node.Platform!.Time);
            });
            var patience = deadline > _world.Now ? deadline - _world.Now : TimeSpan.Zero;
            if (!_world.RunUntil(() => status == ProposalStatus.Applied || running.Replica.IsStopped, patience))
                _world.Fail("progress after the faults", $"a command of the tally at {node.Name} ends as {status}");
        }
    }

    private async void Serve(int host, KvServer server, KvServerOptions options, NodePlatform platform)
    {
        if (host >= _nodes)
            return;
        try
        {
            await StartAsync(host, server.Node, options.Replica, platform, deploysOld: null);
            if (!platform.Loop.IsStopped)
                server.Node.Serve(_service, (_, request) => AnswerAsync(_running[host], request));
        }
        catch (ObjectDisposedException)
        {
            // The node was shut down in order. Its host will start it again.
        }
    }

    private async Task StartAsync(
        int host, RaftNode node, ReplicaOptions options, NodePlatform platform, bool? deploysOld,
        LogIndex accepted = default)
    {
        var members = _cluster.Addresses.Take(_nodes).Select((at, i) => new Member(new(i + 1), at, MemberRole.Voter));
        var build = _builds.Start(host, deploysOld, accepted);
        var tally = new Tally(_committed, build);
        var slow = _configuration.Operations!.HasSlowTally ? CreateSlow(host, build, platform) : null;
        Replica<int>? replica = null;
        var checks = new ReplicaChecks(_checks, _world.Scheduler, () => State().HashAfter(replica!.Applied))
        {
            Group = _group,
        };
        // A tally gets few commands, so it needs frequent snapshots to have any.
        var own = options with
        {
            FirstStart = _hasData[host] ? FirstStart.Refused : FirstStart.Founds(new Configuration(members)),
            SnapshotEveryEntries = slow is null ? 3 : 5,
            SnapshotLogPercent = 0,
            TrailingEntries = 0,
            AcceptRefusedThroughEntry = accepted.Value,
        };
        replica = slow is null
            ? await node.StartGroupAsync(_group, own, tally, checks)
            : await node.StartOwnedGroupAsync(
                _group, own with { MaxLogBytes = SlowLogBytes }, new AsyncMachine<int>(slow, platform), checks,
                createOwner: null);
        if (platform.Loop.IsStopped)
            return;
        _hasData[host] = true;
        _builds.Watch(replica);
        var running = _running[host] = new Running(replica, build, State);
        replica.Failed += OnFailed;
        checks.Started(replica.Raft);
        if (slow is not null || _builds.AreMixed)
            replica.Background.Run(stopping => KeepBusyAsync(running, Deploy, platform.Time, stopping));

        Tally State() => (Tally?)slow?.State ?? tally;

        void OnFailed(Exception failure)
        {
            if (failure is not InvalidDataException || !build.StartedOld)
            {
                _cluster.Hosts[host].FaultHandler!(failure);
                return;
            }

            // The operator follows the advice.
            _cluster.Situations.Reach(Situation.OldBuildStops);
            Restart(isOld: _builds.DrawAcceptance(), acceptedThrough: replica.Applied.Next);
        }

        void Deploy(bool isOld) => Restart(isOld, LogIndex.Zero);

        async void Restart(bool isOld, LogIndex acceptedThrough)
        {
            checks.Stopped();
            try
            {
                await node.StopGroupAsync(_group);
                await StartAsync(host, node, options, platform, isOld, acceptedThrough);
            }
            catch (ObjectDisposedException)
            {
                // The node was shut down meanwhile.
            }
        }
    }

    /// <summary>The clients send too few commands for batches, or for a follower to fall behind.</summary>
    private async Task KeepBusyAsync(
        Running running, Action<bool> deploy, TimeProvider time, CancellationToken stopping)
    {
        var replica = running.Replica;
        for (var round = 0; _world.Now < _configuration.Faults.Duration; round++)
        {
            await Task.Delay(_configuration.ElectionTimeout * 2 / 3, time, stopping);
            if (_builds.DrawDeployment(running.Build, replica) is { } isOld)
            {
                deploy(isOld);
                return;
            }

            if (replica.Raft.Role == Role.Leader)
                replica.Background.Run(_ => AddAsync(running, submits: false));
            if (round % (2 * _nodes) != replica.Raft.Id.Value && !IsHeldUp(replica))
                continue;
            replica.Background.Run(_ => AddAsync(running, submits: true));
            replica.Background.Run(_ => AddAsync(running, submits: true));
        }
    }

    private static bool IsHeldUp(Replica<int> replica) => ((IReplica)replica).CommandFault is not null;

    private async Task<ProposalStatus> AddAsync(Running running, bool submits) =>
        (await AddAsync(running, ++_lastNumber, submits)).Status;

    private async Task<ProposalOutcome<int>> AddAsync(Running running, long number, bool submits)
    {
        var command = Tally.Command(number, _builds.WritesNew(running.Build));
        var isHeldUp = IsHeldUp(running.Replica);
        var outcome = await (submits
            ? running.Replica.SubmitAsync(command, _configuration.ElectionTimeout * TimeoutsOfSubmission)
            : running.Replica.ProposeAsync(command));
        if (outcome.Status is not (ProposalStatus.Applied or ProposalStatus.Unknown))
            _refused.Add(number);
        if (outcome.Status == ProposalStatus.Applied && _committed[outcome.Result - 1] != number)
            _world.Fail(Property, $"command {number} gets the result of command {_committed[outcome.Result - 1]}");
        if (submits && outcome.Status == ProposalStatus.Applied && running.Replica.Raft.Role != Role.Leader)
            _cluster.Situations.Reach(Situation.CommandForwarded);
        if (submits && isHeldUp && outcome.Status == ProposalStatus.NotApplied)
            _cluster.Situations.Reach(Situation.HeldUpServerRefuses);
        return outcome;
    }

    private SlowMachine<int> CreateSlow(int host, TallyBuilds.Build build, NodePlatform platform)
    {
        var choose = _world.Decisions.Stream(Lanes.Cluster.MachineDelays);
        _slow[host] = new(_slow.GetValueOrDefault(host), () => new Tally(_committed, build), platform, DrawDelay)
        {
            BatchGrows = () => _cluster.Situations.Reach(Situation.CommandsBatched),
        };
        return _slow[host];

        // The checks of a cluster at rest allow for no long call.
        TimeSpan DrawDelay() => _world.Now < _configuration.Faults.Duration
            ? SlowMachine<int>.DrawDelay(choose, callsPerLongOne: 30, longest: 10 * _configuration.ElectionTimeout)
            : TimeSpan.Zero;
    }

    private async Task<ReadOnlyMemory<byte>> AnswerAsync(Running running, ReadOnlyMemory<byte> request)
    {
        var (replica, _, state) = running;
        var number = BitConverter.ToInt64(request.Span[1..]);
        // The network may repeat a request.
        if (!_received.Add(number))
            return Reply(NoAnswer, 0);
        if (request.Span[0] is Propose or Submit)
        {
            var outcome = await AddAsync(running, number, submits: request.Span[0] == Submit);
            return Reply((byte)outcome.Status, outcome.Result);
        }

        var (read, count) = request.Span[0] == Query
            ? await replica.QueryAsync(default)
            : (await replica.ReadStaleAsync(), state().Query(default));
        return Reply(read.Status == ReadStatus.Ready ? (byte)ProposalStatus.Applied : NoAnswer, count);

        static byte[] Reply(byte status, int count) => [status, .. BitConverter.GetBytes(count)];
    }

    /// <summary>One start of the tally on a node.</summary>
    private sealed record Running(Replica<int> Replica, TallyBuilds.Build Build, Func<Tally> State);
}
