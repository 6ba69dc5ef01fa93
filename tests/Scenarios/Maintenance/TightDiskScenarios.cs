using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Optional work on disks that are nearly full. A segment has 64 KiB.</summary>
public sealed class TightDiskScenarios
{
    /// <summary>All keys together have about 20 KB.</summary>
    private static readonly string _value = new('v', 500);

    [Fact]
    public void A_backup_comes_from_the_member_with_room_and_fails_at_once_if_none_has() => Run(lab =>
    {
        var nodes = Fill(lab, 3, _value);
        var running = Array.ConvertAll(nodes, node => node.Node);
        var leader = nodes.Single(node => node.Server!.Replica.Raft.Role == Role.Leader);
        Array.ForEach(nodes, node => LeaveFree(node, 5000));
        var began = lab.World.Now;

        var refusal = Assert.Throws<ClerkRefusedException>(() => lab.Save(nodes));

        Assert.InRange((lab.World.Now - began).TotalSeconds, 0, 1);
        Assert.Contains("Free some space", refusal.Message);
        Assert.StartsWith($"{leader.Address} gives no backup", refusal.Message);
        Assert.Contains($"about {leader.Server!.StateMachine.StateBytes} bytes", refusal.Message);
        Assert.True(refusal.AcceptsClient);
        Assert.Equal(3, lab.Warnings.Count(line => line.Contains("no room for a backup", StringComparison.Ordinal)));
        Assert.DoesNotContain("etcdctl", refusal.Message);
        LeaveFree(leader, 1 << 20);
        lab.Ask(nodes, async clerk =>
            Assert.Equal(leader.Address, (await StoreBackup.SaveAsync(clerk, lab.Backups, "backup"))[0].Server));
        Assert.Equal(running, nodes.Select(node => node.Node));
    });

    [Fact]
    public void A_member_with_the_etcd_API_names_the_backup_that_needs_no_room() => Run(lab =>
    {
        var nodes = lab.FoundWithFlags(1);
        LeaveFree(nodes[0], 0);

        Assert.Contains("`etcdctl snapshot save`", Assert.Throws<ClerkRefusedException>(() => lab.Save(nodes)).Message);
    });

    [Theory]
    [InlineData(100_000, true)]
    [InlineData(40_000, true)]
    [InlineData(25_000, false)]
    public void A_backup_leaves_some_room_for_the_log(int freeBytes, bool isMade) => Run(lab =>
    {
        var nodes = Fill(lab, 1, _value);
        LeaveFree(nodes[0], freeBytes);

        var failure = Record.Exception(() => lab.Save(nodes));

        Assert.Equal(isMade ? null : typeof(ClerkRefusedException), failure?.GetType());
    });

    [Fact]
    public void A_backup_of_small_keys_needs_less_room_than_their_memory() => Run(lab =>
    {
        var nodes = Fill(lab, 1, "v");
        // The log keeps about 5 KB.
        LeaveFree(nodes[0], nodes[0].Server!.StateMachine.StateBytes);

        lab.Save(nodes);

        Assert.True(lab.HasBackup);
    });

