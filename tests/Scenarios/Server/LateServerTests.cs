using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Replicas;

/// <summary>A server whose state is older than its log.</summary>
public sealed class LateServerTests
{
    [Fact]
    public void A_page_is_full_although_the_users_are_created_while_the_scan_waits()
    {
        var cluster = new QuietCluster(nodes: 1, hasEtcd: true);
        var world = cluster.World;
        var replica = cluster.Servers[0].Replica;
        var users = new UserStore { Revision = 2, Secret = ByteString.CopyFromUtf8("secret") };
        cluster.Run(clerk => clerk.PutAsync("a", "v").AsTask());
        var delay = TimeSpan.FromMilliseconds(100);
        var end = new TaskCompletionSource();
        replica.Snapshots.Delay = () => end.Task;
        world.After(delay, end.SetResult);
        world.After(delay, ((IReplicaLoop)replica).ScheduleTurn);
        var swap = cluster.Run(
            clerk => Task.FromResult(clerk.CompareAndSwapAsync(UserRules.Key, null, users.ToByteArray()).AsTask()));
        world.RunFor(delay / 2);

        var result = cluster.Run(clerk => clerk.ExecuteAsync(KvRequest.Scan(new KvScan { Limit = 1 })).AsTask());

        Assert.True(swap.IsCompletedSuccessfully);
        Assert.Equal("a", $"{Assert.Single(result.Page!.Items).Key}");
    }
}
