using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>The private store of a unit test, with leases and text.</summary>
public sealed class TestStoreTests
{
    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Each_store_is_private_and_a_lease_expires_when_the_test_says_so()
    {
        await using var store = await TestStore.StartAsync();
        await using var other = await TestStore.StartAsync();
        var lease = await store.Clerk.GrantLeaseAsync(_ttl);
        await store.Clerk.ExecuteAsync(KvRequest.Put("a", "1") with { Lease = lease.Id });
        Assert.Null(await other.Clerk.GetAsync("a"));
        await store.AdvanceAsync(_ttl);
        Assert.Equal("1", await store.Clerk.GetStringAsync("a"));
        await store.AdvanceAsync(TimeSpan.FromMilliseconds(101));
        Assert.Null(await store.Clerk.GetAsync("a"));
    }

    [Fact]
    public async Task A_held_lease_lives_until_it_is_disposed()
    {
        await using var store = await TestStore.StartAsync();
        var lease = await store.Clerk.HoldLeaseAsync(_ttl);
        await store.Clerk.ExecuteAsync(KvRequest.Put("a", "1") with { Lease = lease.Id });
        await store.AdvanceAsync(TimeSpan.FromMinutes(15));
        Assert.True(lease.IsAlive);
        Assert.NotNull(await store.Clerk.GetAsync("a"));
        await lease.DisposeAsync();
        Assert.Null(await store.Clerk.GetAsync("a"));
        Assert.False(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task The_owner_learns_that_its_lease_is_lost()
    {
        await using var store = await TestStore.StartAsync();
        await using var lease = await store.Clerk.HoldLeaseAsync(_ttl);
        await store.Clerk.RevokeLeaseAsync(lease.Id);
        await store.AdvanceAsync(_ttl / 2);
        Assert.False(lease.IsAlive);
        await Eventually.HoldsAsync("the token is canceled", () => lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Text_works_in_requests_compares_and_results()
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;
        await clerk.ExecuteAsync(KvRequest.CompareAndSwap("a", null, "ä"));
        var done = await clerk.TransactAsync(new KvTransaction(
            [new KvCompare("a", "ä"), KvCompare.Of("a", KvRelation.NotEqual, "b")],
            [KvRequest.Append("a", "ö"), KvRequest.Get("a"), KvRequest.Get("b")], []));
        Assert.Equal([null, "äö", null], done.Results.Select(result => result.GetString()));
        Assert.Equal("äö", (await clerk.CompareAndSwapAsync("a", "x", "y")).GetString());
        Assert.Equal("äö", (await clerk.ScanAsync("a")).Items[0].GetString());
    }

    [Fact]
    public void Null_and_default_still_mean_bytes()
    {
        Assert.True(KvRequest.Put("a", default).Value.IsEmpty);
        Assert.True(KvRequest.Append("a", null).Value.IsEmpty);
        Assert.Null(KvRequest.CompareAndSwap("a", null, default).Expected);
        Assert.Null(new KvCompare("a", null).Expected);
        Assert.Equal(0, KvCompare.Of("a", KvRelation.Equal, default).Expected?.Length);
    }
}
