using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace RaftKv.Etcd.Connections;

/// <summary>The output of a connection, which knows since when its socket has taken nothing.</summary>
internal sealed class MonitoredOutput(PipeWriter inner, TimeProvider time) : PipeWriter
{
    // A timestamp; 0 while no flush waits.
    private long _blockedSince;

    /// <summary>How long the present flush has waited; <see langword="null"/> if none does.</summary>
    public TimeSpan? BlockedFor =>
        Volatile.Read(ref _blockedSince) is not 0 and var since ? time.GetElapsedTime(since) : null;

    public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

    public override long UnflushedBytes => inner.UnflushedBytes;

    public override void Advance(int bytes) => inner.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);

    public override void CancelPendingFlush() => inner.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => inner.CompleteAsync(exception);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        var flush = inner.FlushAsync(cancellationToken);
        return flush.IsCompleted ? flush : WaitAsync(flush);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<FlushResult> WaitAsync(ValueTask<FlushResult> flush)
    {
        Volatile.Write(ref _blockedSince, time.GetTimestamp());
        try
        {
            return await flush;
        }
        finally
        {
            Volatile.Write(ref _blockedSince, 0);
        }
    }
}
