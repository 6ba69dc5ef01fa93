using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.Hosting;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Writes to the keys in which a cluster keeps its own data.</summary>
public sealed class InternalKeyScenarios
{
    private static readonly KvKey _key = UserRules.Key;
    private static readonly byte[] _hello = "hello"u8.ToArray();

    [Fact]
    public void No_write_of_a_client_damages_the_users() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.Ask(nodes, async clerk =>
        {
            // Without users, a range may cover their key. Other keys may begin with a zero byte.
            await clerk.PutAsync("\0mine", "");
            Assert.True((await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan()))).Succeeded);
            var users = await AddUserAsync(clerk);
            KvRequest[] writes =
            [
                KvRequest.Put(_key, _hello), KvRequest.Put(_key, default), KvRequest.Put("\0raftkv/other", _hello),
                KvRequest.Append(_key, _hello), KvRequest.Delete(_key), KvRequest.DeleteRange(new KvScan()),
                KvRequest.CompareAndSwap(_key, users, _hello), KvRequest.CompareAndSwap(_key, users, default),
            ];
            foreach (var write in writes)
            {
                var nested = KvRequest.Transact(new([], [], [KvRequest.Transact(new([], [write], []))]));
                await RefusedAsync(clerk, write, "belong to the cluster itself");
                if (write.CanBePart)
                    await RefusedAsync(clerk, nested, "belong to the cluster itself");
            }

            await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { From = "\x01" }));
            Assert.Equal(users, (await clerk.GetAsync(_key))!.Value.ToArray());
        });
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_log_with_overwritten_users_opens_and_the_earlier_users_stay(bool hadUsers) => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "kept");
        if (hadUsers)
            lab.Ask(nodes, AddUserAsync);
        Overwrite(nodes);
        Stop(nodes);
        Serve(nodes);
        lab.CheckAll(nodes, "kept");
        lab.Sleep(5_000);

        // The leader has written the users back, so they do not depend on the history.
        lab.Ask(nodes, async clerk => await clerk.ExecuteAsync(KvRequest.Compact(await clerk.PutAsync("last", ""))));
        lab.Sleep(1_000);
        Serve(nodes);
        lab.Sleep(5_000);
        foreach (var users in nodes.Select(UsersOf))
            Assert.Equal((hadUsers, hadUsers ? 1 : 0), (users.Enabled, users.Users.Count));
    });

    [Fact]
    public void Nobody_has_a_permission_while_overwritten_users_are_unknown() => Run(lab =>
    {
        var nodes = lab.Found(1);
        lab.Ask(nodes, AddUserAsync);
        Overwrite(nodes);
        // The recovery ends the history.
        lab.Recover(nodes[0], bump: 1000);
        lab.Sleep(5_000);
        Assert.False(nodes[0].Server!.Node.Access!.Permits("root", KvRequest.Get("key")));

        lab.Ask(nodes, async clerk => await clerk.DeleteAsync(_key));
        Assert.False(UsersOf(nodes[0]).Enabled);
    });

    [Fact]
    public void No_write_of_a_client_damages_the_map_of_the_shards() => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 2);
        lab.PutAll(nodes, "kept");
        lab.Ask(nodes, async clerk =>
        {
            var map = (await clerk.GetShardMapAsync())!;
            await using var controller = clerk.For(ShardMap.ControllerOf(GroupId.First));
            KvRequest[] writes =
            [
                KvRequest.Put(ShardMap.Key, _hello), KvRequest.Delete(ShardMap.Key), KvRequest.Put("other", _hello),
                KvRequest.Put(ShardMap.Key, (map with { Version = 9, Shards = [[1]] }).Encode()),
                KvRequest.Put(ShardMap.Key, Encoding.UTF8.GetBytes(
                    """{"version":9,"nodes":[null],"shards":[null,null]}""")),
            ];
            foreach (var write in writes)
                await RefusedAsync(controller, write, "nothing but the map");
        });
        Serve(nodes);
        lab.CheckAll(nodes, "kept");
    });

    /// <summary>Its node may have forgotten the rules by which a value of the users is valid.</summary>
    [Fact]
    public void A_leader_that_has_stopped_judges_no_write() => Run(lab =>
    {
        var node = lab.Found(1)[0];
        lab.PutAll([node], "kept");
        KvReply? reply = null;

        node.Post(async server =>
        {
            server.Replica.Dispose();
            reply = await server.ExecuteAsync(new(KvRequest.Put(_key, _hello), new(1), new(1), new(1)));
        });
        lab.Await("the reply", () => reply is not null);

        Assert.Equal(KvStatus.NotLeader, reply!.Status);
    });

    private static UserStore UsersOf(Machine node) => ((ClerkAccess)node.Server!.Node.Access!).Rules.Current!;

    private static async Task<byte[]> AddUserAsync(Clerk clerk)
    {
        var root = new User { Name = "root", Roles = { "root" } };
        var users = StoredUsers.NextValue(new UserStore { Enabled = true, Users = { root } }, new OsEntropy());
        Assert.True((await clerk.ExecuteAsync(KvRequest.CompareAndSwap(_key, null, users))).Succeeded);
        return users;
    }

    private static async Task RefusedAsync(Clerk clerk, KvRequest write, string reason)
    {
        var refused = await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.ExecuteAsync(write));
        Assert.Contains(reason, refused.Message);
    }

    /// <summary>Proposes two puts without a check, as the leader of an earlier release does.</summary>
    private static void Overwrite(Machine[] nodes) =>
        nodes.Single(node => node.Server!.Replica.Raft.Role == RaftKv.Consensus.Role.Leader).Post(async server =>
        {
            var opened = await server.ProposeAsync(new(KvRequest.OpenSession, default, new(1), new(1)));
            for (var number = 1UL; number <= 2; number++)
            {
                var put = KvRequest.Put(_key, Encoding.UTF8.GetBytes($"hello {number}"));
                var reply = await server.ProposeAsync(new(put, opened.Result.Session!.Client, new(number), new(1)));
                Assert.Equal(KvStatus.Ok, reply.Status);
            }
        });
}
