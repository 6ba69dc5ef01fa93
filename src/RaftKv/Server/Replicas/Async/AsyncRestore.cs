using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Passes the chunks of a snapshot to <see cref="IAsyncStateMachine{TResult}.RestoreAsync"/>, as fast as that reads
/// them. If the call ends early, the rest is dropped. The snapshot is still verified, so damage is reported as such.
/// </summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The stream touches no file, and starts no thread.")]
internal sealed class AsyncRestore : ISnapshotRestore
{
    private readonly MachineCalls _calls;
    private readonly Queue<byte[]> _chunks = [];
    private TaskCompletionSource<byte[]?>? _reader;
    private TaskCompletionSource? _writer;
    private bool _isComplete;
    private bool _isAborted;

    /// <param name="calls">The calls of the machine.</param>
    /// <param name="restore">Queues the call that reads the snapshot.</param>
    public AsyncRestore(MachineCalls calls, Func<Stream, Task> restore)
    {
        _calls = calls;
        Ended = RunAsync(restore);
    }

    /// <summary>Completes when the machine has its new state.</summary>
    public Task Ended { get; }

    /// <summary>Waits until the machine has taken the last chunk.</summary>
    public Task WaitAsync() => _chunks.Count == 0 ? Task.CompletedTask : (_writer = new()).Task;

    public void Read(ReadOnlySpan<byte> bytes)
    {
        if (_isAborted)
            return;
        _chunks.Enqueue(bytes.ToArray());
        Deliver();
    }

    public void BeginChanges() => throw new NotSupportedException(
        "The snapshot consists of changes, which an IAsyncStateMachine cannot read. Restore a backup instead.");

    public void Complete()
    {
        _isComplete = true;
        Deliver();
    }

    /// <summary>Drops the rest of the snapshot, and lets further reads fail.</summary>
    public void Abort()
    {
        _isAborted = true;
        _chunks.Clear();
        Deliver();
        ReleaseWriter();
    }

    private async Task RunAsync(Func<Stream, Task> restore)
    {
        try
        {
            await restore(new SnapshotStream(_calls.Loop, OnWanted));
        }
        finally
        {
            Abort();
        }
    }

    private void OnWanted(TaskCompletionSource<byte[]?> reader)
    {
        _reader = reader;
        Deliver();
    }

    private void Deliver()
    {
        if (_reader is not { } reader || (_chunks.Count == 0 && !_isComplete && !_isAborted))
            return;
        _reader = null;
        var chunk = _isAborted ? null : _chunks.TryDequeue(out var next) ? next : [];
        _calls.Wake(() => reader.SetResult(chunk));
        ReleaseWriter();
    }

    private void ReleaseWriter()
    {
        (var writer, _writer) = (_writer, null);
        writer?.SetResult();
    }
}
