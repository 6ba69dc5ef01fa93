using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A server whose state is older than its log.</summary>
public sealed class LateServerTests
{
    [Fact]
    public void A_page_is_full_although_the_users_are_created_while_the_scan_waits() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { Etcd = new() };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        var users = new UserStore { Revision = 2, Secret = ByteString.CopyFromUtf8("secret") };
        await clerk.PutAsync("a", "v");
        var hold = ApplyHold.On(cluster.Leader.Replica);
        var swap = clerk.CompareAndSwapAsync(UserRules.Key, null, users.ToByteArray()).AsTask();
        await rig.SleepAsync(Rig.Moment);
        var scan = clerk.ExecuteAsync(KvRequest.Scan(new KvScan { Limit = 1 })).AsTask();
        await rig.SleepAsync(Rig.Moment);

        hold.Dispose();

        Assert.Equal("a", $"{Assert.Single((await scan).Page!.Items).Key}");
        Assert.True(swap.IsCompletedSuccessfully);
    });

    [Fact]
    public void A_follower_uses_a_snapshot_that_it_has_received_just_before_taking_the_same() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        var leader = cluster.Leader.Replica;
        var follower = cluster.Follower.Replica;
        leader.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
        var piece = await leader.Backups.ReadAsync(new(leader.Raft.Snapshot, 0));
        var message = new Message(leader.Raft.Id, follower.Raft.Id, leader.Raft.Term, 1, piece!.Value);
        follower.SnapshotTransfers.Start(new() { SnapshotChunks = { message } });
        await rig.SleepAsync(Rig.Moment);

        follower.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(leader.Raft.Snapshot, follower.Raft.Snapshot);
    });
}
