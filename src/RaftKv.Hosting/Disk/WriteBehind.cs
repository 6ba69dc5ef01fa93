using Microsoft.Win32.SafeHandles;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Sends the changes of a file that is never flushed to the disk in small parts, from another thread. Left alone,
/// Linux collects gigabytes and then writes them at once, and the log's flushes wait for seconds behind them.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="writeBack">Writes the changed pages in a range of the file, and waits for that.</param>
internal sealed class WriteBehind(string path, Action<SafeFileHandle, long, long> writeBack)
{
    /// <summary>A flush of the log waits for about this much.</summary>
    public const int PartBytes = 4 << 20;

    // The numbers of the parts that were written since the last pass began.
    private HashSet<long> _changed = [];
    private long _unsentBytes;
    private volatile bool _isStopped;

    /// <summary>The pass through the changed parts that runs, or the last one.</summary>
    public Task Pass { get; private set; } = Task.CompletedTask;

    /// <summary>Counts a write, and begins a pass if one is due. It never waits.</summary>
    public void Note(long offset, int bytes)
    {
        for (var part = offset / PartBytes; part * PartBytes < offset + bytes; part++)
            _changed.Add(part);
        _unsentBytes += bytes;
        if (_unsentBytes < PartBytes || !Pass.IsCompleted)
            return;
        _unsentBytes = 0;
        var parts = _changed;
        _changed = [];
        Pass = Task.Factory.StartNew(
            () => Send(parts), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Ends the pass after its current part.</summary>
    public void Stop() => _isStopped = true;

    private void Send(HashSet<long> parts)
    {
        // A handle of its own lets the owner close and delete the file at any time.
        using var file = UnixFile.TryOpen(path);
        if (file is null)
            return;
        foreach (var part in parts.Order().TakeWhile(_ => !_isStopped))
            writeBack(file, part * PartBytes, PartBytes);
    }
}
