using System.Buffers;
using RaftKv.Etcd.Calls;

namespace RaftKv.Etcd.Connections;

/// <summary>A buffer of a <see cref="BlockPool"/>. Unlike an array's, its memory leads back to its owner.</summary>
internal sealed class Block : MemoryManager<byte>
{
    /// <summary>The size of Kestrel's own blocks.</summary>
    public const int Bytes = 4096;

    private readonly BlockPool _pool;
    private readonly byte[] _bytes = GC.AllocateUninitializedArray<byte>(Bytes);

    public Block(BlockPool pool) => _pool = pool;

    /// <summary>The call whose response ends in this block, as an element of its connection's list.</summary>
    public LinkedListNode<HttpCall?> Call { get; } = new(null);

    /// <summary>The connection to tell when the block returns; <see langword="null"/>: none.</summary>
    public PortConnection? Connection { get; set; }

    public override Memory<byte> Memory => CreateMemory(Bytes);

    public override Span<byte> GetSpan() => _bytes;

    public override MemoryHandle Pin(int elementIndex = 0) => _bytes.AsMemory(elementIndex).Pin();

    /// <summary>The handle from <see cref="Pin"/> unpins the array itself.</summary>
    public override void Unpin()
    {
    }

    protected override bool TryGetArray(out ArraySegment<byte> segment)
    {
        segment = _bytes;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
        Connection?.OnSent(Call);
        Connection = null;
        _pool.Return(this);
    }
}