    [Fact]
    public void After_a_refused_backup_the_next_snapshot_still_has_only_the_changes() => Run(lab =>
    {
        var nodes = Fill(lab, 1, _value);
        lab.Save(nodes);
        Put(lab, nodes, "before");
        LeaveFree(nodes[0], 5000);
        Assert.Throws<ClerkRefusedException>(() => lab.Save(nodes));
        LeaveFree(nodes[0], 1 << 20);
        Put(lab, nodes, "after");

        TakeSnapshot(lab, nodes[0]);

        Assert.Contains(nodes[0].Files.Names, name => name.EndsWith("-changes", StringComparison.Ordinal));
        nodes[0].Serve();
        Assert.Equal(Keys + 2, nodes[0].Server!.StateMachine.KeyCount);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public void After_a_backup_that_is_given_up_the_next_snapshot_still_has_only_the_changes(int puts) => Run(lab =>
    {
        var nodes = Fill(lab, 1, _value);
        var node = nodes[0];
        var running = node.Node;
        lab.Save(nodes);
        lab.Ask(nodes, async clerk => await clerk.GrantLeaseAsync(TimeSpan.FromHours(1)));
        for (var put = 0; put < puts; put++)
            Put(lab, nodes, $"before{put}");
        node.Size.Measured += Shrink;
        Assert.Throws<ClerkRefusedException>(() => lab.Save(nodes));
        node.Size.Measured -= Shrink;
        LeaveFree(node, 1 << 20);
        Put(lab, nodes, "after");

        TakeSnapshot(lab, node);

        Assert.Same(running, node.Node);
        Assert.Contains(node.Files.Names, name => name.EndsWith("-changes", StringComparison.Ordinal));
        node.Serve();
        Assert.Equal(Keys + puts + 1, node.Server!.StateMachine.KeyCount);
        Assert.Equal(1, node.Server.StateMachine.State.Leases.Count);

        void Shrink() => LeaveFree(node, 5000);
    });

    [Fact]
    public void An_abandoned_backup_gives_its_room_to_the_next_snapshot() => Run(lab =>
    {
        var nodes = Fill(lab, 1, "v");
        var running = nodes[0].Node;
        lab.Ask(nodes, async clerk => await clerk.ReadSnapshotAsync(nodes[0].Address).FirstAsync());
        Put(lab, nodes, "first");
        TakeSnapshot(lab, nodes[0]);
        Assert.Equal(2, nodes[0].Files.WholeSnapshotsOf(GroupId.First).Count);
        Put(lab, nodes, "second");
        LeaveFree(nodes[0], 500);

        TakeSnapshot(lab, nodes[0]);

        Assert.Same(running, nodes[0].Node);
        Assert.Single(nodes[0].Files.WholeSnapshotsOf(GroupId.First));
    });

    [Fact]
    public void A_shard_waits_until_its_new_node_has_room() => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 1);
        var target = lab.Join(nodes, 2, shards: 1);
        var running = target.Node;
        lab.PutAll(nodes, _value);
        LeaveFree(target, 5000);

        var finishMove = lab.Begin(nodes, async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk);
            await administrator.MoveAsync(1, [2]);
        });

        lab.Sleep(5_000);
        Assert.Same(running, target.Node);
        Assert.Contains(lab.Warnings, line => line.Contains("no room for the leader's", StringComparison.Ordinal));
        LeaveFree(target, 1 << 20);
        finishMove();
        Assert.Contains(KnownCluster.ServersOf(target), server => server.StateMachine.KeyCount == Keys);
    });

    [Fact]
    public void The_repair_of_a_peer_does_not_stop_a_leader_without_room() => Run(lab =>
    {
        var nodes = Fill(lab, 3, _value);
        var running = Array.ConvertAll(nodes[1..], node => node.Node);
        nodes[0].Stop();
        Array.ForEach(nodes[1..], node => LeaveFree(node, 5000));
        var options = new ClerkOptions { ClusterId = OperatorLab.Cluster, Endpoints = AddressesOf(nodes[1..]) };

        var refusal = Assert.Throws<ClerkRefusedException>(() => nodes[0].Run(
            async platform => await RepairSnapshot.ReadAsync(platform, options, nodes[0].Member, 0).CountAsync()));

        Assert.Contains(DiskFullException.Refusal, refusal.Message);
        Assert.Equal(running, nodes[1..].Select(node => node.Node));
    });

    private static Machine[] Fill(OperatorLab lab, int members, string value)
    {
        lab.SnapshotEveryEntries = 1_000_000;
        var nodes = lab.Found(members);
        lab.Sleep(2_000);
        lab.PutAll(nodes, value);
        lab.Sleep(1_000);
        return nodes;
    }

    private static void Put(OperatorLab lab, Machine[] nodes, string key) =>
        lab.Ask(nodes, async clerk => await clerk.PutAsync(key, "v"));

    private static void TakeSnapshot(OperatorLab lab, Machine node)
    {
        node.Host.Post(() => node.Server!.Replica.Snapshots.TakeNow());
        lab.Sleep(1_000);
    }

    private static void LeaveFree(Machine node, long bytes) =>
        node.Host.DiskFaults.CapacityBytes = node.Disk.Volume.UsedBytes + bytes;
}
