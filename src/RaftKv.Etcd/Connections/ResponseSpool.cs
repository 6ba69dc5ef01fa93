using System.Buffers;
using System.IO.Pipelines;
using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// Takes the rest of a slow client's response into a scratch file. So its method ends at once, and frees the memory of
/// a long answer for other clients. When the file can take no more, each flush waits for the client again.
/// </summary>
/// <param name="body">The real body of the response.</param>
/// <param name="space">Provides the file.</param>
/// <param name="mostBytes">The most bytes for the file.</param>
internal sealed class ResponseSpool(PipeWriter body, SpoolSpace space, long mostBytes) : PipeWriter, IDisposable
{
    private ArrayBufferWriter<byte> _buffer = new();
    private IScratchFile? _file;
    private long _fileBytes;
    private long _sentBytes;

    /// <summary>Whether the spool has passed everything on, and the response must go on in its real body.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>A flush of the real body that the client has not taken yet. The spool sends after it.</summary>
    public Task<FlushResult>? PendingFlush { private get; set; }

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _buffer.WrittenCount;

    public override void Advance(int bytes) => _buffer.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => _buffer.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _buffer.GetSpan(sizeHint);

    public override void CancelPendingFlush() => body.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => body.Complete(exception);

    public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        // Without a client to wait for, one long answer would keep a thread of the pool.
        await Task.Yield();
        cancellationToken.ThrowIfCancellationRequested();
        if (!TryMoveBufferToFile())
            await EndAsync(cancellationToken);
        return default;
    }

    /// <summary>Sends all that the spool has to the client.</summary>
    /// <exception cref="OperationCanceledException">The client has left, or has stopped reading.</exception>
    /// <exception cref="IOException">The disk has failed.</exception>
    public async Task EndAsync(CancellationToken cancellationToken)
    {
        var rest = _buffer.WrittenSpan.ToArray();
        _buffer = new();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (PendingFlush is { } earlier)
        {
            deadline.CancelAfter(space.ChunkTimeout);
            RequireClient(await earlier.WaitAsync(deadline.Token));
        }

        while (_sentBytes < _fileBytes)
        {
            _sentBytes += CopyChunk(_sentBytes);
            await FlushBodyAsync(deadline);
        }

        Dispose();
        body.Write(rest);
        await FlushBodyAsync(deadline);
        HasEnded = true;
    }

    /// <summary>Deletes the file.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
        space.Release(_fileBytes);
        _fileBytes = 0;
    }

    private static void RequireClient(FlushResult flushed)
    {
        if (flushed.IsCompleted)
            throw new OperationCanceledException("The client has left.");
    }

    private bool TryMoveBufferToFile()
    {
        var bytes = _buffer.WrittenCount;
        if (_fileBytes + bytes > mostBytes || !space.TryReserve(bytes))
            return false;
        try
        {
            _file ??= space.CreateFile();
            _file.Write(_fileBytes, _buffer.WrittenSpan);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The answer stays in memory, as on a member without a spool.
            space.Release(bytes);
            return false;
        }

        _fileBytes += bytes;
        _buffer.ResetWrittenCount();
        return true;
    }

    /// <returns>The number of bytes.</returns>
    private int CopyChunk(long offset)
    {
        var chunkBytes = (int)Math.Min(HttpCall.ChunkBytes, _fileBytes - offset);
        for (var copied = 0; copied < chunkBytes;)
        {
            var destination = body.GetSpan(sizeHint: 1);
            var bytes = Math.Min(destination.Length, chunkBytes - copied);
            _file!.Read(offset + copied, destination[..bytes]);
            body.Advance(bytes);
            copied += bytes;
        }

        return chunkBytes;
    }

    private async Task FlushBodyAsync(CancellationTokenSource deadline)
    {
        deadline.CancelAfter(space.ChunkTimeout);
        RequireClient(await body.FlushAsync(deadline.Token));
    }
}
