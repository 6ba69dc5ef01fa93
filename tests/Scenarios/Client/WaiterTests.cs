using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>Callers that wait leave the other calls of their Clerk alone, however many they are.</summary>
public sealed class WaiterTests
{
    private const int InFlight = 16;

    private static readonly TimeSpan _minute = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(2)]
    [InlineData(100)]
    public void Waiters_for_locks_get_them_in_turn_and_cost_the_owner_of_another_nothing(int locks) =>
        Run(async (rig, cluster, clerk) =>
        {
            var rival = NewClerk(rig, cluster);
            var own = await clerk.LockAsync("own");
            var taken = await Task.WhenAll(Enumerable.Range(0, locks).Select(n => rival.LockAsync($"l{n}").AsTask()));
            var tokens = taken.Select(held => held.Token).ToArray();
            var waiters = Enumerable.Range(0, 100).Select(n => UseAsync(n % locks)).ToArray();

            await RequireQuickCallsAsync(rig, clerk, seconds: 25);

            Assert.True(own.IsHeld);
            Assert.DoesNotContain(waiters, waiter => waiter.IsCompleted);
            Assert.InRange(cluster.Leader.Watches.Count, 1, locks);
            Assert.Equal(locks + 100, (await clerk.ScanAsync("l")).Items.Count);
            foreach (var held in taken)
                await held.DisposeAsync();
            await rig.UntilAsync(() => waiters.All(waiter => waiter.IsCompletedSuccessfully), TimeSpan.FromSeconds(2));

            async Task UseAsync(int number)
            {
                await using var held = await clerk.LockAsync($"l{number}");
                Assert.True(held.Token > tokens[number]);
                tokens[number] = held.Token;
            }
        });

    [Fact]
    public void A_waiter_behind_another_one_of_its_Clerk_ends_by_its_own_time_and_token() =>
        Run(async (rig, _, clerk) =>
        {
            using var cancellation = new CancellationTokenSource();
            using var leaving = new CancellationTokenSource();
            var owner = await clerk.LockAsync("a");
            var first = clerk.LockAsync("a", cancellationToken: leaving.Token).AsTask();
            var cancelled = clerk.LockAsync("a", cancellationToken: cancellation.Token).AsTask();
            var last = clerk.LockAsync("a").AsTask();
            var began = rig.Now;

            Assert.Null(await clerk.TryLockAsync("a", TimeSpan.FromSeconds(1)));
            Assert.InRange(rig.Now - began, Rig.Ms(1000), Rig.Ms(1100));
            cancellation.Cancel();
            await rig.UntilAsync(() => cancelled.IsCanceled, Rig.Moment);
            leaving.Cancel();
            await owner.DisposeAsync();
            await rig.UntilAsync(() => first.IsCanceled && last.IsCompletedSuccessfully, Rig.Moment);
        });

    [Fact]
    public void More_watches_than_a_connection_takes_all_get_their_event_at_once() => Run(async (rig, _, clerk) =>
    {
        var next = await clerk.PutAsync("k", "1") + 1;
        var watches = Enumerable.Range(0, 5 * InFlight)
            .Select(_ => clerk.ReadEventsAsync(KvScan.Of("k"), next, _minute).AsTask()).ToArray();

        await RequireQuickCallsAsync(rig, clerk, seconds: 3);
        await clerk.PutAsync("k", "2");

        await rig.UntilAsync(() => watches.All(watch => watch.IsCompletedSuccessfully), Rig.Moment);
    });

    [Fact]
    public void Cancelled_watches_that_the_server_still_holds_do_not_fill_the_connection() =>
        Run(async (rig, _, clerk) =>
        {
            for (var round = 0; round < 20 * InFlight; round++)
            {
                using var cancellation = new CancellationTokenSource(Rig.Ms(5), rig.Platform.Time);
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => clerk
                    .ReadEventsAsync(KvScan.Of("k"), 1, Timeout.InfiniteTimeSpan, cancellation.Token).AsTask());
            }

            await RequireQuickCallsAsync(rig, clerk, seconds: 1);
            await clerk.ReadEventsAsync(KvScan.Of("k"), 1, Rig.Ms(10));
            Assert.Equal(0, clerk.Retries);
        });

    [Fact]
    public void A_watch_beyond_all_connections_gets_its_events_after_its_wait() => Run(async (rig, cluster, clerk) =>
    {
        const int Limit = (InFlight / 8) + (16 * InFlight);
        var watches = Enumerable.Range(0, Limit)
            .Select(_ => clerk.ReadEventsAsync(KvScan.Of("k"), 1, 2 * _minute).AsTask()).ToArray();

        var late = clerk.ReadEventsAsync(KvScan.Of("other"), 1, TimeSpan.FromSeconds(5)).AsTask();
        await RequireQuickCallsAsync(rig, clerk, seconds: 1);
        await clerk.PutAsync("other", "1");

        await rig.UntilAsync(() => late.IsCompleted, TimeSpan.FromSeconds(5));
        Assert.Single((await late).Changes);
        Assert.Equal(Limit, cluster.Leader.Watches.Count);
        Assert.DoesNotContain(watches, watch => watch.IsCompleted);
    });

    private static async Task RequireQuickCallsAsync(Rig rig, Clerk clerk, int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            await rig.SleepAsync(Rig.Ms(1000));
            var began = rig.Now;
            await clerk.GetAsync("x");
            await clerk.PutAsync("x", "1");
            Assert.InRange(rig.Now - began, TimeSpan.Zero, Rig.Ms(5));
        }
    }

    private static Clerk NewClerk(Rig rig, LabCluster cluster) => new(rig.Platform, new ClerkOptions
    {
        ClusterId = SimCluster.ClusterId,
        Endpoints = [cluster.AddressOf(1)],
        Rpc = new() { MaxRequestsInFlight = InFlight },
    });

    private static void Run(Func<Rig, LabCluster, Clerk, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => LabCluster.WithTimeout(options, Rig.Ms(300)) with
            {
                Rpc = new() { MaxRequestsInFlight = InFlight },
            },
        };
        await cluster.StartAsync();
        await rig.SleepAsync(Rig.Ms(1000));
        await test(rig, cluster, NewClerk(rig, cluster));
    });
}
