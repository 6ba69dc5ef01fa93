using RaftKv.KeyValue;

namespace RaftKv.Client;

// Sessions: opened when a write needs one, kept alive while the Clerk exists, closed with it.
public sealed partial class Clerk
{
    private readonly List<Task> _kept = [];

    /// <returns>A session for a write; <see langword="null"/> if the budget is used up.</returns>
    private async Task<ClerkSession?> SessionAsync(OperationBudget budget)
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

    private async Task OpenSessionAsync(OperationBudget budget)
    {
        _sessions.BeginOpening();
        ClerkSession? opened = null;
        try
        {
            // A retry may open two sessions. The cluster drops the unused one when it expires.
            var nonce = new ClientId(_platform.Entropy.NextUInt64());
            var (reply, _) = await SettleAsync(new KvCommand(KvRequest.OpenSession, nonce, _one, _one), budget);
            if (reply?.Result.Session is { } session)
                opened = new ClerkSession(session, _options.MaxPendingPerSession);
            else if (reply is { } refused)
                throw Rejected("A session", refused.Result);
        }
        finally
        {
            _sessions.EndOpening(opened);
        }

        if (opened is null || _closing.IsCancellationRequested)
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

    /// <summary>Uses a session three times per time-out while it is needed.</summary>
    private async Task KeepAliveAsync(ClerkSession session)
    {
        // Timers count whole milliseconds, so a shorter interval would round down to zero.
        var interval = TimeSpan.FromTicks(Math.Max(session.Timeout.Ticks / 3, TimeSpan.TicksPerMillisecond));
        while (true)
        {
            await Task.Delay(interval, _platform.Time, _closing.Token);
            if (session.IsGone || !_sessions.Needs(session))
                return;
            if (session.WasUsed())
                continue;
            var budget = new OperationBudget(_platform, _options, _servers, null, interval, _closing.Token);
            var (reply, _) = await SettleAsync(session.KeepAlive(), budget);
            if (reply?.Status == KvStatus.Expired)
                _sessions.Retire(session);
        }
    }

    /// <summary>
    /// Closes a session to make room for other clients. This gives up soon because the program may be about to exit. If
    /// it fails, the session expires later.
    /// </summary>
    private async Task CloseAsync(ClerkSession session) => await SettleAsync(
        session.Close(),
        new OperationBudget(_platform, _options, _servers, null, _options.AttemptTimeout / 4, CancellationToken.None));
}
