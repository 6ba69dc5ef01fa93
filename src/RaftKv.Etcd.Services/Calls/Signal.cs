namespace RaftKv.Etcd.Calls;

/// <summary>Wakes one task on the loop. Several signals before it runs wake it once.</summary>
internal sealed class Signal
{
    private TaskCompletionSource? _waiter;
    private bool _isSet;

    /// <summary>Ends the present wait, or the next one. The task resumes in a later step of the loop.</summary>
    public void Set()
    {
        _isSet = true;
        _waiter?.TrySetResult();
    }

    /// <summary>Waits for a signal. Call it once at a time.</summary>
    /// <exception cref="OperationCanceledException">The token is cancelled.</exception>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        if (!await TryWaitAsync(cancellationToken))
            throw new OperationCanceledException(cancellationToken);
    }

    /// <summary>Like <see cref="WaitAsync"/>, but returns false if the token is cancelled.</summary>
    public async ValueTask<bool> TryWaitAsync(CancellationToken cancellationToken)
    {
        if (!_isSet && !cancellationToken.IsCancellationRequested)
        {
            _waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using (cancellationToken.Register(static signal => ((Signal)signal!).Set(), this))
                await _waiter.Task;
        }

        _isSet = false;
        return !cancellationToken.IsCancellationRequested;
    }
}
