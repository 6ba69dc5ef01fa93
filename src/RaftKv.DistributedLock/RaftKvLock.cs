using Medallion.Threading;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.DistributedLock;

/// <summary>A lock in a RaftKv store.</summary>
internal sealed class RaftKvLock(Clerk clerk, string name, KvKey key, TimeSpan? time) : IDistributedLock
{
    private static readonly TimeSpan _longestWait = TimeSpan.FromMilliseconds(int.MaxValue);

    public string Name => name;

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        if (timeout != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, _longestWait);
        }

        return TakeAsync();

        async ValueTask<IDistributedSynchronizationHandle?> TakeAsync() =>
            await clerk.TryLockAsync(key, timeout, time, cancellationToken).OnLoopOrPool() is { } held
                ? new LockHandle(clerk, held)
                : null;
    }

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        return OrTimeOutAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken));

        async ValueTask<IDistributedSynchronizationHandle> OrTimeOutAsync(
            ValueTask<IDistributedSynchronizationHandle?> attempt) =>
            await attempt.OnLoopOrPool()
                ?? throw new TimeoutException($"Others have had the lock '{name}' for {timeout}.");
    }

    public IDistributedSynchronizationHandle? TryAcquire(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        clerk.Block(() => TryAcquireAsync(timeout, cancellationToken).AsTask());

    public IDistributedSynchronizationHandle Acquire(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        clerk.Block(() => AcquireAsync(timeout, cancellationToken).AsTask());
}
