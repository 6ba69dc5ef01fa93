using Medallion.Threading;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.DistributedLock;
using RaftKv.Extensions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Extensions;

/// <summary>A client keeps its deadlines while its program blocks every thread of the pool.</summary>
[Collection(nameof(BusyPoolGroup))]
public sealed class BusyPoolTests(LocalNode node) : IClassFixture<LocalNode>
{
    private static readonly TimeSpan _deadline = TimeSpan.FromSeconds(20);

    private readonly RaftKvLockProvider _locks = new(node.Clerk, time: TimeSpan.FromSeconds(5));

    [Fact]
    public async Task An_owner_hears_of_its_loss_and_can_release_the_lock_in_the_callback()
    {
        var handle = await Task.Run(() => _locks.AcquireLock("lost"));
        var key = (await node.Clerk.ScanAsync("locks/lost/")).Items.Single();
        using var released = new ManualResetEventSlim();
        handle.HandleLostToken.Register(() =>
        {
            handle.Dispose();
            released.Set();
        });

        Assert.True(await WhilePoolIsBlockedAsync(() =>
        {
            _ = node.Clerk.RevokeLeaseAsync(key.Lease).AsTask();
            return released.Wait(_deadline);
        }));
    }

    [Fact]
    public async Task Blocking_calls_of_locks_and_the_cache_return()
    {
        using var services = new ServiceCollection().AddSingleton(node.Clerk).AddRaftKvCache().BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();

        Assert.Equal("value", await WhilePoolIsBlockedAsync(() =>
        {
            using var handle = _locks.AcquireLock("taken");
            Assert.Null(_locks.TryAcquireLock("taken"));
            cache.SetString("key", "value");
            return cache.GetString("key");
        }));
    }

    private static Task<T> WhilePoolIsBlockedAsync<T>(Func<T> action)
    {
        var gate = new ManualResetEventSlim();
        // The pool adds about two threads a second, so it does not get through these.
        for (var i = 0; i < 2000; i++)
            ThreadPool.QueueUserWorkItem(_ => gate.Wait());
        var result = Task.Factory.StartNew(action, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var hasEnded = Task.WaitAny([result], _deadline) == 0;
        gate.Set();
        Assert.True(hasEnded, "The call waits for the thread pool.");
        return result;
    }
}

/// <summary>No other test can run while the pool is blocked.</summary>
[CollectionDefinition(nameof(BusyPoolGroup), DisableParallelization = true)]
public sealed class BusyPoolGroup;
