namespace RaftKv.Scheduling;

/// <summary>
/// A kind of <see cref="BackgroundWork"/> that runs at most once at a time. A request during a run is dropped, so each
/// run must find out for itself what there is to do. After a failure, the job never runs again.
/// </summary>
internal sealed class BackgroundJob(BackgroundWork background)
{
    private Action? _end;
    private Action? _next;

    /// <summary>Whether work has started and not ended, or a step is posted and has not begun.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Starts asynchronous work, unless the job is running.</summary>
    /// <param name="work">The work. Its token is cancelled when the owner stops.</param>
    /// <param name="then">Runs when the job has ended, so it may start the job again.</param>
    public void Start(Func<CancellationToken, Task> work, Action? then = null)
    {
        if (!IsRunning)
            background.Run(work, Begin(then));
    }

    /// <summary>Posts a step to the loop, unless the job is running. The step may post its successor.</summary>
    /// <param name="step">The step.</param>
    /// <param name="share">The share of the turn for which the step waits; <see langword="null"/>: none.</param>
    public void Post(Action step, TurnShare? share = null)
    {
        if (!IsRunning)
            background.Post(Begin(step), share);
    }

    /// <summary>Marks the job as running.</summary>
    /// <returns>The action that ends the job and then runs <paramref name="next"/>.</returns>
    private Action Begin(Action? next)
    {
        IsRunning = true;
        _next = next;
        return _end ??= End;
    }

    private void End()
    {
        var next = _next;
        _next = null;
        IsRunning = false;
        next?.Invoke();
    }
}
