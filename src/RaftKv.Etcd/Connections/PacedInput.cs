using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// The input of an HTTP/2 connection. Kestrel makes a stream of several kilobytes from a request of 40 bytes, before
/// its call can be counted or refused. So the input pauses before a request while its connection may get no stream.
/// It pauses before no other frame.
/// </summary>
internal sealed class PacedInput(PipeReader inner, PortConnection connection, ConnectionStreams streams) : PipeReader
{
    private const int PrefaceBytes = 24;
    private const int FrameHeaderBytes = 9;
    private const byte HeadersFrame = 1;

    /// <summary>Kestrel copies so much at a time, so looking further ahead gains nothing.</summary>
    private const int SliceBytes = Block.Bytes;

    /// <summary>Refusals leave slowly, so the wait for them need not be exact.</summary>
    private static readonly TimeSpan _refusalsInterval = TimeSpan.FromMilliseconds(50);

    private ReadOnlySequence<byte> _slice;

    // The unconsumed bytes that Kestrel may get. They end with a frame, which may not have arrived in full.
    private long _passedBytes = PrefaceBytes;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var hasEnded = true;
        try
        {
            while (true)
            {
                var read = await inner.ReadAsync(cancellationToken);
                while (!TryPassFrames(read.Buffer) && _passedBytes == 0)
                    await WaitForStreamAsync(cancellationToken);
                if (_passedBytes == 0 && read is { IsCompleted: false, IsCanceled: false })
                {
                    inner.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                    continue;
                }

                if (_passedBytes > read.Buffer.Length)
                    connection.NoteInputOnItsWay();
                _slice = read.Buffer.Slice(0, Math.Min(_passedBytes, read.Buffer.Length));
                hasEnded = read.IsCompleted && (_slice.IsEmpty || _slice.Length == read.Buffer.Length);
                return new ReadResult(_slice, read.IsCanceled, hasEnded);
            }
        }
        finally
        {
            if (hasEnded)
                await connection.EndWaitingCallsAsync();
        }
    }

    /// <summary>Never succeeds, because a read may have to wait for a stream.</summary>
    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return false;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _passedBytes -= _slice.Slice(0, consumed).Length;
        _slice = default;
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => inner.CompleteAsync(exception);

    private Task WaitForStreamAsync(CancellationToken cancellationToken)
    {
        connection.NoteInputOnItsWay();
        if (connection.IsBackedUp)
            connection.CloseIfStalled();
        return connection.HasTooManyRefusals ? Task.Delay(_refusalsInterval, cancellationToken) : streams.WaitAsync();
    }

    /// <returns>False if it has stopped before a request that must wait.</returns>
    private bool TryPassFrames(in ReadOnlySequence<byte> buffer)
    {
        Span<byte> header = stackalloc byte[FrameHeaderBytes];
        while (_passedBytes < SliceBytes && buffer.Length >= _passedBytes + FrameHeaderBytes)
        {
            buffer.Slice(_passedBytes, FrameHeaderBytes).CopyTo(header);
            var payloadBytes = BinaryPrimitives.ReadUInt32BigEndian(header) >> 8;
            var id = BinaryPrimitives.ReadInt32BigEndian(header[5..]) & int.MaxValue;
            if (header[3] == HeadersFrame && (connection.HasTooManyRefusals || !streams.TryOpen(id)))
                return false;
            _passedBytes += FrameHeaderBytes + payloadBytes;
        }

        return true;
    }
}
