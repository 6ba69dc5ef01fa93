using System.Numerics;

namespace RaftKv.KeyValue;

/// <summary>
/// Entries in a skip list (Pugh 1990) with fan-out 4. The heights of towers come from a generator with a fixed seed, so
/// equal histories build equal lists in every process.
/// </summary>
internal sealed class SkipListStore(WorkMeter work) : IKvStore
{
    /// <summary>A node with its two arrays. The heights do not depend on the keys, so their mean is exact.</summary>
    public const int NodeBytes = 107;

    private const int MaxHeight = 16;

    private readonly Node _head = new(null, MaxHeight);
    private readonly Node[] _path = new Node[MaxHeight];

    // The number of entries up to each node of the path.
    private readonly int[] _places = new int[MaxHeight];
    private int _height = 1;
    private ulong _random = 0x9E3779B97F4A7C15;

    /// <inheritdoc/>
    public int Count { get; private set; }

    /// <inheritdoc/>
    public long ResidentBytes => (long)NodeBytes * Count;

    /// <inheritdoc/>
    public KvEntry? Find(KvKey key)
    {
        var candidate = Descend(key, remember: false);
        return candidate?.Entry?.Key == key ? candidate.Entry : null;
    }

    /// <inheritdoc/>
    public void Add(KvEntry entry)
    {
        if (Descend(entry.Key, remember: true)?.Entry?.Key == entry.Key)
            throw new ArgumentException("The key is in the store already.", nameof(entry));
        var node = new Node(entry, NextHeight());
        for (; _height < node.Next.Length; _height++)
            (_path[_height], _places[_height]) = (_head, 0);
        for (var level = 0; level < _height; level++)
        {
            var before = _path[level];
            if (level >= node.Next.Length)
            {
                before.Widths[level]++;
                continue;
            }

            var width = _places[0] - _places[level] + 1;
            (node.Next[level], node.Widths[level]) = (before.Next[level], before.Widths[level] + 1 - width);
            (before.Next[level], before.Widths[level]) = (node, width);
        }

        Count++;
    }

    /// <inheritdoc/>
    public KvEntry? Remove(KvKey key)
    {
        if (Descend(key, remember: true) is not { } node || node.Entry!.Key != key)
            return null;
        for (var level = 0; level < _height; level++)
        {
            _path[level].Widths[level] += level < node.Next.Length ? node.Widths[level] - 1 : -1;
            if (level < node.Next.Length)
                _path[level].Next[level] = node.Next[level];
        }

        Count--;
        return node.Entry;
    }

    /// <inheritdoc/>
    public int CountBefore(KvKey key)
    {
        Descend(key, remember: true);
        return _places[0];
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A removed node keeps its links, so an enumeration that stands on it finds its way back to the list.
    /// </remarks>
    public IEnumerable<KvEntry> InKeyOrder(KvKey? from = null)
    {
        for (var node = Descend(from ?? KvKey.Empty, remember: false); node is not null; node = node.Next[0])
        {
            work.Visit();
            yield return node.Entry!;
        }
    }

    /// <summary>Finds the first node at or after a key. If requested, stores the path to it.</summary>
    private Node? Descend(KvKey key, bool remember)
    {
        work.Visit();
        var (node, place) = (_head, 0);
        for (var level = _height - 1; level >= 0; level--)
        {
            for (; node.Next[level] is { } next && next.Entry!.Key < key; node = next)
            {
                work.Visit();
                place += node.Widths[level];
            }

            if (remember)
                (_path[level], _places[level]) = (node, place);
        }

        return node.Next[0];
    }

    private int NextHeight()
    {
        _random ^= _random << 13;
        _random ^= _random >> 7;
        _random ^= _random << 17;
        return 1 + (BitOperations.TrailingZeroCount(_random | 1UL << 2 * (MaxHeight - 1)) / 2);
    }

    private sealed class Node(KvEntry? entry, int height)
    {
        public readonly KvEntry? Entry = entry;
        public readonly Node?[] Next = new Node?[height];

        // How many entries further each next node is.
        public readonly int[] Widths = new int[height];
    }
}
