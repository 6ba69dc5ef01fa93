using System.Collections.Concurrent;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // This class watches real threads.
/// <summary>
/// Finds an item in the pool's global queue, even if a thread has taken it already. The runtime's event has only the
/// item's hash code. The queue does not clear the slots of a segment that is being enumerated, and this class asks for
/// the same before the item arrives.
/// </summary>
internal static class GlobalPoolQueue
{
    private static readonly Nothing _nothing = new();

    public static ConcurrentQueue<object> Queue { get; } =
        (ConcurrentQueue<object>)RuntimeMembers.GlobalQueue.GetValue(RuntimeMembers.Pool.GetValue(null))!;

    /// <summary>Begins a new segment, which keeps the next items.</summary>
    public static object KeepNextItems()
    {
        lock (RuntimeMembers.QueueLock.GetValue(Queue)!)
        {
            // An enumeration closes the last segment.
            Queue.GetEnumerator().Dispose();
            Queue.Enqueue(_nothing);
            var segment = RuntimeMembers.LastSegment.GetValue(Queue)!;
            RuntimeMembers.IsPreserved.SetValue(segment, true);
            return segment;
        }
    }

    /// <param name="segment">The result of <see cref="KeepNextItems"/>. Another world may have closed it since.</param>
    /// <param name="id">The item's hash code.</param>
    /// <returns>Null if other threads have filled the segment in the moment before the item came.</returns>
    public static object? Find(object? segment, long id)
    {
        for (; segment is not null; segment = RuntimeMembers.NextSegment.GetValue(segment))
        {
            foreach (var slot in (Array)RuntimeMembers.Slots.GetValue(segment)!)
            {
                if (RuntimeMembers.ItemOfSlot.GetValue(slot) is { } item && item.GetHashCode() == id)
                    return item;
            }
        }

        return null;
    }

    private sealed class Nothing : IThreadPoolWorkItem
    {
        public void Execute()
        {
        }
    }
}
#pragma warning restore RS0030
