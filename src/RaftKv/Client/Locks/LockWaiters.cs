using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// The callers of one Clerk that wait for locks. Only the earliest waiter for each lock watches it, and the requests
/// of all waiters together use a part of a connection. The rest stays free for owners and ordinary calls. Use it on
/// the loop.
/// </summary>
/// <param name="requestsInFlight">The most requests of a connection.</param>
internal sealed class LockWaiters(int requestsInFlight)
{
    private readonly Dictionary<KvKey, SortedSet<Waiter>> _byLock = [];

    /// <summary>For callers that create their lease and their key. A burst of them must not delay renewals.</summary>
    public Permits Arrivals { get; } = new(Math.Max(1, requestsInFlight / 8));

    /// <summary>For the later requests of waiters: reads, renewals and revocations.</summary>
    public Permits Requests { get; } = new(Math.Max(1, requestsInFlight / 4));

    /// <summary>Adds a caller that has its key. Dispose the result when it has the lock, or gives up.</summary>
    /// <param name="name">The name of the lock.</param>
    /// <param name="token">The revision that has created the key.</param>
    public Waiter Add(KvKey name, long token)
    {
        if (!_byLock.TryGetValue(name, out var waiters))
            _byLock.Add(name, waiters = new SortedSet<Waiter>(Waiter.ByToken));
        var waiter = new Waiter(this, name, token);
        // After a restore, a token can occur again. Such a waiter is not queued, and watches by itself.
        if (!waiters.Add(waiter) || waiters.Min == waiter)
            waiter.IsFirst.Set();
        return waiter;
    }

    private void Remove(Waiter waiter)
    {
        if (!_byLock.TryGetValue(waiter.Name, out var waiters))
            return;
        if (waiters.TryGetValue(waiter, out var queued) && queued == waiter)
            waiters.Remove(waiter);
        if (waiters.Min is { } first)
            first.IsFirst.Set();
        else
            _byLock.Remove(waiter.Name);
    }

    /// <summary>A caller that waits for a lock.</summary>
    public sealed class Waiter(LockWaiters owner, KvKey name, long token) : IDisposable
    {
        public static Comparer<Waiter> ByToken { get; } =
            Comparer<Waiter>.Create(static (one, other) => one.Token.CompareTo(other.Token));

        public KvKey Name => name;

        public long Token => token;

        /// <summary>Set when no earlier caller of this Clerk waits for the same lock.</summary>
        public LoopSignal IsFirst { get; } = new();

        public void Dispose() => owner.Remove(this);
    }
}
