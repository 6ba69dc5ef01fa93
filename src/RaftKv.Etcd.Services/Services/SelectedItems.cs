using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>
/// A list of items that grows and sorts itself in short steps (heapsort). The runtime's list and priority queue have
/// one array, which would hold up the loop each time that it doubles.
/// </summary>
/// <param name="order">The order; <see langword="null"/>: that in which the items are added.</param>
internal sealed class SelectedItems(Comparison<KvItem>? order)
{
    private const int ChunkItems = 1_024;

    private readonly List<List<KvItem>> _chunks = [];

    public int Count { get; private set; }

    /// <summary>So many items at the front form a binary heap, whose root is the last of them in the order.</summary>
    public int Unsorted { get; private set; }

    public KvItem this[int index]
    {
        get => _chunks[index / ChunkItems][index % ChunkItems];
        private set => _chunks[index / ChunkItems][index % ChunkItems] = value;
    }

    /// <summary>Adds an item, before any is sorted.</summary>
    public void Add(in KvItem item)
    {
        if (Count % ChunkItems == 0)
            _chunks.Add(new List<KvItem>(Count == 0 ? 0 : ChunkItems));
        _chunks[^1].Add(item);
        Count++;
        if (order is not null)
            SiftUp(item, Unsorted++);
    }

    /// <summary>Adds an item, and removes the last one in the order, which may be the same.</summary>
    /// <returns>The removed item.</returns>
    public KvItem Exchange(in KvItem item) => order!(item, this[0]) > 0 ? item : ReplaceRoot(item);

    /// <summary>Moves one item to its final place.</summary>
    public void SortNext()
    {
        Unsorted--;
        this[Unsorted] = ReplaceRoot(this[Unsorted]);
    }

    /// <summary>Moves the gap down to a leaf first. Most items belong there, so that halves the comparisons.</summary>
    private KvItem ReplaceRoot(in KvItem item)
    {
        var root = this[0];
        var gap = 0;
        for (var child = 1; child < Unsorted; child = (2 * gap) + 1)
        {
            if (child + 1 < Unsorted && order!(this[child + 1], this[child]) > 0)
                child++;
            this[gap] = this[child];
            gap = child;
        }

        SiftUp(item, gap);
        return root;
    }

    private void SiftUp(in KvItem item, int gap)
    {
        while (gap > 0)
        {
            var parent = (gap - 1) / 2;
            if (order!(item, this[parent]) <= 0)
                break;
            this[gap] = this[parent];
            gap = parent;
        }

        this[gap] = item;
    }
}
