using Google.Protobuf;
using RaftKv.Consensus;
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

    [Fact]
    public void A_follower_uses_a_snapshot_that_it_has_received_just_before_taking_the_same()
    {
        var cluster = new QuietCluster(nodes: 3);
        var world = cluster.World;
        var leader = cluster.Servers[cluster.Leader].Replica;
        var follower = cluster.Servers[cluster.Follower].Replica;
        var second = TimeSpan.FromSeconds(1);
        world.Nodes[cluster.Leader].Post(() => leader.Snapshots.TakeNow());
        world.RunFor(second);
        var piece = cluster.Run(
            world.Nodes[cluster.Leader], () => leader.Snapshots.ReadForClientAsync(new(leader.Raft.Snapshot, 0)));
        var message = new Message(leader.Raft.Id, follower.Raft.Id, leader.Raft.Term, 1, piece!.Value);
        world.Nodes[cluster.Follower].Post(() => follower.Snapshots.Start(new() { SnapshotChunks = { message } }));
        world.RunFor(second);

        world.Nodes[cluster.Follower].Post(() => follower.Snapshots.TakeNow());
        world.RunFor(second);

        Assert.Null(world.Failure);
        Assert.Equal(leader.Raft.Snapshot, follower.Raft.Snapshot);
    }
}
