namespace RaftKv.Server;

/// <summary>
/// Requests that wait for an event of their replica, such as the end of a failover. Their clients would pause before
/// they asked again, which takes longer than the election.
/// </summary>
internal sealed class HeldRequests
{
    private List<TaskCompletionSource>? _held;

    public int Count => _held?.Count ?? 0;

    /// <summary>Waits for the event.</summary>
    public Task WaitAsync()
    {
        // With one task for all, only the first caller would continue in the same turn.
        (_held ??= []).Add(new TaskCompletionSource());
        return _held[^1].Task;
    }

    /// <summary>Lets all requests go on.</summary>
    public void Release()
    {
        if (_held is not { } held)
            return;
        _held = null;
        held.ForEach(request => request.SetResult());
    }
}
