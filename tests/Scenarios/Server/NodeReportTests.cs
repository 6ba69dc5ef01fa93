using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A node reports its state truthfully: in its status, metrics, referrals and log.</summary>
public sealed class NodeReportTests
{
    private const int QuotaBytes = 50_000;

    [Fact]
    public void The_status_of_a_follower_has_its_state_and_its_connections() => Run(async (rig, cluster, clerk) =>
    {
        await clerk.PutAsync("key", new byte[5_000]);
        await rig.SleepAsync(Rig.Moment);
        var (leader, follower) = (cluster.Leader.Replica.Raft, cluster.Follower);
        var id = follower.Replica.Raft.Id;

        var status = await clerk.GetStatusAsync(FollowerOf(cluster));

        Assert.Equal((id, Role.Follower, leader.Term, leader.Id), (status.Id, status.Role, status.Term, status.Leader));
        Assert.Equal((leader.LastIndex, leader.LastIndex), (status.Commit, status.Applied));
        Assert.Equal(leader.Configuration, status.Configuration);
        Assert.InRange(status.StoreBytes, 5_000, 6_000);
        Assert.Equal((QuotaBytes, 1), (status.MaxStoreBytes, status.Sessions));
        Assert.Equal(new StateHash(leader.LastIndex, cluster.Leader.StateMachine.StateHash), status.Hashes[^1]);
        Assert.Equal(1, status.Connections!.Clients);
        Assert.InRange(status.Connections.Servers, 1, 2);
        Assert.NotEqual(0UL, status.Incarnation);
        Assert.Equal(cluster.Leader.Node.Incarnation, status.Incarnation);
    });

    [Fact]
    public void Metrics_follow_a_transfer_of_the_leadership() => Run(async (rig, cluster, clerk) =>
    {
        var (former, successor) = (cluster.Leader, cluster.Follower);
        var before = ServerMetrics.Read(successor);

        await clerk.TransferLeadershipAsync(successor.Replica.Raft.Id.Value);
        await cluster.SettleAsync();

        var (after, ofFormer) = (ServerMetrics.Read(successor), ServerMetrics.Read(former));
        string[] grown =
        [
            "etcd_server_is_leader", "etcd_server_leader_changes_seen_total", "raftkv_elections_started_total",
            "raftkv_elections_won_total", "raftkv_term", "raftkv_role leader", "raftkv_log_entries",
            "etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total",
        ];
        Assert.All(grown, name => Assert.Equal(before[name] + 1, after[name]));
        Assert.Equal((0, 1), (ofFormer["etcd_server_is_leader"], ofFormer["raftkv_role follower"]));
        Assert.Equal((1, 0), (ofFormer["etcd_server_has_leader"], ofFormer["etcd_server_is_learner"]));
        Assert.Equal(0, before["raftkv_append_entries_sent_total"]);
        Assert.InRange(after["raftkv_append_entries_sent_total"], 2, 20);
        Assert.Equal(QuotaBytes, after["etcd_server_quota_backend_bytes"]);
        Assert.Equal(0, after["raftkv_operations_total put ok"]);
    });

    [Fact]
    public void A_follower_refers_a_write_to_the_leader_and_names_the_members() => Run(async (_, cluster, _) =>
    {
        var reply = await cluster.Follower.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));

        Assert.Equal(KvStatus.NotLeader, reply.Status);
        Assert.Equal(cluster.AddressOf(cluster.Leader.Replica.Raft.Id.Value), reply.LeaderAddress);
        Assert.Equal(["host:1", "host:2", "host:3"], reply.Members!.Addresses);
    });

    [Fact]
    public void A_transfer_is_audited_once_and_each_node_logs_its_new_role() => Run(async (rig, cluster, clerk) =>
    {
        var (former, successor) = (cluster.Leader.Replica.Raft, cluster.Follower.Replica.Raft);

        await clerk.TransferLeadershipAsync(successor.Id.Value);
        await rig.SleepAsync(LabCluster.ElectionTimeout);

        Assert.Matches($"^host.*: Transferring the leadership to node {successor.Id.Value}: Ok", AuditLineIn(rig));
        AssertLoggedOnce(rig, $"{former.Id} steps down");
        AssertLoggedOnce(rig, $"{former.Id} is Follower in term {successor.Term}; leader {successor.Id}");
        AssertLoggedOnce(rig, $"{successor.Id} is Leader in term {successor.Term}");
    });

    [Fact]
    public void A_removal_is_audited_once_and_logged_by_the_node_that_leaves() => Run(async (rig, cluster, clerk) =>
    {
        var (leader, leaving) = (cluster.Leader.Replica.Raft, cluster.Follower.Replica.Raft.Id);
        rig.Host.DiskFaults.MeanLatency = Rig.Ms(20);

        var members = await clerk.ChangeMembersAsync([new MemberChange(MemberChangeKind.Remove, leaving)]);

        Assert.False(members.IsJoint);
        Assert.Equal(leader.ConfigurationAt(leader.CommitIndex), members);
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        Assert.Matches($"Removing node {leaving.Value}: Ok", AuditLineIn(rig));
        AssertLoggedOnce(rig, $"{leaving} is leaving the cluster");
    });

    [Fact]
    public void A_backup_is_audited_and_counts_when_its_last_piece_is_read() => Run(async (rig, cluster, clerk) =>
    {
        await clerk.PutAsync("key", new byte[5_000]);
        var node = cluster.Follower.Node;

        await foreach (var piece in clerk.ReadSnapshotAsync(FollowerOf(cluster)))
            Assert.Equal(piece.Offset + piece.Data.Length == piece.TotalBytes, node.LastBackupSeconds > 0);

        Assert.InRange(rig.Lines.Count(line => line.Event == "LogCall"), 1, 2);
        AssertLoggedOnce(rig, $"{node.Options.Id} has saved snapshot");
    });

    [Fact]
    public void A_full_store_does_not_log_each_write_that_it_refuses() => Run(async (rig, _, clerk) =>
    {
        for (var puts = 0; puts < 10; puts++)
            await Assert.ThrowsAsync<KvRejectedException>(() => clerk.PutAsync("key", new byte[QuotaBytes]).AsTask());

        AssertLoggedOnce(rig, "writes are refused");
    });

    private static string FollowerOf(LabCluster cluster) => cluster.Follower.Node.Options.Address;

    private static string AuditLineIn(Rig rig) => $"{Assert.Single(rig.Lines, line => line.Event == "LogCall")}";

    private static void AssertLoggedOnce(Rig rig, string words) =>
        Assert.Single(rig.Lines, line => $"{line}".Contains(words, StringComparison.Ordinal));

    private static void Run(Func<Rig, LabCluster, Clerk, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Configure = options => options with
            {
                KeyValue = new() { Limits = new() { MaxStoreBytes = QuotaBytes } },
                Storage = options.Storage with { SnapshotChunkBytes = 1_000 },
            },
        };
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        rig.Lines.Clear();
        await using var clerk = new Clerk(
            rig.Platform, new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [FollowerOf(cluster)] });
        await test(rig, cluster, clerk);
    });
}
