using System.Net.Security;
using System.Threading.Tasks.Sources;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The encrypted side of an <see cref="SslStream"/>. The connection feeds it with what the socket has received, and
/// sends what the stream writes. Other threads run the handshake, because its arithmetic is too slow for the loop. Then
/// everything runs on the loop, within the calls of <see cref="Feed"/> and <see cref="SslStream.Write(byte[])"/>.
/// </summary>
/// <param name="write">Sends bytes, on any thread.</param>
/// <param name="awaitInput">Called when the handshake waits for input, on any thread.</param>
internal sealed class TlsWire(ReadOnlySpanAction write, Action awaitInput) : Stream, IValueTaskSource<int>
{
    private readonly object _gate = new();
    private ManualResetValueTaskSourceCore<int> _read = new() { RunContinuationsAsynchronously = true };
    private ReadOnlyMemory<byte> _input;
    private Memory<byte> _destination;
    private bool _isWaiting;
    private bool _isClosed;

    /// <summary>Whether the stream waits for input. Call <see cref="Feed"/> only then.</summary>
    public bool IsWaiting
    {
        get
        {
            lock (_gate)
                return _isWaiting;
        }
    }

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    private bool IsHandshake => _read.RunContinuationsAsynchronously;

    /// <summary>From now on, the stream is used on the loop only.</summary>
    public void EndHandshake() => _read.RunContinuationsAsynchronously = false;

    /// <summary>Passes received bytes on. They need not stay valid after the call.</summary>
    public void Feed(ReadOnlyMemory<byte> bytes)
    {
        int count;
        lock (_gate)
        {
            _isWaiting = false;
            _input = bytes;
            count = Take(_destination);
            if (IsHandshake)
                KeepInput();
        }

        _read.SetResult(count);
        if (!IsHandshake)
            KeepInput();
    }

    /// <summary>Ends a handshake: the stream finds the end of the input.</summary>
    public void Abort()
    {
        bool isWaiting;
        lock (_gate)
        {
            _isClosed = true;
            isWaiting = _isWaiting && IsHandshake;
            _isWaiting = false;
        }

        if (isWaiting)
            _read.SetResult(0);
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        short version;
        lock (_gate)
        {
            if (!_input.IsEmpty || _isClosed)
                return new ValueTask<int>(Take(buffer));
            _read.Reset();
            version = _read.Version;
            (_destination, _isWaiting) = (buffer, true);
        }

        if (IsHandshake)
            awaitInput();
        return new ValueTask<int>(this, version);
    }

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer) => write(buffer);

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush()
    {
    }

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _read.OnCompleted(continuation, state, token, flags);

    private int Take(Memory<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _input.Length);
        _input[..count].CopyTo(buffer);
        _input = _input[count..];
        return count;
    }

    private void KeepInput()
    {
        if (!_input.IsEmpty)
            _input = _input.ToArray();
    }
}

/// <summary>An action on bytes that are valid during the call only.</summary>
internal delegate void ReadOnlySpanAction(ReadOnlySpan<byte> bytes);
