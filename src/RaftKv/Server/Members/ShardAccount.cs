using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>A shard as one of its replicas has measured it.</summary>
/// <param name="Applied">The last entry in that state. The figures of a later state replace those of this one.</param>
/// <param name="Size">Its size.</param>
/// <param name="HistoryBytes">The size of its history.</param>
/// <param name="IndexBytes">The heap that the index of this history takes.</param>
/// <param name="Members">The ids of the nodes of its members.</param>
internal readonly record struct ShardFigures(
    LogIndex Applied, StoreSize Size, long HistoryBytes, long IndexBytes, IReadOnlyList<int> Members);

/// <summary>The node that is the first to stop a shard.</summary>
/// <param name="Id">The node.</param>
/// <param name="Fullness">See <see cref="NodeCapacity.FullnessWith"/>.</param>
/// <param name="IsLimitedByHeap">Whether it reaches the limit of its heap before its quota.</param>
/// <param name="Text">Names the node, that limit and the way out.</param>
internal sealed record FullestNode(int Id, double Fullness, bool IsLimitedByHeap, string Text)
{
    /// <summary>A node's heap also has the controller, so it is full a little before its shards say so.</summary>
    public bool MayRefuse => Fullness >= 0.95;
}

/// <summary>One shard in <see cref="ShardLoads"/>. It keeps the sums of its nodes up to date.</summary>
internal sealed class ShardAccount(ShardLoads loads, int number)
{
    /// <summary>From this fullness on, a shard has no use for another node of the same size.</summary>
    private const double FillsNodeAlone = 0.9;

    private IReadOnlyList<int> _assigned = [];
    private NodeLoad[] _holders = [];

    // The writes in progress, the growth of which other nodes have not heard, and its part that is on its way to them.
    private StoreSize _pending;
    private StoreSize _growth;
    private StoreSize _announcing;

    public int Number => number;

    /// <summary>The newest known figures.</summary>
    public ShardFigures Figures { get; private set; } = new(LogIndex.Zero, default, 0, 0, []);

    /// <summary>The nodes that have the shard, or will get it. During a move, it counts on both.</summary>
    public IReadOnlyList<NodeLoad> Holders => _holders;

    /// <summary>Takes the nodes on which the map wants the shard.</summary>
    public void Assign(IReadOnlyList<int> nodes)
    {
        if (nodes.SequenceEqual(_assigned))
            return;
        Withdraw();
        _assigned = nodes;
        FindHolders();
        Enter();
    }

    /// <summary>Takes the figures of any replica, unless newer ones are known.</summary>
    public void Learn(ShardFigures figures)
    {
        if (figures.Applied < Figures.Applied)
            return;
        Withdraw();
        var hasMoved = !figures.Members.SequenceEqual(Figures.Members);
        Figures = figures;
        if (hasMoved)
            FindHolders();
        Enter();
    }

    /// <summary>Takes the size at the leader, which runs on this node. The other nodes must hear of a growth.</summary>
    public void Measure(LogIndex applied, StoreSize size)
    {
        if (applied < Figures.Applied)
            return;
        Withdraw();
        _growth = _growth.Plus(size.Minus(Figures.Size)).AtLeast(default);
        Figures = Figures with { Applied = applied, Size = size };
        Enter();
    }

    /// <summary>Counts a write from its proposal on.</summary>
    public void Reserve(StoreSize cost) => SetPending(_pending.Plus(cost));

    /// <summary>Ends the reservation of a write that has its outcome.</summary>
    public void Release(StoreSize cost) => SetPending(_pending.Minus(cost));

    /// <summary>Notes that the present size is on its way to the other nodes.</summary>
    public void BeginAnnouncement() => _announcing = _growth;

    /// <summary>Notes that this size has reached all nodes that answer.</summary>
    public void EndAnnouncement()
    {
        Withdraw();
        _growth = _growth.Minus(_announcing).AtLeast(default);
        Enter();
    }

    /// <summary>How much the shard may grow until one of its nodes is full.</summary>
    /// <param name="holdsTwoStates">See <see cref="NodeCapacity.HoldsTwoStates"/>.</param>
    public StoreSize Free(bool holdsTwoStates)
    {
        var free = new StoreSize(long.MaxValue, long.MaxValue);
        foreach (var node in _holders)
            free = free.AtMost(RoomOf(node, holdsTwoStates).FreeWith(node.Size));
        return free;
    }

    /// <summary>
    /// Whether this node has spent its part of what is free on some node of the shard. Any node may lead shards there,
    /// so each gets an equal part until the others have heard of it. They are told from half of that part on.
    /// </summary>
    /// <param name="holdsTwoStates">See <see cref="NodeCapacity.HoldsTwoStates"/>.</param>
    public bool MustWait(bool holdsTwoStates)
    {
        if (!HasSpent(parts: 2 * loads.Nodes.Count, holdsTwoStates))
            return false;
        loads.RequestAnnouncement();
        return HasSpent(parts: loads.Nodes.Count, holdsTwoStates);
    }

    /// <summary>Describes the fullest node of the shard, and the way out.</summary>
    /// <param name="cost">A write that the shard is to take.</param>
    /// <param name="holdsTwoStates">See <see cref="NodeCapacity.HoldsTwoStates"/>.</param>
    /// <returns><see langword="null"/> if no node is known to have a limit.</returns>
    public FullestNode? DescribeFullest(StoreSize cost, bool holdsTwoStates)
    {
        var fullest = _holders.MaxBy(node => RoomOf(node, holdsTwoStates).FullnessWith(node.Size.Plus(cost)));
        if (fullest?.Room is not { HasLimit: true })
            return null;
        var room = RoomOf(fullest, holdsTwoStates);
        var load = fullest.Size.Plus(cost);
        var spread = room.FullnessWith(Figures.Size) >= FillsNodeAlone
            ? $"use tags outside shard {number}, which fills that node alone"
            : "add a node with `shards join`";
        var isLimitedByHeap = room.IsLimitedByHeap(load);
        var enlarge = isLimitedByHeap ? "give that node more memory" : "raise its MaxStoreMegabytes";
        var text = $"{room.Describe(fullest.Id, load)}; delete keys, {spread}, or {enlarge}";
        return new FullestNode(fullest.Id, room.FullnessWith(load), isLimitedByHeap, text);
    }

    private static NodeCapacity RoomOf(NodeLoad node, bool holdsTwoStates) =>
        node.Room.GetValueOrDefault() with { HoldsTwoStates = holdsTwoStates };

    private bool HasSpent(int parts, bool holdsTwoStates)
    {
        foreach (var node in _holders)
        {
            var free = RoomOf(node, holdsTwoStates).FreeWith(node.Size).AtLeast(default);
            if (node.Unannounced.QuotaBytes > free.QuotaBytes / parts
                || node.Unannounced.HeapBytes > free.HeapBytes / parts)
                return true;
        }

        return false;
    }

    private void SetPending(StoreSize pending)
    {
        Withdraw();
        _pending = pending;
        Enter();
    }

    private void FindHolders() => _holders = [.. _assigned.Union(Figures.Members).Order().Select(loads.Node)];

    private void Withdraw()
    {
        foreach (var node in _holders)
        {
            node.Size = node.Size.Minus(Figures.Size);
            node.Unannounced = node.Unannounced.Minus(_growth).Minus(_pending);
        }
    }

    private void Enter()
    {
        foreach (var node in _holders)
        {
            node.Size = node.Size.Plus(Figures.Size);
            node.Unannounced = node.Unannounced.Plus(_growth).Plus(_pending);
        }
    }
}
