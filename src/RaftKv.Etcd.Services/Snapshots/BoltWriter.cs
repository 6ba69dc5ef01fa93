using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace RaftKv.Etcd.Snapshots;

/// <summary>
/// Writes the trees of a bbolt file from sorted keys, from the leaves up. Each level keeps one node in memory. The two
/// meta pages come before all others, but are known last, so a stream needs a first run that only counts.
/// </summary>
/// <param name="pageBytes">The size of a page.</param>
/// <param name="write">Takes the pages from page 2 on; <see langword="null"/>: only count them.</param>
internal sealed class BoltWriter(int pageBytes, Action<byte[]>? write)
{
    /// <summary>bbolt stops with an assertion when it changes a tree in which a branch has only one child.</summary>
    private const int FewestElements = 2;

    private readonly List<BoltElement> _buckets = [];

    // The elements of the open tree that are not written yet. The leaves are level 0.
    private readonly List<(List<BoltElement> Elements, long Bytes)> _levels = [];
    private ulong _pages = 2;

    /// <summary>Takes the nodes with a <see cref="BoltElement.ReadMessage"/>, as parts that are not made yet.</summary>
    public Action<IEnumerable<byte[]>>? WriteInParts { get; init; }

    /// <summary>Adds a key to the open bucket. Keys must ascend.</summary>
    public void Add(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => Add(0, new BoltElement(key, value));

    /// <summary>Like the other overload. A run that only counts needs only the length of the value.</summary>
    public void Add(BoltElement row) => Add(0, row);

    /// <summary>Makes a bucket of the keys since the last one. Names must ascend.</summary>
    public void EndBucket(ReadOnlyMemory<byte> name)
    {
        var bucket = new byte[BoltNode.BucketBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bucket, EndTree());
        _buckets.Add(new BoltElement(name, bucket) { IsBucket = true });
    }

    /// <summary>Writes the tree of the buckets, and returns the content of the first meta page.</summary>
    public BoltMeta End()
    {
        _buckets.ForEach(bucket => Add(0, bucket));
        var root = EndTree();
        return new BoltMeta(pageBytes, root, _pages, Transaction: 0);
    }

    private void Add(int level, BoltElement element)
    {
        if (level == _levels.Count)
            _levels.Add(([], 0));
        var (elements, bytes) = _levels[level];
        elements.Add(element);
        _levels[level] = (elements, bytes += element.Bytes);
        // The last elements stay behind, so that the last node of the level has enough.
        if (elements.Count < 2 * FewestElements)
            return;
        var used = BoltNode.HeaderBytes + bytes - elements[^1].Bytes - elements[^2].Bytes;
        var room = (long)PagesFor(used) * pageBytes;
        // A node that would waste much of its last page takes another one. The file counts against etcd's quota.
        if (used + elements[^2].Bytes > room && used >= room - (room / 8))
            Add(level + 1, WriteNode(level, elements.Count - FewestElements));
    }

    /// <returns>The page of the root.</returns>
    private ulong EndTree()
    {
        if (_levels.Count == 0)
            _levels.Add(([], 0));
        for (var level = 0; ; level++)
        {
            var node = WriteNode(level, _levels[level].Elements.Count);
            if (level + 1 == _levels.Count)
            {
                _levels.Clear();
                return node.Child!.Value;
            }

            Add(level + 1, node);
        }
    }

    /// <returns>The element for the node in its parent.</returns>
    private BoltElement WriteNode(int level, int count)
    {
        var (elements, bytes) = _levels[level];
        long rest = 0;
        for (var i = count; i < elements.Count; i++)
            rest += elements[i].Bytes;
        var pages = PagesFor(BoltNode.HeaderBytes + bytes - rest);
        if (WriteInParts is not null && elements.FindIndex(0, count, element => element.ReadMessage is not null) >= 0)
        {
            WriteInParts(BoltNode.EncodeInParts(_pages, pages, pageBytes, [.. elements.Take(count)]));
        }
        else if (write is not null)
        {
            var node = new byte[checked(pages * pageBytes)];
            BoltNode.Write(node, _pages, pages, CollectionsMarshal.AsSpan(elements)[..count]);
            write(node);
        }

        var inParent = new BoltElement(elements.FirstOrDefault().Key, default) { Child = _pages };
        elements.RemoveRange(0, count);
        (_levels[level], _pages) = ((elements, rest), _pages + (ulong)pages);
        return inParent;
    }

    private int PagesFor(long bytes) => (int)((bytes + pageBytes - 1) / pageBytes);
}
