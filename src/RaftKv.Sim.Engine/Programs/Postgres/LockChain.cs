namespace RaftKv.Sim.Programs;

/// <summary>A session that waits for a lock, and the sessions ahead of it, up to the holder.</summary>
/// <param name="Host">The host of the waiting client.</param>
/// <param name="Text">A line for each session. Each begins with a line break.</param>
/// <param name="StartTicks">The start of the transaction directly ahead of the waiting one.</param>
internal sealed record LockChain(string Host, string Text, long StartTicks)
{
    /// <summary>Finds the chain of a host, or else of another that it may have called; null: none waits.</summary>
    public static LockChain? Of(IEnumerable<PostgresHost> databases, string host)
    {
        var waiters =
            from database in databases
            from session in database.Waiters
            orderby session.ClientName == host, session.Transaction.StartTicks
            select (database, session);
        if (waiters.LastOrDefault() is not ({ } server, { } waiter))
            return null;
        List<PostgresSession> chain = [waiter];
        while (server.BlockerOf(chain[^1]) is { } blocker && !chain.Contains(blocker))
            chain.Add(blocker);
        return chain is [_, var ahead, ..]
            ? new LockChain(waiter.ClientName, string.Concat(chain.Select(LineOf)), ahead.Transaction.StartTicks)
            : null;
    }

    private static string LineOf(PostgresSession session, int place)
    {
        var role = place == 0 ? "waits for a lock" : session.IsWaiting ? "blocks it, and waits" : "holds the lock";
        return $"\n  {session.ClientName} {role}: {session.Transaction}";
    }
}
