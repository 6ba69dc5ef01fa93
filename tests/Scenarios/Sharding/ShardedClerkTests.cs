using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Cluster.Mit;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>A Clerk of a sharded store does what it can do for several shards, and refuses the rest.</summary>
public sealed class ShardedClerkTests
{
    [Fact]
    public void Scans_read_all_shards_in_order() => Use(async clerk =>
    {
        for (var i = 10; i < 40; i++)
            await clerk.PutAsync($"k{i}", $"{i}");
        var keys = new List<string>();
        ScanPage page;
        var range = new KvScan { Prefix = "k", Limit = 7 };
        do
        {
            page = await clerk.ScanAsync(range);
            Assert.Equal(30, (await clerk.ScanAsync(range with { CountOnly = true, From = KvKey.Empty })).Count);
            keys.AddRange(page.Items.Select(item => $"{item.Key}"));
            range = range with { From = page.Next! };
        }
        while (page.Next is not null);
        Assert.Equal(Enumerable.Range(10, 30).Select(i => $"k{i}"), keys);
    });

    [Fact]
    public void A_transaction_runs_in_one_shard() => Use(async clerk =>
    {
        var moved = await clerk.TransactAsync(new(
            [new KvCompare("{anna}from", null)],
            [KvRequest.Put("{anna}from", "1"u8.ToArray()), KvRequest.Put("{anna}to", "2"u8.ToArray())], []));
        Assert.True(moved.Succeeded);
        Assert.Equal("2", await clerk.GetStringAsync("{anna}to"));
        Assert.Equal(
            "the keys are in several shards, such as 8 and 12. Keys with the same text in braces are in one shard, "
            + "such as {anna}mail and {anna}name "
            + "(Transaction if () then (Put of 'a', Put of 'b', Put of 'c') else () was rejected).",
            await RefusalAsync(clerk, KvRequest.Transact(new(
                [], [.. "abc".Select(key => KvRequest.Put($"{key}", "1"u8.ToArray()))], []))));
    });

    [Fact]
    public void What_needs_several_shards_is_refused() => Use(async clerk =>
    {
        var range = new KvScan { Prefix = "k" };
        Assert.Contains("several shards", await RefusalAsync(clerk, KvRequest.DeleteRange(range)));
        Assert.Contains("several shards", await RefusalAsync(clerk, KvRequest.Scan(range with { Revision = 1 })));
        Assert.Contains("several shards", await RefusalAsync(clerk, KvRequest.Watch(range, 1, TimeSpan.Zero)));
        Assert.Contains("--for KEY", await RefusalAsync(clerk, KvRequest.GrantLease(TimeSpan.FromSeconds(1))));
        Assert.Contains("no common revision", await RefusalAsync(clerk, KvRequest.Compact(1)));
    });

    [Fact]
    public void One_key_has_revisions_and_can_be_watched() => Use(async clerk =>
    {
        var revision = await clerk.PutAsync("k", "old");
        await clerk.PutAsync("k", "new");
        var then = await clerk.ScanAsync(KvScan.Of("k") with { Revision = revision });
        Assert.Equal("old"u8, then.Items.Single().Value.Span);
        var events = await clerk.ReadEventsAsync(KvScan.Of("k"), revision + 1, TimeSpan.Zero);
        Assert.Equal("new"u8, events.Changes.Single().Item.Value.Span);
    });

    [Fact]
    public void A_write_that_still_waits_for_the_map_ends_with_its_Clerk() => Use(async clerk =>
    {
        // The write finds no server and pauses. Meanwhile a read in another shard brings the map.
        await using var fresh = clerk.For(clerk.Group, ["nowhere"]);
        var write = fresh.PutAsync("a", "late");
        await Task.Delay(TimeSpan.FromSeconds(2), clerk.Time);
        await fresh.ReadAsync(KvRequest.Get("b"), new ReadOptions
        {
            Consistency = ReadConsistency.Stale,
            Servers = ["n1"],
        });

        await fresh.DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => write.AsTask());
        Assert.Null(await clerk.GetStringAsync("a"));
    });

    [Fact]
    public void The_wait_for_the_map_counts_towards_the_time_out() => ShardLab.Run(1, lab =>
    {
        var client = lab.NewClient();
        lab.SetReachable(client, false);
        var read = client.Begin(() => Assert.ThrowsAnyAsync<ClerkException>(async () =>
            await client.Clerk.ReadAsync(KvRequest.Get("a"), new ReadOptions { Timeout = TimeSpan.FromSeconds(10) })));
        lab.Sleep(3000);

        // The last node still has the map, but no shard has a quorum.
        lab.Crash(1);
        lab.Crash(2);
        lab.SetReachable(client, true);

        lab.Await("the time-out", () => read.IsDone, TimeSpan.FromSeconds(8));
    });

    private static void Use(Func<Clerk, Task> use) => ShardLab.Run(1, lab =>
    {
        var job = lab.User.Begin(() => use(lab.User.Clerk));
        lab.Await("the end", () => job.IsDone);
    });

    private static async Task<string> RefusalAsync(Clerk clerk, KvRequest request) =>
        (await Assert.ThrowsAsync<KvRejectedException>(() => clerk.ExecuteAsync(request).AsTask())).Message;
}
