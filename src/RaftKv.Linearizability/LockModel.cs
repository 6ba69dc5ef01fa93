using RaftKv.Linearizability.Formats;
using RaftKv.Linearizability.Jepsen;

namespace RaftKv.Linearizability;

/// <summary>
/// The model of a lock, with its requests. The answer is <see cref="KvOutput.Done"/>, or
/// <see cref="KvOutput.Mismatch"/> for an attempt that has failed. Give each lock a name if a history has several.
/// </summary>
public static class LockModel
{
    /// <summary>A lock that is free at first. It has no owner, so any client may release it.</summary>
    public static KvModel Exclusive { get; } = new() { IsMutex = true, Origin = (nameof(LockModel), CanHaveMade) };

    /// <summary>Takes the lock, which must be free.</summary>
    public static KvInput Acquire(string? name = null) =>
        KvInput.CompareAndSwap(name ?? Workloads.Mutex, null, EdnWriter.Taken);

    /// <summary>Frees the lock, which must be taken.</summary>
    public static KvInput Release(string? name = null) =>
        KvInput.CompareAndSwap(name ?? Workloads.Mutex, EdnWriter.Taken, null);

    private static bool CanHaveMade(Operation<KvInput, KvOutput> operation) =>
        (operation.Input == Acquire(operation.Input.Key) || operation.Input == Release(operation.Input.Key))
        && !operation.Outcome.Value.ShowsValue;
}
