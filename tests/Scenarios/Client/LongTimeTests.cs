using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>Programs write a very long time where they mean "no limit".</summary>
public sealed class LongTimeTests
{
    public static TheoryData<TimeSpan> Times => [TimeSpan.FromDays(365), TimeSpan.MaxValue];

    [Theory]
    [MemberData(nameof(Times))]
    public void A_long_wait_for_a_lock_ends_with_the_lock(TimeSpan wait) => Run(async (rig, clerk) =>
    {
        var held = await clerk.LockAsync("l");
        var waiting = clerk.TryLockAsync("l", wait).AsTask();
        await rig.SleepAsync(TimeSpan.FromSeconds(1));
        await held.DisposeAsync();
        Assert.NotNull(await waiting);
    });

    [Theory]
    [MemberData(nameof(Times))]
    public void A_long_wait_for_a_change_ends_with_the_change(TimeSpan wait) =>
        Run((rig, clerk) => WatchAsync(rig, clerk, wait));

    [Fact]
    public void An_infinite_wait_for_a_change_ends_with_the_change() =>
        Run((rig, clerk) => WatchAsync(rig, clerk, Timeout.InfiniteTimeSpan));

    [Theory]
    [MemberData(nameof(Times))]
    public void A_Clerk_with_a_long_time_out_for_operations_works(TimeSpan timeout) => Run(
        (rig, clerk) => WatchAsync(rig, clerk, TimeSpan.FromSeconds(5)),
        options => options with { OperationTimeout = timeout });

    [Theory]
    [MemberData(nameof(Times))]
    public void A_Clerk_with_a_long_time_out_for_attempts_works(TimeSpan timeout) => Run(
        (rig, clerk) => WatchAsync(rig, clerk, TimeSpan.FromSeconds(5)),
        options => options with { AttemptTimeout = timeout, Rpc = new() { ConnectTimeout = timeout } });

    [Fact]
    public void The_longest_time_is_in_the_future_of_a_real_clock() =>
        Assert.Equal(long.MaxValue, Deadline.After(TimeProvider.System, TimeSpan.MaxValue));

    [Fact]
    public void An_impossible_time_is_named_as_the_cause() => Run(async (_, clerk) =>
    {
        foreach (var time in new[] { TimeSpan.MaxValue, Timeout.InfiniteTimeSpan })
        {
            var refusal = await Record.ExceptionAsync(() => clerk.HoldLeaseAsync(time).AsTask());
            Assert.Contains("is not between 1 ms and", Assert.IsType<KvRejectedException>(refusal).Message);
            refusal = await Record.ExceptionAsync(() => clerk.ExecuteAsync(KvRequest.GrantLease(time)).AsTask());
            Assert.Contains("is not between 1 ms and", Assert.IsType<KvRejectedException>(refusal).Message);
        }
    });

    [Fact]
    public void A_negative_wait_is_rejected_unless_it_rounds_to_zero() => Run(async (_, clerk) =>
    {
        Assert.Empty((await clerk.ReadEventsAsync(new(), 1, TimeSpan.FromMicroseconds(-900))).Changes);
        var failure = await Record.ExceptionAsync(() => clerk.ReadEventsAsync(new(), 1, TimeSpan.MinValue).AsTask());
        Assert.Contains("is negative", Assert.IsType<KvRejectedException>(failure).Message);
    });

    [Fact]
    public void A_lease_of_a_year_is_revoked_with_its_holder() => Run(async (_, clerk) =>
    {
        var lease = await clerk.HoldLeaseAsync(TimeSpan.FromDays(365));
        Assert.True(lease.IsAlive);
        await lease.DisposeAsync();
        Assert.Empty(await clerk.GetLeasesAsync());
    });

    private static async Task WatchAsync(Rig rig, Clerk clerk, TimeSpan wait)
    {
        // The second write waits for the session that the first one opens.
        var first = clerk.PutAsync("a", "1").AsTask();
        await clerk.PutAsync("b", "1");
        await first;
        var reading = clerk.ReadEventsAsync(KvScan.Of("k"), 1, wait).AsTask();
        await rig.SleepAsync(TimeSpan.FromSeconds(1));
        await clerk.PutAsync("k", "v");
        Assert.Single((await reading).Changes);
    }

    private static void Run(Func<Rig, Clerk, Task> test, Func<ClerkOptions, ClerkOptions>? configure = null)
    {
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 1);
            await cluster.StartAsync();
            var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [cluster.AddressOf(1)] };
            await using var clerk = new Clerk(rig.Platform, configure?.Invoke(options) ?? options);
            await test(rig, clerk);
        });
    }
}
