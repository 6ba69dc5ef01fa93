using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// The input of an HTTP/2 connection. Kestrel makes a stream of several kilobytes from a request of 40 bytes, before
/// its call can be counted or refused. So Kestrel gets the input in slices, and none while the refusals pile up.
/// </summary>
internal sealed class PacedInput(PipeReader inner, PortConnection connection) : PipeReader
{
    /// <summary>About a hundred short requests.</summary>
    private const int SliceBytes = 4 * 1024;

    /// <summary>Slices grow up to this while they begin no call, so that a long request takes few.</summary>
    private const int MostSliceBytes = 64 * 1024;

    /// <summary>Streams drain for seconds, so the wait for them need not be exact.</summary>
    private static readonly TimeSpan _drainingInterval = TimeSpan.FromMilliseconds(250);

    private ReadOnlySequence<byte> _slice;
    private long _unconsumedBytes;
    private int _sliceBytes = SliceBytes;
    private int _calls;
    private bool _hasMore;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        // Kestrel has queued the calls of the last slice in the thread pool. They must be counted before more come.
        if (_hasMore)
            await Task.Yield();
        while (connection.IsBackedUp)
        {
            connection.CloseIfStalled();
            await Task.Delay(PortConnection.PollInterval, cancellationToken);
        }

        while (connection.HasTooManyDraining)
            await Task.Delay(_drainingInterval, cancellationToken);
        var read = default(ReadResult);
        var hasFailed = true;
        try
        {
            read = Slice(await inner.ReadAsync(cancellationToken));
            hasFailed = false;
            return read;
        }
        finally
        {
            if (hasFailed || read.IsCompleted)
                await connection.EndWaitingCallsAsync();
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        if (!inner.TryRead(out result))
            return false;
        result = Slice(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _unconsumedBytes = _slice.Slice(consumed).Length;
        _slice = default;
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => inner.CompleteAsync(exception);

    private ReadResult Slice(in ReadResult read)
    {
        if (_calls != connection.Calls)
            _sliceBytes = SliceBytes;
        _calls = connection.Calls;
        connection.Draining.OnRead();
        var mostBytes = _unconsumedBytes + _sliceBytes;
        _hasMore = read.Buffer.Length > mostBytes;
        _slice = _hasMore ? read.Buffer.Slice(0, mostBytes) : read.Buffer;
        if (_hasMore)
            _sliceBytes = Math.Min(2 * _sliceBytes, MostSliceBytes);
        return new ReadResult(_slice, read.IsCanceled, read.IsCompleted && !_hasMore);
    }
}
