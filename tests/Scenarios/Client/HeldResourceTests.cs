using FsCheck.Xunit;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>The sessions, leases and locks that a Clerk holds at a calm server.</summary>
public sealed class HeldResourceTests
{
    private static readonly TimeSpan _ttl = TimeSpan.FromMinutes(1);

    [Property(MaxTest = 30, EndSize = 10)]
    public void Each_write_is_applied_once_and_an_idle_Clerk_keeps_one_session(Burst[] bursts) =>
        Run(async (rig, server, clerk) =>
        {
            var written = 0;
            foreach (var burst in bursts)
            {
                var writes = 1 + (burst.Writes % 8);
                await Task.WhenAll(Enumerable.Range(0, writes).Select(_ => clerk.AppendAsync("k", "v").AsTask()));
                written += writes;
                await rig.SleepAsync(_ttl + TimeSpan.FromSeconds(burst.RestSeconds));

                Assert.Equal(written, server.StateMachine.Read("k")?.Length);
                Assert.Equal(1, server.StateMachine.SessionCount);
            }

            await clerk.DisposeAsync();
            Assert.Equal(0, server.StateMachine.SessionCount);
        });

    [Fact]
    public void A_lease_costs_few_renewals_and_its_disposal_is_no_loss() => Run(async (rig, server, clerk) =>
    {
        var lease = await clerk.HoldLeaseAsync(_ttl);
        var granted = server.Replica.Applied;
        await rig.SleepAsync(_ttl * 10);
        Assert.True(lease.IsAlive);
        Assert.InRange(server.Replica.Applied - granted, 20, 100);

        await lease.DisposeAsync();

        Assert.Equal(0, server.StateMachine.LeaseCount);
        await rig.SleepAsync(_ttl);
        Assert.False(lease.IsAlive || lease.Lost.IsCancellationRequested);
    });

    [Fact]
    public void A_holder_without_a_server_gives_its_lease_up_before_it_can_end() => Run(async (rig, server, clerk) =>
    {
        var lease = await clerk.HoldLeaseAsync(_ttl);

        server.Dispose();

        await rig.SleepAsync(_ttl / 2);
        Assert.True(lease.IsAlive);
        await rig.SleepAsync((_ttl / 2) - Rig.Moment);
        Assert.True(lease is { IsAlive: false, Lost.IsCancellationRequested: true });
    });

    [Fact]
    public void A_lock_outlives_a_renewal_that_has_timed_out() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { HasOwnHosts = true };
        await cluster.StartAsync();
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [cluster.AddressOf(1)] };
        using var clerk = new Clerk(rig.Platform, options with { OperationTimeout = _ttl / 20 });
        var held = await clerk.TryLockAsync("lock", TimeSpan.Zero, _ttl);

        // The first renewal begins after a third of the time.
        rig.World.Partition([rig.Host], [cluster.HostOf(cluster.Leader)]);
        await rig.SleepAsync(_ttl / 2);
        rig.World.Heal();
        await rig.SleepAsync(_ttl * 2);

        Assert.False(held!.Lost.IsCancellationRequested);
        Assert.Equal(1, cluster.Leader.StateMachine.LeaseCount);
    });

    [Fact]
    public void A_waiter_gets_its_lock_although_the_revision_of_its_watch_is_compacted() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { HasOwnHosts = true };
        await cluster.StartAsync();
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [cluster.AddressOf(1)] };
        using var clerk = new Clerk(rig.Platform, options);
        var held = await clerk.LockAsync("lock", _ttl);
        var waiter = clerk.LockAsync("lock", _ttl).AsTask();
        await rig.SleepAsync(options.AttemptTimeout);
        await clerk.PutAsync("other", "1");
        await clerk.PutAsync("other", "2");
        await clerk.ExecuteAsync(KvRequest.Compact(cluster.Leader.StateMachine.Revision));

        // The waiter sends its watch again, with the old revision.
        rig.World.Network.BreakConnections(rig.Host.Index, cluster.HostOf(cluster.Leader).Index);
        await rig.SleepAsync(options.AttemptTimeout);
        await held.DisposeAsync();
        await rig.SleepAsync(options.AttemptTimeout);

        Assert.True(waiter.IsCompletedSuccessfully);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Callers_get_a_lock_in_order_and_one_that_has_lost_its_key_queues_again(bool secondLosesKey) =>
        Run(async (rig, server, clerk) =>
        {
            await clerk.PutAsync("lock/of another name", "v");
            var line = new List<Task<ClerkLock?>>();
            for (var callers = 0; callers < 3; callers++)
            {
                line.Add(clerk.TryLockAsync("lock", Timeout.InfiniteTimeSpan, _ttl).AsTask());
                await rig.SleepAsync(Rig.Moment);
            }

            Assert.Null(await clerk.TryLockAsync("lock", TimeSpan.Zero, _ttl));
            if (secondLosesKey)
            {
                var changes = (await clerk.ReadEventsAsync(new KvScan(), 1, default)).Changes;
                await clerk.DeleteAsync(changes.Where(change => change.Item.Lease != 0).ElementAt(1).Key);
                line.Reverse(1, 2);
            }

            foreach (var (place, next) in line.Index())
            {
                await rig.UntilAsync(() => next.IsCompleted, Rig.Moment);
                Assert.DoesNotContain(line.Skip(place + 1), later => later.IsCompleted);
                await (await next)!.DisposeAsync();
            }

            Assert.Equal(0, server.StateMachine.LeaseCount);
        });

    private static void Run(Func<Rig, KvServer, Clerk, Task> test) => Rig.Run(async rig =>
    {
        const int MostPending = 3;
        var limits = new KvLimits { MaxScanItems = 2, SessionTimeout = _ttl, MaxPendingPerSession = MostPending };
        var cluster = new LabCluster(rig, 1)
        {
            Configure = server => server with { KeyValue = new() { Limits = limits } },
        };
        await cluster.StartAsync();
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [cluster.AddressOf(1)] };
        using var clerk = new Clerk(rig.Platform, options with { MaxPendingPerSession = MostPending });
        await test(rig, cluster.Leader, clerk);
    });

    public sealed record Burst(byte Writes, byte RestSeconds);
}
