using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Reads the stream of <see cref="IAsyncStateMachine{TResult}.CutAsync"/>, one piece ahead.</summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The stream is the user's, and is read off the loop.")]
internal sealed class AsyncCut : ISnapshotCut, IPausingCut
{
    // The buffer grows, so that many small groups take little memory, and a large state takes few turns.
    private const int FirstPieceBytes = 4 * 1024;
    private const int LargestPieceBytes = 512 * 1024;

    private readonly MachineCalls _calls;
    private readonly Task<CutStream> _stream;
    private byte[] _buffer = new byte[FirstPieceBytes];
    private Task<int> _read;
    private bool _isDisposed;

    private AsyncCut(Task<CutStream> stream, MachineCalls calls)
    {
        _calls = calls;
        _stream = stream;
        _read = ReadAsync();
    }

    /// <summary>Queues the cut. It sees all commands that are queued now, and no later one.</summary>
    public static AsyncCut Begin<TResult>(IAsyncStateMachine<TResult> machine, MachineCalls calls) =>
        new(calls.EnqueueChangeAsync(async () => new CutStream(await machine.CutAsync(calls.Stopping))), calls);

    bool IPausingCut.WriteAvailable(IBufferWriter<byte> writer) => WriteNext(writer);

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (!_read.IsCompleted)
            return true;
        var count = _read.GetAwaiter().GetResult();
        if (count == 0)
            return false;

        writer.Write(_buffer.AsSpan(0, count));
        if (count == _buffer.Length && count < LargestPieceBytes)
            _buffer = new byte[2 * count];
        _read = ReadAsync();
        return true;
    }

    /// <summary>Waits until <see cref="WriteNext"/> has something to write or to throw.</summary>
    public async Task WaitAsync() =>
        await ((Task)_read).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Queues the disposal of the stream, which may touch the machine like any call.</summary>
    public void Dispose()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        _ = _calls.EnqueueAsync(CloseAsync);
    }

    private async Task<int> ReadAsync()
    {
        var stream = await _stream;
        var buffer = _buffer;
        return await _calls.RunOffLoopAsync(() => stream.ReadAsync(buffer, _calls.Stopping));
    }

    private async Task<bool> CloseAsync()
    {
        await WaitAsync();
        _buffer = [];
        return _stream.IsCompletedSuccessfully && await _calls.RunOrFailAsync(DisposeStreamAsync);
    }

    private async Task<bool> DisposeStreamAsync()
    {
        await (await _stream).DisposeAsync();
        return true;
    }
}
