using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>Opens a session when a write needs one, keeps it alive, and closes it with the Clerk.</summary>
internal sealed class SessionKeeper(
    NodePlatform platform, ClerkOptions options, RetryLoop retries, CancellationToken closing)
{
    private readonly ClerkSessions _sessions = new();
    private readonly List<Task> _kept = [];

    /// <returns>A session for a write; <see langword="null"/> if the budget is used up.</returns>
    public async ValueTask<ClerkSession?> SessionAsync(OperationBudget budget)
    {
        while (!budget.IsOver)
        {
            if (_sessions.Current is { } session)
                return session;
            if (_sessions.IsOpening)
                await budget.WaitAsync(_sessions.OpeningEnds());
            else
                await OpenSessionAsync(budget);
        }

        return null;
    }

    /// <summary>Drops a session that has expired.</summary>
    public void Retire(ClerkSession session) => _sessions.Retire(session);

    /// <summary>Waits until all sessions are closed. They begin to close when the Clerk does.</summary>
    public async Task ClosedAsync()
    {
        foreach (var kept in _kept.ToArray())
            await kept;
    }

    private async Task OpenSessionAsync(OperationBudget budget)
    {
        _sessions.BeginOpening();
        ClerkSession? opened = null;
        try
        {
            // A retry may open two sessions. The cluster drops the unused one when it expires.
            var nonce = new ClientId(platform.Entropy.NextUInt64());
            var command = new KvCommand(KvRequest.OpenSession, nonce, new RequestId(1), new RequestId(1));
            // A full session may get room long before the cluster has room for another one.
            var (reply, _) = await retries.SettleAsync(command, budget, isNeeded: () => _sessions.Current is null);
            if (reply?.Result.Session is { } session)
                opened = new ClerkSession(session, options.MaxPendingPerSession);
            else if (reply is { } refused)
                throw ClerkFailures.Rejected("A session", refused.Result);
        }
        finally
        {
            _sessions.EndOpening(opened);
        }

        if (opened is null || closing.IsCancellationRequested)
            return;
        _kept.RemoveAll(session => session.IsCompleted);
        _kept.Add(KeepAsync(opened));
    }

    /// <summary>Keeps a session alive while it is needed, then closes it.</summary>
    private async Task KeepAsync(ClerkSession session)
    {
        try
        {
            await KeepAliveAsync(session);
        }
        catch (OperationCanceledException)
        {
            // The Clerk is being disposed.
        }

        if (!session.IsGone)
            await CloseAsync(session);
    }

    /// <summary>Uses a session three times per timeout while it is needed.</summary>
    private async Task KeepAliveAsync(ClerkSession session)
    {
        // Timers count whole milliseconds, so a shorter interval would round down to zero.
        var interval = TimeSpan.FromTicks(Math.Max(session.Timeout.Ticks / 3, TimeSpan.TicksPerMillisecond));
        while (true)
        {
            await Task.Delay(interval, platform.Time, closing);
            if (session.IsGone || !_sessions.Needs(session))
                return;
            if (session.WasUsed())
                continue;
            if (options.ClosesIdleSessions && !session.IsPending)
            {
                _sessions.Forget(session);
                return;
            }

            var budget = retries.NewBudget(interval, closing);
            var (reply, _) = await retries.SettleAsync(session.KeepAlive(), budget);
            if (reply?.Status == KvStatus.Expired)
                _sessions.Retire(session);
        }
    }

    /// <summary>
    /// Closes a session to make room for other clients. This gives up soon because the program may be about to exit. If
    /// it fails, the session expires later.
    /// </summary>
    private async Task CloseAsync(ClerkSession session) => await retries.SettleAsync(
        session.Close(), retries.NewBudget(options.AttemptTimeout / 4, CancellationToken.None));
}
