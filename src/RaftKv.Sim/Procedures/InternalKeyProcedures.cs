using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Procedures;

/// <summary>Writes to the keys in which the cluster keeps its own data: its users, or the map of its shards.</summary>
internal sealed class InternalKeyProcedures(Site site)
{
    private static readonly byte[] _hello = "hello"u8.ToArray();

    public bool Write()
    {
        var isSharded = site.Cluster.Shards > 0;
        var key = isSharded && site.Often("map") ? ShardMap.Key : UserRules.Key;
        List<KvRequest> writes =
        [
            KvRequest.Put(key, _hello), KvRequest.Append(key, _hello), KvRequest.CompareAndSwap(key, null, _hello),
            KvRequest.Transact(new([], [KvRequest.Put(key, _hello)], [])),
            KvRequest.Transact(new([new KvCompare(key, _hello)], [], [KvRequest.Put(key, _hello)])),
        ];
        if (!isSharded)
        {
            AddUser();
            writes.AddRange(KvRequest.Delete(key), KvRequest.DeleteRange(new KvScan { To = "a" }));
        }

        foreach (var write in site.Pick(writes, 3))
        {
            site.Say($"sends a {write}, which belongs to the cluster");
            site.RequireRejection($"a {write}", clerk => (key == UserRules.Key
                ? clerk
                : clerk.For(ShardMap.ControllerOf(GroupId.First))).ExecuteAsync(write).AsTask());
        }

        if (!isSharded && site.Often("old entry"))
            Overwrite();
        return true;
    }

    /// <summary>Proposes a put without a check, as stored logs may have one.</summary>
    private static async Task OverwriteAsync(KvServer server)
    {
        var opened = await server.ProposeAsync(new(KvRequest.OpenSession, default, new(1), new(1)));
        if (opened.Result.Session is { } session)
            await server.ProposeAsync(new(KvRequest.Put(UserRules.Key, _hello), session.Client, new(1), new(1)));
    }

    private void AddUser()
    {
        site.Say("adds a user");
        var isAdded = false;
        site.Insist("a change of the users", () => site.Ask(async clerk =>
        {
            var users = new UserStore { Enabled = true, Users = { new User { Name = "root", Roles = { "root" } } } };
            var value = StoredUsers.NextValue(users, site.Desk.Host.Platform!.Entropy);
            isAdded = (await clerk.CompareAndSwapAsync(UserRules.Key, await clerk.GetAsync(UserRules.Key), value))
                .Swapped;
        }) is null && isAdded);
    }

    private void Overwrite()
    {
        site.Settle();
        site.Say("finds an old entry in which a client has overwritten the users");
        site.Cluster.LeaderOf(0)?.Machine.Post(OverwriteAsync);
        site.Settle();
        foreach (var node in site.Cluster.Nodes)
        {
            Promise.Refusal.Require(
                node.Server?.Access?.Permits("nobody", KvRequest.Get("k0")) != true,
                $"{node.Address} lets everybody in after the users were overwritten");
        }
    }
}
