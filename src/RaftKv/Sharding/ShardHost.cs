using System.ComponentModel;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sharding;

/// <summary>
/// Runs the shards of a store on one node, as the map wants. The map is a value in a small store of its own, the
/// controller. Its members read it from their own replica, and other nodes ask them. So do members without a leader.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ShardHost : IDisposable
{
    private readonly KvServer _controller;
    private readonly ShardHostOptions _options;
    private readonly EndpointTrust _trust;
    private readonly Clerk _clerk;
    private readonly NodeCalls _calls;
    private readonly ControllerNews _news;
    private readonly LoadExchange _exchange;
    private readonly StoredLimits _limits;
    private readonly BackgroundJob _askingForMap;
    private readonly TimeSpan _interval;
    private readonly List<ShardReplica> _replicas = [];
    private ReadOnlyMemory<byte> _bytes;
    private int _shards;
    private bool _isStopped;
    private Exception? _fault;
    private Action<Exception>? _failed;

    private ShardHost(KvServer controller, ShardHostOptions options)
    {
        (_controller, _options, _interval) = (controller, options, options.Replica.Raft.ElectionTimeout);
        _shards = options.Shards;
        Background = new BackgroundWork(Node.Loop, Fail);
        var node = controller.Node.Options;
        string[] endpoints = [.. options.Others.Append(node.Address).Distinct()];
        _trust = new EndpointTrust(endpoints);
        _clerk = new Clerk(Node.Platform, new ClerkOptions
        {
            ClusterId = node.ClusterId,
            // Otherwise the members of another cluster could tell this node that it has lost its shards.
            Founding = () => Node.Founding,
            Incarnation = () => Node.Incarnation,
            Group = controller.Group,
            Endpoints = endpoints,
            IsInMember = true,
            Trust = _trust,
            AttemptTimeout = _interval,
            OperationTimeout = 4 * _interval,
            AdvancingTimeout = 100 * _interval,
            Rpc = node.Rpc,
        });
        _calls = _clerk.CallNodes();
        Calls = new ShardCalls(this, _clerk, _calls);
        _askingForMap = new BackgroundJob(Background);
        _exchange = new LoadExchange(
            this, _calls, new Route(ServiceId.ShardLoads, controller.Group), controller.Replica.Members.Loads);
        _limits = new StoredLimits(controller.Replica.Raft, controller.StateMachine, Loads, Calls, Background);
        var newsRoute = new Route(ServiceId.ControllerMembers, controller.Group);
        _news = new ControllerNews(controller.Replica.Raft, newsRoute, _calls, Node.Time, () => Node.Founding);
        Node.Rpc.Register(newsRoute, _news);
        controller.Settings.BecomeController(WhyForbidden);
        Node.Rpc.Register(new Route(ServiceId.KeyValue, controller.Group), new MapService(this));
        controller.ServeAs(ShardMap.ControllerOf(controller.Group));
        // A node that has joined is no member of the controller, and a shard on its way here does not count yet.
        Node.Health.Needs = raft =>
            raft.Configuration.IsVoter(raft.Id) && (raft != controller.Replica.Raft || IsInController);
        Node.Health.Add("shards", Fault);
    }

    /// <summary>Raised when a shard has failed. Then the node must stop.</summary>
    /// <remarks>A shard may fail while the later ones start, so a handler also learns of an earlier failure.</remarks>
    public event Action<Exception>? Failed
    {
        add
        {
            _failed += value;
            if (_fault is not null)
                value?.Invoke(_fault);
        }

        remove => _failed -= value;
    }

    /// <summary>The newest map that this node knows; <see langword="null"/>: none yet.</summary>
    public ShardMap? Map { get; private set; }

    /// <summary>The shards that run here, in order of their groups.</summary>
    public IEnumerable<KvServer> Shards => _replicas.Select(replica => replica.Server).OfType<KvServer>();

    internal RaftNode Node => _controller.Node;

    internal ShardHostOptions Options => _options;

    internal ShardCalls Calls { get; }

    /// <summary>The limits of all nodes and the sizes of all shards, as far as this node knows them.</summary>
    internal ShardLoads Loads => _exchange.Loads;

    internal bool IsStopped => _isStopped;

    /// <summary>Runs the steps of the shards towards the map. A failure raises <see cref="Failed"/>.</summary>
    internal BackgroundWork Background { get; }

    /// <summary>The settings of each shard's replica. Any shard may come here, so all share the log's memory.</summary>
    internal ReplicaOptions ReplicaOptions => LogShare.Fit(_options.Replica, Node.Memory, _shards);

    /// <summary>
    /// The memory for keys once the accepted shards have arrived; <see langword="null"/> while that is unknown.
    /// </summary>
    internal long? PromisedBytes => _replicas.Exists(replica => replica.MissingBytes is null)
        ? null
        : Node.Memory.BytesOf(MemoryUse.Keys) + _replicas.Sum(replica => replica.MissingBytes);

    /// <summary>Whether a shard has moved away, and will soon free its memory.</summary>
    internal bool HasFormerShard => Shards.Any(server => server.Replica.Raft.IsRemoved);

    /// <summary>A restored map must not lead clients to the shards before the cluster has an incarnation.</summary>
    private bool HasControllerBegun => _controller.Replica.Applied > ClusterIncarnation.UsualOrigin;

    /// <summary>A controller that has never had a leader has no map, and no incarnation by which to know one.</summary>
    private bool IsControllerWithoutLeader => _controller.Replica.Raft is var raft && raft.Leader == NodeId.None
        && raft.LastIndex > ClusterIncarnation.UsualOrigin;

    /// <summary>A member that has missed its removal is still in its own configuration.</summary>
    private bool IsInController => _controller.Replica.Raft is var raft && raft.Configuration.Find(raft.Id) is not null
        && _controller.Removal is not { IsRemoved: true } && !_news.ShowsRemoval;

    /// <summary>Starts the shards that this node has, and follows the map from then on.</summary>
    /// <param name="controller">The store with the map. From now on, it serves the map only.</param>
    /// <param name="options">The settings.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    /// <exception cref="IOException">See <see cref="RaftNode.StartGroupAsync"/>.</exception>
    public static async Task<ShardHost> StartAsync(KvServer controller, ShardHostOptions options)
    {
        options.Validate();
        if (!controller.Node.Options.NodesReturn)
            throw new ArgumentException($"A node with shards needs {nameof(RaftNodeOptions.NodesReturn)}.");
        var host = new ShardHost(controller, options);
        if (options.Replica.FirstStart.Configuration is not null)
        {
            for (var shard = 1; shard <= options.Shards; shard++)
                await host.ReplicaOf(shard).StartAsync(options.Replica.Raft.Id, options.Replica.FirstStart);
        }

        foreach (var (group, replica) in await host.Node.FindStoppedAsync())
        {
            if (group.Value - controller.Group.Value is > 0 and var shard)
                await host.ReplicaOf(shard).StartAsync(replica, FirstStart.Refused);
        }

        host.FollowMap();
        return host;
    }

    /// <summary>Stops all shards in order, like <see cref="KvServer.StopAsync"/>.</summary>
    public async Task StopAsync()
    {
        _isStopped = true;
        Task[] stops = [.. Shards.Select(server => server.StopAsync())];
        foreach (var stop in stops)
            await stop;
        Dispose();
    }

    /// <summary>Stops at once.</summary>
    public void Dispose()
    {
        _isStopped = true;
        foreach (var server in Shards)
            server.Dispose();
        _calls.Dispose();
        _ = _clerk.DisposeAsync().AsTask();
    }

    /// <summary>Describes the shards of this node for its metrics.</summary>
    internal ShardSample Sample() => new(_shards, Shards);

    /// <summary>The group of a shard.</summary>
    internal GroupId GroupOf(int shard) => ShardMap.GroupOf(_controller.Group, shard);

    internal void Fail(Exception fault)
    {
        if (_isStopped || LostFileException.IsCauseOf(fault))
            return;
        _fault ??= fault;
        _failed?.Invoke(fault);
    }

    /// <summary>Why this node cannot serve its shards; <see langword="null"/> if it can.</summary>
    private string? Fault()
    {
        const string NoMap = "no other node has sent the map of the shards; check the addresses in Members";
        var (id, controller) = (Node.Options.Id, _controller.Replica.Raft);
        // Only members of the controller get its messages, and so a term.
        if (_replicas.Exists(replica => replica.HasLostData) || (controller.IsBlank && controller.Term > Term.Zero))
            return $"{id.Name} {ReplicaNotices.LostData}, with `client shards replace`";
        if (_replicas.FindIndex(replica => replica.MayOweVote) is >= 0 and var index)
        {
            // Only the map tells a lost shard from one that belongs on other nodes.
            return Map is null
                ? NoMap
                : $"{id.Name} lacks the data of shard {index + 1}, and waits for the leader of that shard";
        }

        if (IsInController && (Map is not null || Shards.Any()))
            return null;
        if (Map is null)
            return NoMap;
        return Map.Nodes.Any(node => node.Id == id.Value)
            ? null
            : $"{id.Name} is not part of the store; add it with `client shards join`";
    }

    private ShardReplica ReplicaOf(int shard)
    {
        while (_replicas.Count < shard)
            _replicas.Add(new ShardReplica(this, _replicas.Count + 1));
        return _replicas[shard - 1];
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void FollowMap()
    {
        // The map may take longer than the first election of a shard.
        _exchange.BeginRound(map: null);
        while (!_isStopped)
        {
            // Without a leader, a restarted member of the controller does not know how much of its log is committed.
            if (IsInController && IsControllerWithoutLeader)
                _askingForMap.Start(_ => AskForMapAsync());
            try
            {
                await ReadMapAsync();
                await CorrectLayoutAsync();
            }
            catch (ClerkException)
            {
                // The controller has no leader now.
            }
            catch (ObjectDisposedException) when (_isStopped)
            {
                return;
            }

            for (var shard = 1; shard <= Map?.Shards.Count && !_isStopped; shard++)
                ReplicaOf(shard).Follow(Map);
            if (_isStopped)
                return;
            _limits.Read();
            _exchange.BeginRound(Map);
            SharedLimits.Divide(_options.KeyValue.MaxHistoryBytes, Loads, Shards);
            if (Map is not null)
            {
                _calls.KeepOnly(Map.Addresses.Union(_exchange.Addresses));
                _limits.Write();
                _news.Send(Map);
            }

            if (Map is { Nodes.Count: 1 })
                Node.Incarnations.OfFirstGroup?.ProposeIfAlone();
            await Task.Delay(_interval, Node.Time);
        }
    }

    /// <summary>The nodes in the options may all have left, so the members of all known groups count, too.</summary>
    private IEnumerable<string> KnownAddresses()
    {
        var groups = Shards.Append(_controller).Select(server => server.Replica.Raft.Configuration);
        var members = groups.Append(_news.Members).SelectMany(group => group.Members);
        return _options.Others.Append(Node.Options.Address).Union(members.Select(member => member.Address));
    }

    private async Task ReadMapAsync()
    {
        var raft = _controller.Replica.Raft;
        _clerk.TryServers([.. KnownAddresses()]);
        if (!IsInController)
            Learn(await _clerk.GetShardMapAsync());
        else if (_controller.StateMachine.Read(ShardMap.Key) is not { } bytes)
            await CreateMapAsync(raft);
        else if (HasControllerBegun && !bytes.Span.SequenceEqual(_bytes.Span))
            Learn(ShardMap.Decode(bytes));
    }

    private async Task AskForMapAsync()
    {
        try
        {
            _clerk.TryServers([.. KnownAddresses()]);
            Learn(await _clerk.GetShardMapAsync());
        }
        catch (ClerkException)
        {
            // No running node has a map.
        }
    }

    /// <summary>Stores the map's number of shards if the node has joined with another one.</summary>
    private async Task CorrectLayoutAsync()
    {
        if (Map is null || Map.Shards.Count == _shards || _controller.Group != GroupId.First)
            return;
        _shards = Map.Shards.Count;
        try
        {
            await LayoutFile.WriteAsync(Node.Disk, _shards);
        }
        catch (Exception fault) when (fault is IOException or ObjectDisposedException)
        {
            Fail(fault);
        }
    }

    /// <summary>Allows only limits, and a map with the same number of shards, on which all keys depend.</summary>
    private string? WhyForbidden(KvRequest request) => request.Operation switch
    {
        KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession or KvOperation.Compact => null,
        KvOperation.Put or KvOperation.CompareAndSwap when request.Key == ShardMap.Key && request.Lease == 0
            && ShardMap.Decode(request.Value)?.Shards.Count == _shards => null,
        KvOperation.CompareAndSwap when request.Key == StoredLimits.Key && request.Lease == 0
            && LoadReport.Decode(request.Value.Span) is not null => null,
        _ when request.IsReadOnly => null,
        _ => $"this group has nothing but the map of the {_shards} shards; change it with `client shards`",
    };

    private void Learn(ShardMap? map)
    {
        if (map is null || map.Version <= Map?.Version)
            return;
        // From now on, the health check must ask each shard whether it misses this node.
        ReplicaOf(map.Shards.Count);
        Map = map;
        _bytes = map.Encode();
        // A node without data hands out the map, too. Its clients must learn to which cluster that map belongs.
        Node.Rpc.HeardCluster = (_trust.Trusted.Founding, _trust.Trusted.Incarnation);
    }

    /// <summary>Writes the first map. All founders have all shards.</summary>
    private async Task CreateMapAsync(Raft raft)
    {
        if (raft.Role != Role.Leader || _controller.Replica.State.IsDropped)
            return;
        ShardNode[] nodes =
            [.. raft.Configuration.Members.Select(member => new ShardNode(member.Id.Value, member.Address))];
        int[] ids = [.. nodes.Select(node => node.Id)];
        // A restored controller begins at a later revision, so that clients prefer its maps to the old cluster's.
        var version = Math.Max(1, _controller.StateMachine.Revision);
        var map = new ShardMap(version, nodes, [.. Enumerable.Repeat(ids, _options.Shards)]);
        await Calls.SwapAsync(ShardMap.Key, expected: null, map.Encode());
    }

    /// <summary>Answers every request with the map.</summary>
    private sealed class MapService(ShardHost host) : IRpcService
    {
        public void OnRequest(in Frame request, RpcReply reply) => reply.Send(host.Map is null
            ? new KvReply(KvStatus.NotLeader)
            : new KvReply(new KvResult(KvStatus.Rejected, host._bytes)
            {
                Refusal = new KvRefusal(KvReason.Sharded),
            }));
    }
}
