using Medallion.Threading;
using RaftKv.Client;
using RaftKv.DistributedLock;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.DistributedLock;

/// <summary>Checks what DistributedLock's own tests ask of every provider, with a real node.</summary>
public sealed class LockProviderTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    private static readonly TimeSpan _soon = TimeSpan.FromSeconds(30);

    private readonly RaftKvLockProvider _locks = new(node.Clerk, time: TimeSpan.FromMinutes(1));

    [Fact]
    public void A_lock_excludes_itself_but_no_other_lock()
    {
        using (var handle = _locks.TryAcquireLock("basic"))
        {
            Assert.NotNull(handle);
            Assert.Null(_locks.TryAcquireLock("basic"));
            using var other = _locks.TryAcquireLock("Basic");
            using var below = _locks.TryAcquireLock("basic/below");
            Assert.NotNull(other);
            Assert.NotNull(below);
        }

        using var again = _locks.TryAcquireLock("basic");
        Assert.NotNull(again);
    }

    [Fact]
    public async Task Others_below_its_name_do_not_hold_up_a_lock()
    {
        await node.Clerk.PutAsync("locks/room/data", "no lock");
        await using var below = await _locks.AcquireLockAsync("room/door");
        await using var handle = await _locks.TryAcquireLockAsync("room");
        Assert.NotNull(handle);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/")]
    [InlineData(@"C:\x y")]
    [InlineData("müde 😴")]
    public async Task A_lock_can_have_any_name(string name)
    {
        await using var handle = await _locks.TryAcquireLockAsync(name);
        Assert.NotNull(handle);
        Assert.Equal(name, _locks.CreateLock(name).Name);
    }

    [Fact]
    public async Task A_name_need_not_fit_into_a_key()
    {
        await using var handle = await _locks.TryAcquireLockAsync(new string('a', 1000));
        Assert.NotNull(handle);
        foreach (var name in (string[])[new('a', 1100), new('a', 1101), "a\ud83d", "a\ud83e"])
        {
            await using var first = await _locks.TryAcquireLockAsync(name);
            Assert.NotNull(first);
            Assert.Null(await _locks.TryAcquireLockAsync(name));
        }


        Assert.Throws<ArgumentNullException>(() => _locks.CreateLock(null!));
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(int.MaxValue)]
    public void Impossible_time_outs_are_refused_at_once(int seconds)
    {
        var (time, door) = (TimeSpan.FromSeconds(seconds), _locks.CreateLock("time"));
        Assert.Throws<ArgumentOutOfRangeException>(() => door.Acquire(time));
        Assert.Throws<ArgumentOutOfRangeException>(() => door.TryAcquire(time));
        Assert.Throws<ArgumentOutOfRangeException>(() => { _ = door.AcquireAsync(time).AsTask(); });
        Assert.Throws<ArgumentOutOfRangeException>(() => { _ = door.TryAcquireAsync(time).AsTask(); });
    }

    [Fact]
    public async Task An_attempt_ends_with_its_time_out_or_its_token()
    {
        var (wait, door) = (TimeSpan.FromMilliseconds(200), _locks.CreateLock("waiting"));
        await using var handle = await door.AcquireAsync();
        Assert.Throws<TimeoutException>(() => door.Acquire(wait));
        await Assert.ThrowsAsync<TimeoutException>(() => door.AcquireAsync(wait).AsTask());
        Assert.Null(door.TryAcquire(wait));
        Assert.Null(await door.TryAcquireAsync(wait));

        using var patience = new CancellationTokenSource(wait);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => door.AcquireAsync(cancellationToken: patience.Token).AsTask());
        Assert.ThrowsAny<OperationCanceledException>(() => door.Acquire(cancellationToken: patience.Token));
        var attempt = door.TryAcquireAsync(cancellationToken: patience.Token).AsTask();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => attempt);
        Assert.True(attempt.IsCanceled);
    }

    [Fact]
    public async Task Many_tasks_share_a_lock()
    {
        var (inside, tokens) = (0, new List<long>());
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => Task.Run(async () =>
        {
            await using var handle = await _locks.AcquireLockAsync("shared", _soon);
            Assert.Equal(1, Interlocked.Increment(ref inside));
            await Task.Delay(1);
            tokens.Add(handle.FencingToken());
            Assert.Equal(0, Interlocked.Decrement(ref inside));
        })));
        Assert.Equal(tokens.Order().Distinct(), tokens);
        Assert.Equal(50, tokens.Count);
    }

    [Fact]
    public async Task A_handle_can_be_released_twice_and_then_has_no_token()
    {
        var first = await _locks.AcquireLockAsync("twice");
        var lost = first.HandleLostToken;
        Assert.True(lost.CanBeCanceled);
        using (lost.Register(() => { }))
            await first.DisposeAsync();
        await using var second = await _locks.AcquireLockAsync("twice", _soon);
        first.Dispose();
        Assert.Null(await _locks.TryAcquireLockAsync("twice"));
        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => first.HandleLostToken);
    }

    [Fact]
    public async Task A_forgotten_handle_tells_its_owner_and_releases_its_lock()
    {
        var brief = new RaftKvLockProvider(node.Clerk, time: TimeSpan.FromSeconds(2));
        var lost = await ForgetAsync();
        await Eventually.HoldsAsync("the lock is free", async () =>
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
            await using var handle = await _locks.TryAcquireLockAsync("forgotten");
            return handle is not null;
        });

        await Eventually.HoldsAsync("the owner knows", () => lost.IsCancellationRequested);

        async Task<CancellationToken> ForgetAsync() => (await brief.AcquireLockAsync("forgotten")).HandleLostToken;
    }

    [Fact]
    public async Task The_owner_hears_that_it_has_lost_the_lock_when_its_client_ends()
    {
        var clerk = RaftKvClient.Connect(node.Address);
        var handle = await new RaftKvLockProvider(clerk).AcquireLockAsync("lost");
        var heard = new TaskCompletionSource();
        // This callback waits for the release. It must not run on the Clerk's own thread.
        using var registration = handle.HandleLostToken.Register(() =>
        {
            handle.Dispose();
            heard.SetResult();
        });
        await clerk.DisposeAsync();
        await heard.Task.WaitAsync(_soon);
    }

    [Fact]
    public async Task Clients_of_etcd_wait_for_the_same_lock()
    {
        var handle = await _locks.AcquireLockAsync("both");
        var theirs = node.Client.CallAsync(
            "/v3lockpb.Lock/Lock", new LockRequest { Name = EtcdNode.Bytes("locks/both") }, LockResponse.Parser);
        await Eventually.HoldsAsync(
            "both are in line", async () => (await node.Clerk.ScanAsync("locks/both/")).Items.Count == 2);
        Assert.False(theirs.IsCompleted);
        await handle.DisposeAsync();
        var key = (await theirs.WaitAsync(_soon)).Key;

        Assert.Null(await _locks.TryAcquireLockAsync("both"));
        await node.Clerk.DeleteAsync(new(key.Span));
        await using var next = await _locks.TryAcquireLockAsync("both", _soon);
        Assert.NotNull(next);
    }
}
