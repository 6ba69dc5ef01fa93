namespace RaftKv.Rpc;

/// <summary>
/// Chooses the next request of a queue: the oldest, but the newest while the oldest callers give up. Otherwise each
/// request would begin just before its deadline, and none would succeed.
/// </summary>
internal sealed class OverloadOrder(TimeProvider time)
{
    private long _newestFirstUntil = long.MinValue;

    /// <summary>Notes that the caller of the oldest request, or of an older one in progress, has gone.</summary>
    /// <param name="queuedAt">When the oldest one arrived. Its wait shows how patient the callers are.</param>
    public void OldestGaveUp(long queuedAt) =>
        _newestFirstUntil = Deadline.After(time, time.GetElapsedTime(queuedAt) / 2);

    public LinkedListNode<T>? NextOf<T>(LinkedList<T> queue) =>
        time.GetTimestamp() < _newestFirstUntil ? queue.Last : queue.First;
}
