namespace RaftKv.Hosting.Threading;

/// <summary>The place where a loop sleeps. Only <see cref="Wake"/> may be called by other threads.</summary>
internal interface ILoopPoller : IDisposable
{
    /// <summary>
    /// Sleeps until there is input or the time is over (-1: no limit). Returns at once if <see cref="Wake"/> was called
    /// since the last call.
    /// </summary>
    void Wait(int milliseconds);

    /// <summary>Handles the input that <see cref="Wait"/> has found.</summary>
    void HandleInput();

    /// <summary>Ends the sleep of the loop, or the next one.</summary>
    void Wake();
}

/// <summary>A poller without input of its own: other threads read the sockets and post to the loop.</summary>
internal sealed class SignalPoller : ILoopPoller
{
    private readonly AutoResetEvent _signal = new(false);

    /// <inheritdoc/>
    public void Wait(int milliseconds)
    {
        if (milliseconds != 0)
            _ = _signal.WaitOne(milliseconds);
    }

    /// <inheritdoc/>
    public void HandleInput()
    {
    }

    /// <inheritdoc/>
    public void Wake() => _signal.Set();

    /// <inheritdoc/>
    public void Dispose() => _signal.Dispose();
}
