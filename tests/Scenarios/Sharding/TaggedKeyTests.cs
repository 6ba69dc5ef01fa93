using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Maintenance;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

/// <summary>Ranges, leases and locks live in the shard of their tag.</summary>
public sealed class TaggedKeyTests
{
    private const int Shards = 4;

    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(5);

    [Fact]
    public void A_tag_needs_no_other_shard() => OperatorLab.Run(lab =>
    {
        var store = lab.Found(1, shards: 2);
        lab.Join(store, id: 2, shards: 2, moved: 3 - ShardMap.ShardOf("{a}", 2)).Stop();

        lab.Ask(store, async clerk =>
        {
            var range = new KvScan { Prefix = "x/{a}/" };
            await using var held = await clerk.LockAsync("{a}job");
            await clerk.PutAsync("x/{a}/1", "");
            var revision = await clerk.PutAsync("x/{a}/{b}", "");
            Assert.Equal(revision, (await clerk.ScanAsync(range)).Revision);
            await clerk.ExecuteAsync(KvRequest.DeleteRange(range));
            var events = await clerk.ReadEventsAsync(range, revision + 1, TimeSpan.Zero);
            Assert.Equal([true, true], events.Changes.Select(change => change.IsDelete));
            Assert.Equal(2, (await clerk.ScanAsync(range with { Revision = revision })).Count);
            await Assert.ThrowsAsync<ClerkUnavailableException>(() => clerk.ScanAsync("x/{a").AsTask());
        });
    }, seeds: 1);

    [Theory]
    [InlineData("{a")]
    [InlineData("{}")]
    public void A_prefix_without_a_whole_tag_is_read_from_all_shards(string prefix) => Use(Shards, async clerk =>
    {
        string[] keys = [.. Enumerable.Range(0, 10).Select(number => prefix + number + "}")];
        foreach (var key in keys)
            await clerk.PutAsync(key, "");

        Assert.Equal(keys, (await clerk.ScanAsync(prefix)).Items.Select(item => $"{item.Key}"));
    });

    [Theory]
    [InlineData(0)]
    [InlineData(Shards)]
    public void Leases_for_keys_are_listed_renewed_and_ended(int shards) => Use(shards, async clerk =>
    {
        await using var held = await clerk.HoldLeaseForAsync("{kept}", _ttl);
        await clerk.ExecuteAsync(KvRequest.Put("{kept}1", "") with { Lease = held.Id });
        List<long> ids = [held.Id];
        foreach (var key in Enumerable.Range(0, 8).Select(number => $"key{number}"))
        {
            ids.Add((await clerk.GrantLeaseForAsync(key, _ttl)).Id);
            await clerk.ExecuteAsync(KvRequest.Put(key, "") with { Lease = ids[^1] });
            await clerk.UpdateStringAsync(key, _ => "updated");
            Assert.Equal(key, $"{(await clerk.GetLeaseAsync(ids[^1]))!.Keys.Single()}");
        }

        Assert.Equal(ids.Order(), (await clerk.GetLeasesAsync()).Select(lease => lease.Id));
        await Task.Delay(2 * _ttl, clerk.Time);
        Assert.Equal("{kept}1", $"{Assert.Single((await clerk.ScanAsync("")).Items).Key}");
        Assert.True(await clerk.RevokeLeaseAsync(held.Id));
        Assert.Null(await clerk.GetAsync("{kept}1"));
    });

    [Fact]
    public void A_lease_of_another_shard_does_not_count_as_expired() => Use(Shards, async clerk =>
    {
        var lease = await clerk.GrantLeaseForAsync("a", _ttl);
        var key = Enumerable.Range(0, 20).Select(number => $"key{number}")
            .First(each => ShardMap.ShardOf(each, Shards) != ShardMap.ShardOf("a", Shards));
        var put = KvRequest.Put(key, "") with { Lease = lease.Id };

        foreach (var request in new[] { put, KvRequest.Transact(new([], [put], [])) })
        {
            var refused = await Assert.ThrowsAsync<KvRejectedException>(() => clerk.ExecuteAsync(request).AsTask());
            Assert.Null(refused.Refusal);
            Assert.Contains("GrantLeaseForAsync", refused.Message, StringComparison.Ordinal);
        }
    });

    [Theory]
    [InlineData("job", "^{536acdd9}job/")]
    [InlineData("job{", "^{[0-9a-f]{8}}job{/")]
    [InlineData("{}job", "^{[0-9a-f]{8}}{}job/")]
    [InlineData("{}{a}", "^{[0-9a-f]{8}}{}{a}/")]
    [InlineData("}{", "^{[0-9a-f]{8}}}{/")]
    [InlineData("jobs/{a}", "^jobs/{a}/")]
    public void A_lock_of_any_name_has_one_owner(string name, string keyPattern) => Use(Shards, async clerk =>
    {
        var first = await clerk.LockAsync(name);
        Assert.Matches(keyPattern, $"{Assert.Single((await clerk.ScanAsync("")).Items).Key}");
        await using var rival = clerk.For(clerk.Group);
        for (var attempt = 0; attempt < 8; attempt++)
            Assert.Null(await rival.TryLockAsync(name));

        var waiting = rival.LockAsync(name);
        await Task.Delay(_ttl, clerk.Time);
        await first.DisposeAsync();

        await using var second = await waiting;
        Assert.True(second.Token > first.Token);
    });

    [Theory]
    [InlineData(997)]
    [InlineData(1007)]
    public void The_longest_names_of_a_plain_store_stay_separate_locks(int length) => Use(Shards, async clerk =>
    {
        await using var held = await clerk.LockAsync("a".PadLeft(length));
        await using var other = await clerk.TryLockAsync("b".PadLeft(length));
        Assert.NotNull(other);
        Assert.Null(await clerk.TryLockAsync("a".PadLeft(length)));
    });

    [Fact]
    public void A_plain_store_gets_no_question_no_tag_and_no_chosen_id() => OperatorLab.Run(lab =>
    {
        var node = lab.Found(1)[0];
        var requests = new List<KvRequest>();
        lab.Ask([node], async clerk =>
        {
            var options = new ClerkOptions { ClusterId = OperatorLab.Cluster, Endpoints = [node.Address] };
            await clerk.PutAsync("ready", "");
            using var channel = new RaftKv.Rpc.RpcChannel(
                clerk.Platform, options.CreateIdentity(), node.Address, default, options.Rpc);
            await using var tapped = Clerk.InNode(clerk.Platform, options, node.Address, async command =>
            {
                requests.Add(command.Request);
                return (await channel.CallAsync(command, _ttl, CancellationToken.None)).Reply!;
            });
            await using var held = await tapped.LockAsync("job");
        });

        var id = $"{requests[2].Lease:x}";
        string[] expected =
        [
            "OpenSession", "GrantLease 0", $"Put of 'job/{id}'", "Scan of 'job/*'", $"RevokeLease {id}", "CloseSession",
        ];
        Assert.Equal(expected, requests.Select(request => $"{request}"));
    }, seeds: 1);

    private static void Use(int shards, Func<Clerk, Task> use) =>
        OperatorLab.Run(lab => lab.Ask(lab.Found(1, shards), use), seeds: 1);
}
