using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>The key of the users has the password hashes and the secret of the tokens.</summary>
public sealed class InternalKeyAccessTests
{
    private static readonly KvScan _internal = new() { Prefix = "\0raftkv/" };
    private static readonly string[] _ownKeys = ["\0a", "\0z", "a", "b"];

    private static readonly Permission _allKeys = new()
    {
        PermType = Permission.Types.Type.Readwrite,
        Key = Bytes("\0"),
        RangeEnd = Bytes("\0"),
    };

    [Fact]
    public void A_user_who_owns_all_keys_reaches_no_internal_one() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", _allKeys);
        await using var eve = await lab.ConnectAsync("eve");
        var present = lab.Server.StateMachine.Read(UserRules.Key)!.Value.ToArray();
        var guess = new KvCompare(UserRules.Key, "m"u8.ToArray()) { Relation = KvRelation.Less };
        KvRequest[] requests =
        [
            KvRequest.Get(UserRules.Key),
            KvRequest.Scan(_internal),
            KvRequest.Scan(KvScan.Of(UserRules.Key) with { Revision = 2 }),
            KvRequest.Watch(_internal, 1, TimeSpan.FromSeconds(1)),
            KvRequest.CompareAndSwap(UserRules.Key, null, present),
            KvRequest.CompareAndSwap(UserRules.Key, present, present),
            KvRequest.Delete(UserRules.Key),
            KvRequest.DeleteRange(new KvScan { To = "a" }),
            KvRequest.Transact(new([], [KvRequest.Transact(new([], [], [KvRequest.Get(UserRules.Key)]))], [])),
            KvRequest.Transact(new([guess], [], [])),
            KvRequest.Transact(new([guess with { Key = KvKey.Empty, Range = new KvScan { To = "\u0001" } }], [], [])),
        ];
        foreach (var request in requests)
        {
            var denied = await Assert.ThrowsAsync<KvRejectedException>(async () => await eve.ExecuteAsync(request));
            Assert.Contains("need the role root", denied.Message, StringComparison.Ordinal);
        }
    });

    [Theory]
    [InlineData("root")]
    [InlineData(null)]
    public void Root_and_members_reach_them_at_the_port_of_the_node_only(string? caller) => Run(async lab =>
    {
        await using var clerk = await lab.ConnectAsync(caller);
        Assert.NotNull(await clerk.GetAsync(UserRules.Key));
        Assert.Equal(UserRules.Key, Assert.Single((await clerk.ScanAsync(_internal)).Items).Key);

        var range = new RangeRequest { Key = Bytes("\0raftkv/"), RangeEnd = Bytes("\0raftkv0") };
        Assert.Empty((await lab.AsRootAsync<RangeResponse>(range)).Kvs);
    });

    [Theory]
    [InlineData("eve")]
    [InlineData("root")]
    public void A_scan_or_watch_of_all_keys_leaves_them_out_and_nothing_else(string user) => Run(async lab =>
    {
        await lab.AddUserAsync("eve", _allKeys);
        await using var clerk = await lab.ConnectAsync(user);
        foreach (var key in _ownKeys)
            await clerk.PutAsync(key, "value");

        for (var limit = 0; limit <= _ownKeys.Length; limit++)
            Assert.Equal(_ownKeys, await ScanInPagesAsync(clerk, limit));
        var counted = await clerk.ExecuteAsync(KvRequest.Scan(new KvScan { CountOnly = true }));
        Assert.Equal(_ownKeys.Length, counted.Page!.Count);
        var events = await clerk.ReadEventsAsync(new KvScan(), 1, TimeSpan.FromSeconds(1));
        Assert.Equal(_ownKeys, events.Changes.Select(change => $"{change.Key}"));
        var scanAndPut = new KvTransaction(
            [], [KvRequest.Scan(new KvScan { Limit = 2 }), KvRequest.Put("c", default)], []);
        var nested = await clerk.ExecuteAsync(KvRequest.Transact(new([], [KvRequest.Transact(scanAndPut)], [])));
        Assert.Equal(_ownKeys[..2], nested.Results![0].Results![0].Page!.Items.Select(item => $"{item.Key}"));
    });

    [Fact]
    public void A_client_cannot_claim_the_limits_of_the_etcd_API() => Run(async lab =>
    {
        await using var root = await lab.ConnectAsync("root");
        var longKey = KvRequest.Put(new string('k', 2000), default) with { IsOfEtcd = true };

        await Assert.ThrowsAsync<KvRejectedException>(async () => await root.ExecuteAsync(longKey));

        Assert.Null(lab.Server.StateMachine.Read(longKey.Key));
    });

    private static async Task<List<string>> ScanInPagesAsync(Clerk clerk, int limit)
    {
        var keys = new List<string>();
        for (var from = KvKey.Empty; from is not null;)
        {
            var page = (await clerk.ExecuteAsync(KvRequest.Scan(new KvScan { From = from, Limit = limit }))).Page!;
            var left = _ownKeys.Length - keys.Count;
            Assert.Equal(left, page.Count);
            Assert.Equal(limit == 0 ? left : Math.Min(limit, left), page.Items.Count);
            Assert.False(page.Next is { IsInternal: true });
            keys.AddRange(page.Items.Select(item => $"{item.Key}"));
            from = page.Next;
        }

        return keys;
    }
}
