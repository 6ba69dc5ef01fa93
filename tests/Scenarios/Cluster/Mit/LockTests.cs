using RaftKv.Client;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>Locks of Clerks, on a simulated cluster.</summary>
public sealed class LockTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _time = TimeSpan.FromSeconds(5);

    [Fact]
    public void Clients_get_a_lock_in_the_order_in_which_they_asked() => KvLab.Run(3, lab =>
    {
        lab.CheckOneLeader();
        var owners = new List<int>();
        var tokens = new List<long>();
        var jobs = new List<KvJob>();
        for (var number = 0; number < 4; number++)
        {
            var (client, own) = (lab.NewClient(), number);
            jobs.Add(client.Begin(async () =>
            {
                await using var held = await client.Clerk.LockAsync("lock", _time);
                owners.Add(own);
                tokens.Add(held.Token);
                // Longer than a lease, which must be renewed.
                await Task.Delay(2 * _time, client.Time);
                Assert.True(held.IsHeld);
            }));
            lab.Sleep(TimeSpan.FromSeconds(1));
        }

        lab.Await("all owners", () => jobs.All(job => job.IsDone), _patience);
        Assert.Equal([0, 1, 2, 3], owners);
        Assert.Equal(tokens.Order(), tokens);
        Assert.Equal(4, tokens.Distinct().Count());
    });

    [Fact]
    public void A_client_that_gives_up_leaves_nobody_waiting() => KvLab.Run(3, lab =>
    {
        var (owner, other) = (lab.NewClient(), lab.NewClient());
        var done = owner.Begin(async () =>
        {
            var held = await owner.Clerk.LockAsync("lock", _time);
            var waited = other.Begin(async () =>
            {
                Assert.Null(await other.Clerk.TryLockAsync("lock"));
                Assert.Null(await other.Clerk.TryLockAsync("lock", TimeSpan.FromSeconds(1)));
                using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(1), other.Time);
                await Assert.ThrowsAnyAsync<OperationCanceledException>(
                    () => other.Clerk.LockAsync("lock", _time, patience.Token).AsTask());
            });
            while (!waited.IsDone)
                await Task.Delay(TimeSpan.FromMilliseconds(10), owner.Time);
            await held.DisposeAsync();
            Assert.False(held.IsHeld);
            Assert.False(held.Lost.IsCancellationRequested);
            var began = owner.Time.GetTimestamp();
            await using var next = await owner.Clerk.LockAsync("lock", _time);
            Assert.InRange(owner.Time.GetElapsedTime(began), TimeSpan.Zero, _time / 2);
        });
        lab.Await("the end", () => done.IsDone, _patience);
    });

    [Fact]
    public void A_try_ends_although_each_of_its_leases_expires_too_early() => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        var done = client.Begin(async () =>
        {
            var failure = await Assert.ThrowsAsync<ClerkUnavailableException>(
                () => client.Clerk.TryLockAsync("lock", time: TimeSpan.FromMilliseconds(1)).AsTask());
            Assert.Contains("a longer time", failure.Message, StringComparison.Ordinal);
        });
        lab.Await("the end", () => done.IsDone, _patience);
    });

    [Fact]
    public void An_owner_without_servers_loses_the_lock_before_another_gets_it() => KvLab.Run(3, lab =>
    {
        var (owner, next) = (lab.NewClient(), lab.NewClient());
        ClerkLock? held = null;
        var take = owner.Begin(async () => held = await owner.Clerk.LockAsync("lock", _time));
        lab.Await("the first owner", () => take.IsDone, _patience);
        var wait = next.Begin(async () =>
        {
            await using var own = await next.Clerk.LockAsync("lock", _time);
            Assert.True(held!.Lost.IsCancellationRequested);
            Assert.True(own.Token > held.Token);
        });
        for (var server = 0; server < 3; server++)
            lab.Network.SetLinks(owner.Host.Index, server, isUp: false);
        lab.Sleep(_time / 2);
        Assert.True(held!.IsHeld);
        lab.Await("the next owner", () => wait.IsDone, _patience);
    });

    [Fact]
    public void A_lock_never_has_two_owners() => KvLab.Run(5, lab =>
    {
        // The last owner, unless its process has died.
        (KvClient Client, ClerkLock Held)? owner = null;
        var lastToken = 0L;
        var clients = Enumerable.Range(0, 4).Select(_ => lab.NewClient()).ToArray();
        var jobs = clients.Select(Begin).ToArray();
        for (var fault = 0; !jobs.All(job => job.IsDone); fault++)
        {
            Assert.InRange(fault, 0, 1000);
            lab.Sleep(200 + lab.Random(2000));
            var victim = owner?.Client ?? clients[0];
            ClientFaults.Strike(lab, victim);
            if (!jobs[Array.IndexOf(clients, victim)].IsDone && lab.Random(10) == 0)
            {
                victim.Host.Crash(isPowerLoss: false);
                victim.Host.Start();
                lab.Sleep(TimeSpan.Zero);
                if (owner?.Client == victim)
                    owner = null;
                jobs[Array.IndexOf(clients, victim)] = Begin(victim);
            }
        }

        KvJob Begin(KvClient client) => client.Begin(async () =>
        {
            for (var turn = 0; turn < 4; turn++)
            {
                await using var held = await client.Clerk.LockAsync("lock", _time);
                if (!held.IsHeld)
                    continue;
                Assert.False(owner is { } other && other.Held.IsHeld, $"c{client.Number} and c{owner?.Client.Number}");
                Assert.True(held.Token > lastToken);
                (owner, lastToken) = ((client, held), held.Token);
                // In the first turn, each client keeps the lock until a fault takes it away.
                for (var step = turn == 0 ? int.MaxValue : lab.Random(80); step > 0 && held.IsHeld; step--)
                    await Task.Delay(TimeSpan.FromMilliseconds(100), client.Time);
            }
        });
    });
}
