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
    private const string Property = "a proposal's outcome is true";
    private const byte Propose = 0, Query = 1, QueryStale = 2, NoAnswer = 255;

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
    private long _lastNumber;

    public TallyService(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    {
        var nodes = configuration.Nodes;
        _configuration = configuration;
        (_world, _cluster, _nodes, _checks, _hasData) = (world, cluster, nodes, new(nodes), new bool[nodes]);
        cluster.ServerStarted += Serve;
    }

    /// <summary>Says which command has run although it was refused; null if none has.</summary>
    public (string Property, string Details)? Violation => _committed.Find(_refused.Contains) is > 0 and var number
        ? (Property, $"command {number} was applied, although its caller was told that it never would be")
        : null;

    /// <summary>Asks the nodes in turn, until one has an answer.</summary>
    public async Task AskAsync(Job job)
    {
        var (kind, first) = (job.Draw.Any(Propose, Propose, Query, QueryStale), job.Draw.Any(0, 1, 2));
        job.Announce($"{(kind == Propose ? "add to" : "read")} the tally{(kind == QueryStale ? ", stale" : "")}");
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
                if (status is ProposalStatus.NotLeader or ProposalStatus.Busy or ProposalStatus.NotApplied)
                    _refused.Add(number);
                if (status != ProposalStatus.Applied)
                    continue;
                job.Outcome = $": {count}";
                job.Require(
                    count <= _committed.Count
                        && (kind == Propose ? _committed[count - 1] == number : kind == QueryStale || count >= floor),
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

        async Task AskAsync(NodePlatform platform)
        {
            var options = new RpcOptions { ConnectTimeout = patience };
            using var client = new ServiceClient(platform, SimCluster.ClusterId, _cluster.Hosts[server].Name, options);
            await client.CallAsync(_service, _group, query, patience);
        }
    }

    private async void Serve(int host, KvServer server, KvServerOptions options, NodePlatform platform)
    {
        if (host >= _nodes)
            return;
        var members = _cluster.Addresses.Take(_nodes).Select((at, i) => new Member(new(i + 1), at, MemberRole.Voter));
        var start = _hasData[host] ? FirstStart.Refused : FirstStart.Founds(new Configuration(members));
        var tally = new Tally(_committed);
        var slow = _configuration.Operations!.HasSlowTally ? CreateSlow(host, platform) : null;
        var checks = new ReplicaChecks(_checks, _world.Scheduler, () => State().StateHash) { Group = _group };
        try
        {
            // A tally gets few commands, so it needs frequent snapshots to have any.
            var own = options.Replica with
            {
                FirstStart = start,
                SnapshotEveryEntries = 3,
                SnapshotLogPercent = 0,
                TrailingEntries = 0,
            };
            var replica = slow is null
                ? await server.Node.StartGroupAsync(_group, own, tally, checks)
                : await server.Node.StartGroupAsync(
                    _group, own with { MaxLogBytes = SlowLogBytes }, new AsyncMachine<int>(slow, platform), checks);
            if (platform.Loop.IsStopped)
                return;
            _hasData[host] = true;
            replica.Failed += failure => _cluster.Hosts[host].FaultHandler!(failure);
            checks.Started(replica.Raft);
            server.Node.Serve(_service, (_, request) => AnswerAsync(replica, State, request));
            if (slow is not null)
                replica.Background.Run(stopping => KeepBusyAsync(replica, platform.Time, stopping));
        }
        catch (ObjectDisposedException)
        {
            // The node was shut down in order. Its host will start it again.
        }

        IStateMachine<int> State() => slow?.State ?? tally;
    }

    /// <summary>The clients send too few commands for a follower to fall behind during one call.</summary>
    private async Task KeepBusyAsync(Replica<int> replica, TimeProvider time, CancellationToken stopping)
    {
        while (_world.Now < _configuration.Faults.Duration)
        {
            await Task.Delay(_configuration.ElectionTimeout * 2 / 3, time, stopping);
            if (replica.Raft.Role == Role.Leader)
                replica.Background.Run(_ => AddAsync(++_lastNumber));
        }

        async Task AddAsync(long number)
        {
            var outcome = await replica.ProposeAsync(BitConverter.GetBytes(number));
            if (outcome.Status is ProposalStatus.NotLeader or ProposalStatus.Busy or ProposalStatus.NotApplied)
                _refused.Add(number);
        }
    }

    private SlowMachine<int> CreateSlow(int host, NodePlatform platform)
    {
        var choose = _world.Decisions.Stream(Lanes.Cluster.MachineDelays);
        return _slow[host] = new(_slow.GetValueOrDefault(host), () => new Tally(_committed), platform, DrawDelay);

        // The checks of a cluster at rest allow for no long call.
        TimeSpan DrawDelay() => _world.Now < _configuration.Faults.Duration
            ? SlowMachine<int>.DrawDelay(choose, callsPerLongOne: 30, longest: 10 * _configuration.ElectionTimeout)
            : TimeSpan.Zero;
    }

    private async Task<ReadOnlyMemory<byte>> AnswerAsync(
        Replica<int> replica, Func<IStateMachine<int>> state, ReadOnlyMemory<byte> request)
    {
        // The network may repeat a request.
        if (!_received.Add(BitConverter.ToInt64(request.Span[1..])))
            return Reply(NoAnswer, 0);
        if (request.Span[0] == Propose)
        {
            var outcome = await replica.ProposeAsync(request[1..]);
            return Reply((byte)outcome.Status, outcome.Result);
        }

        var (read, count) = request.Span[0] == Query
            ? await replica.QueryAsync(default)
            : (await replica.ReadStaleAsync(), state().Query(default));
        return Reply(read.Status == ReadStatus.Ready ? (byte)ProposalStatus.Applied : NoAnswer, count);

        static byte[] Reply(byte status, int count) => [status, .. BitConverter.GetBytes(count)];
    }

    /// <param name="committed">Gets each command from the first replica that applies it.</param>
    private sealed class Tally(List<long> committed) : IStateMachine<int>
    {
        private int _count;
        private ulong _hash = 1;

        public ulong StateHash => _hash;

        public int Apply(LogIndex index, ReadOnlyMemory<byte> command)
        {
            var number = BitConverter.ToInt64(command.Span);
            if (_count == committed.Count)
                committed.Add(number);
            _hash = (_hash * 31) + (ulong)number;
            return ++_count;
        }

        public int Query(ReadOnlyMemory<byte> query) => _count;

        public ISnapshotCut Cut() =>
            SmallState.Cut((byte[])[.. BitConverter.GetBytes(_count), .. BitConverter.GetBytes(_hash)]);

        public ISnapshotRestore BeginRestore() => SmallState.Restore(state =>
            (_count, _hash) = (BitConverter.ToInt32(state.Span), BitConverter.ToUInt64(state.Span[sizeof(int)..])));
    }
}
