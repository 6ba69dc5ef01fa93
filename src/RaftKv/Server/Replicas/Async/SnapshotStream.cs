using System.Diagnostics.CodeAnalysis;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>The stream of an <see cref="AsyncRestore"/>. Any thread may read it, one read at a time.</summary>
/// <param name="loop">The node's loop.</param>
/// <param name="fetch">
/// Asks on the loop for the next chunk. An empty one is the end, and <see langword="null"/> ends the restore early.
/// </param>
[SuppressMessage("ApiDesign", "RS0030", Justification = "MachineCalls.Wake chooses where a read continues.")]
internal sealed class SnapshotStream(NodeLoop loop, Action<TaskCompletionSource<byte[]?>> fetch) : Stream
{
    private ReadOnlyMemory<byte> _unread;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Fills the buffer, so that a restore with a single read gets more than the first chunk.</summary>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var filled = 0;
        while (filled < buffer.Length)
        {
            if (_unread.IsEmpty)
            {
                var next = new TaskCompletionSource<byte[]?>();
                loop.Post(_ => fetch(next), null);
                _unread = await next.Task.ConfigureAwait(false)
                    ?? throw new OperationCanceledException("The replica has given up this restore.");
                if (_unread.IsEmpty)
                    break;
            }

            var count = Math.Min(buffer.Length - filled, _unread.Length);
            _unread[..count].CopyTo(buffer[filled..]);
            _unread = _unread[count..];
            filled += count;
        }

        return filled;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => loop.IsCurrent
        ? throw new NotSupportedException("A simulated node has one thread, so read its snapshot with ReadAsync.")
        : ReadAsync(buffer, offset, count, CancellationToken.None).GetAwaiter().GetResult();

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
