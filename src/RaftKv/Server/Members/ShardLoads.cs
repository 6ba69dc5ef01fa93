namespace RaftKv.Server;

/// <summary>
/// The limits of all nodes and the sizes of all shards, as one node knows them. A node's load is the sum of
/// the shards that it has or will get, so the load of an absent node is known, too.
/// </summary>
internal sealed class ShardLoads
{
    private readonly List<ShardAccount> _shards = [];
    private readonly SortedDictionary<int, NodeLoad> _nodes = [];

    /// <summary>Raised when the other nodes should soon hear how much the shards of this one have grown.</summary>
    public event Action? AnnouncementDue;

    /// <summary>The shards, in order.</summary>
    public IReadOnlyList<ShardAccount> Shards => _shards;

    /// <summary>The nodes, in order of their ids.</summary>
    public IReadOnlyCollection<NodeLoad> Nodes => _nodes.Values;

    public ShardAccount Shard(int number)
    {
        while (_shards.Count < number)
            _shards.Add(new ShardAccount(this, _shards.Count + 1));
        return _shards[number - 1];
    }

    public NodeLoad Node(int id)
    {
        if (!_nodes.TryGetValue(id, out var node))
            _nodes.Add(id, node = new NodeLoad(id));
        return node;
    }

    /// <summary>Takes a map, and forgets the nodes that have left it and have no shard.</summary>
    /// <param name="nodes">The ids of its nodes.</param>
    /// <param name="places">The ids of the nodes of each shard.</param>
    public void Assign(IEnumerable<int> nodes, IReadOnlyList<IReadOnlyList<int>> places)
    {
        foreach (var (index, place) in places.Index())
            Shard(index + 1).Assign(place);
        var used = _shards.SelectMany(shard => shard.Holders).Select(holder => holder.Id).Union(nodes);
        foreach (var former in _nodes.Keys.Except(used).ToArray())
            _nodes.Remove(former);
    }

    public void RequestAnnouncement() => AnnouncementDue?.Invoke();
}

/// <summary>One node in <see cref="ShardLoads"/>.</summary>
internal sealed class NodeLoad(int id)
{
    /// <summary>Whether this process or the sender of the limits has heard them from the node itself.</summary>
    private bool _hasWitness;

    public int Id => id;

    /// <summary>Its limits; <see langword="null"/>: they are unknown, and restrict nothing.</summary>
    public NodeCapacity? Room { get; private set; }

    /// <summary>Whether the node itself has reported its limits to this process.</summary>
    public bool IsFirstHand { get; private set; }

    /// <summary>The sum of its shards.</summary>
    public StoreSize Size { get; set; }

    /// <summary>The growth of those shards that this node's leaders have not announced yet.</summary>
    public StoreSize Unannounced { get; set; }

    /// <summary>Takes the limits that the node itself has reported.</summary>
    public void TakeOwnLimits(NodeCapacity room)
    {
        Room = room;
        IsFirstHand = _hasWitness = true;
    }

    /// <summary>Takes limits from another node or the controller, unless the known ones are more reliable.</summary>
    /// <param name="room">The limits.</param>
    /// <param name="isFirstHand">Whether the sender has them from the node itself. Others may be outdated.</param>
    public void TakeRelayedLimits(NodeCapacity room, bool isFirstHand)
    {
        // Two peers may have heard different limits. The first one counts, so that the figure does not alternate.
        if (Room is not null && (_hasWitness || !isFirstHand))
            return;
        Room = room;
        _hasWitness = isFirstHand;
    }
}
