namespace RaftKv.Client;

/// <summary>
/// The session for new writes. A full or expired session only finishes its own requests. If there is no session, one
/// caller opens it and the others wait.
/// </summary>
internal sealed class ClerkSessions
{
    private List<TaskCompletionSource> _waiting = [];
    private ClerkSession? _current;

    /// <summary>The session; <see langword="null"/> if a new one must be opened.</summary>
    public ClerkSession? Current => _current is { IsFull: false } ? _current : null;

    /// <summary>Whether a caller is opening a session.</summary>
    public bool IsOpening { get; private set; }

    /// <summary>Records that the caller opens a session, until <see cref="EndOpening"/>.</summary>
    public void BeginOpening() => IsOpening = true;

    /// <summary>Records that the caller has opened a session or given up. Wakes the callers that wait.</summary>
    public void EndOpening(ClerkSession? opened)
    {
        IsOpening = false;
        _current = opened ?? _current;
        var waiting = _waiting;
        _waiting = [];
        foreach (var one in waiting)
            one.TrySetResult();
    }

    /// <summary>Completes when the opening ends.</summary>
    public TaskCompletionSource OpeningEnds()
    {
        var one = new TaskCompletionSource();
        _waiting.Add(one);
        return one;
    }

    /// <summary>Drops a session that has expired.</summary>
    public void Retire(ClerkSession session)
    {
        session.IsGone = true;
        Forget(session);
    }

    /// <summary>Gives a session no further writes.</summary>
    public void Forget(ClerkSession session)
    {
        if (_current == session)
            _current = null;
    }

    /// <summary>Whether a session is still needed, for new writes or for those in progress.</summary>
    public bool Needs(ClerkSession session) => session == _current || session.IsPending;
}
