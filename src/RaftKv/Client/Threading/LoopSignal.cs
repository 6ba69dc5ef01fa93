namespace RaftKv.Client;

/// <summary>Wakes one caller that waits on the loop. The caller goes on in a later callback.</summary>
internal sealed class LoopSignal
{
    /// <summary>The timers of the framework take at most 49 days. A longer wait ends early.</summary>
    private static readonly TimeSpan _longestWait = TimeSpan.FromDays(49);

    private readonly TaskCompletionSource _set = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Set() => _set.TrySetResult();

    /// <summary>Waits for the signal, the timeout or the cancellation. It does not tell which came.</summary>
    public async Task WaitAsync(TimeProvider time, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (_set.Task.IsCompleted)
            return;
        var due = timeout < _longestWait ? timeout : _longestWait;
        using var timer = time.CreateTimer(_ => Set(), null, due, Timeout.InfiniteTimeSpan);
        using var registration = cancellationToken.UnsafeRegister(_ => Set(), null);
        await _set.Task;
    }
}
