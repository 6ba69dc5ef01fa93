using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections.Features;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// The buffers of HTTP/2 streams. Kestrel keeps a stream and its unsent bytes after the call has ended, and has no
/// event for their departure. But it then returns the stream's last <see cref="Block"/>. Any thread may use the pool.
/// </summary>
/// <remarks>Kestrel does not document this. <c>KeptStreamTests</c> fails if a later version differs.</remarks>
internal sealed class BlockPool : MemoryPool<byte>, IMemoryPoolFeature
{
    /// <summary>Further blocks are left to the garbage collector, so that a burst leaves no memory behind.</summary>
    private const int MostFreeBlocks = 512;

    private readonly ConcurrentQueue<Block> _free = [];
    private int _freeCount;

    public override int MaxBufferSize => Block.Bytes;

    public MemoryPool<byte> MemoryPool => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, MaxBufferSize);
        if (!_free.TryDequeue(out var block))
            return new Block(this);
        Interlocked.Decrement(ref _freeCount);
        return block;
    }

    public void Return(Block block)
    {
        if (Volatile.Read(ref _freeCount) >= MostFreeBlocks)
            return;
        Interlocked.Increment(ref _freeCount);
        _free.Enqueue(block);
    }

    protected override void Dispose(bool disposing) => _free.Clear();
}
