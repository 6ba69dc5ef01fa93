using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>Checks that the callers of one Clerk that wait for the same lock use one watch together.</summary>
internal sealed class LockWatches
{
    public const string Property = "the waiters of a Clerk share one watch";

    /// <summary>
    /// For each lock, the highest token so far, and how many tokens have arrived after a higher one. Each of those may
    /// find a later waiter that watches already.
    /// </summary>
    private readonly Dictionary<string, (long Token, int Overtaken)> _locks = [];

    /// <summary>Records the answer to a call, which may have created the key of a waiter.</summary>
    public void Answered(Call call)
    {
        if (call.Request is not { Operation: KvOperation.Put, Lease: not 0 } put
            || LockOf(put.Key) is not { } name || put.Key != $"{name}/{put.Lease:x}")
            return;
        var (token, overtaken) = _locks.GetValueOrDefault(name);
        _locks[name] = call.Result.Revision > token ? (call.Result.Revision, overtaken) : (token, overtaken + 1);
    }

    /// <summary>Checks a call that has just begun.</summary>
    public void Check(Call call, IEnumerable<Call> running)
    {
        if (WatchedLockOf(call) is not { } name || !_locks.TryGetValue(name, out var known))
            return;
        var watches = running.Count(other => WatchedLockOf(other) == name);
        if (watches > 1 + known.Overtaken)
            call.Store.Oracle.Fail(Property, $"with {call}, the Clerk has {watches} watches for {name}");
    }

    /// <summary>A waiter whose time is nearly over looks for itself.</summary>
    private static string? WatchedLockOf(Call call) =>
        call.Request is { Operation: KvOperation.Watch, Range.Single: { } key } watch && watch.Time > LeaseLife.Rounding
            ? LockOf(key)
            : null;

    /// <summary>A waiter's key ends with the long id that a leader has chosen. Other keys have short names.</summary>
    private static string? LockOf(KvKey key)
    {
        const int ShortestId = 8;
        var slash = key.Span.LastIndexOf((byte)'/');
        return slash > 0 && key.Length - slash > ShortestId ? $"{new KvKey(key.Span[..slash])}" : null;
    }
}
