using FsCheck.Xunit;
using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Reaches for the key of the users from any place in a transaction.</summary>
public sealed class InternalKeyProperties
{
    /// <summary>The users lie between the second key and the third.</summary>
    private static readonly KvKey[] _neighbours = ["\0a", "\0b", "\0x", "\0y"];

    [Property(EndSize = 4)]
    public void A_scan_looks_as_if_the_key_did_not_exist(byte[] absent, Scan scan, Level[] levels) =>
        UsersLab.Run(async lab =>
        {
            await using var clerk = await ConnectOwnerOfAllAsync(lab);
            var keys = _neighbours.Except(absent.Select(place => _neighbours[place % _neighbours.Length])).ToList();
            foreach (var key in keys)
                await clerk.PutAsync(key, "v");
            var range = scan.Range;

            var result = await clerk.ExecuteAsync(Nest(KvRequest.Scan(range), levels));

            while (result.Results is [.., var last])
                result = last;
            var page = result.Page!;
            var all = keys.FindAll(key => key >= range.From && key < range.To!);
            var shown = range.CountOnly ? [] : all.Take(range.Limit > 0 ? range.Limit : all.Count).ToList();
            Assert.Equal(shown, page.Items.Select(item => item.Key));
            Assert.Equal(all.Count, page.Count);
            Assert.False(page.Next is { IsInternal: true });
            if (!range.CountOnly && shown.Count < all.Count)
                Assert.True(page.Next is { } next && next > shown[^1] && next <= all[shown.Count]);
        });

    [Property(MaxTest = 20, EndSize = 4)]
    public void Only_root_may_name_the_key_and_nobody_may_change_it(Level[] levels) => UsersLab.Run(async lab =>
    {
        await using var owner = await ConnectOwnerOfAllAsync(lab);
        await using var root = await lab.ConnectAsync("root");
        var key = UserRules.Key;
        var wide = new KvScan { From = "\0c", To = "\0s" };
        var ofKey = KvCompare.Of(key, KvTarget.Version, KvRelation.Equal, 0);
        var ofRange = KvCompare.Of(wide.From, KvTarget.Version, KvRelation.Equal, 0) with { Range = wide };
        KvRequest[] parts =
        [
            KvRequest.Get(key), KvRequest.Scan(KvScan.Of(key)), KvRequest.Put(key, "v"), KvRequest.Delete(key),
            KvRequest.DeleteRange(wide), KvRequest.Transact(new([ofKey], [], [])),
            KvRequest.Transact(new([ofRange], [], [])),
        ];

        foreach (var request in parts.Select(part => Nest(part, levels)))
        {
            await Assert.ThrowsAsync<KvRejectedException>(() => owner.ExecuteAsync(request).AsTask());
            var failure = await Record.ExceptionAsync(() => root.ExecuteAsync(request).AsTask());
            Assert.Equal(request.IsReadOnly ? null : typeof(KvRejectedException), failure?.GetType());
        }
    });

    private static async Task<Clerk> ConnectOwnerOfAllAsync(UsersLab lab)
    {
        var zero = EtcdCalls.Bytes("\0");
        var all = new Permission { PermType = Permission.Types.Type.Readwrite, Key = zero, RangeEnd = zero };
        await lab.AddUserAsync("owner", all);
        return await lab.ConnectAsync("owner");
    }

    /// <summary>Puts a request last into the list that runs, once for each level.</summary>
    private static KvRequest Nest(KvRequest request, Level[] levels) => levels.Aggregate(request, (inner, level) =>
    {
        KvRequest[] parts = level.FollowsRead ? [KvRequest.Get("k"), inner] : [inner];
        return KvRequest.Transact(level.IsElse ? new([new("absent", "v")], [], parts) : new([], parts, []));
    });

    public sealed record Level(bool IsElse, bool FollowsRead);

    public sealed record Scan(bool BeginsLate, bool EndsEarly, byte Limit, bool CountOnly)
    {
        internal KvScan Range => new()
        {
            From = BeginsLate ? "\0b" : "",
            To = EndsEarly ? "\0s" : "\0z",
            Limit = Limit % 4,
            CountOnly = CountOnly,
        };
    }
}
