using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Clusters of the same name at reused addresses.</summary>
public sealed class IdentityScenarios
{
    [Fact]
    public void A_starting_node_does_not_follow_another_cluster() => Run(lab =>
    {
        var ours = lab.Found(3);
        lab.PutAll(ours, "ours");
        Stop(ours);

        // The other cluster believes that its node 3 has the address of ours.
        Machine[] theirs = [lab.NewMachine(1), lab.NewMachine(2)];
        foreach (var machine in theirs)
            Init(machine, MembersOf([.. theirs, ours[2]]));
        for (var term = 0; term < 4; term++)
        {
            Serve(theirs);
            lab.PutAll(theirs, "theirs");
        }

        StaysAlone(lab, ours[2]);
        Stop(theirs);
        ours[0].Serve();
        lab.CheckAll(ours, "ours");
    });

    [Fact]
    public void An_old_node_does_not_follow_the_cluster_that_was_restored_at_the_same_addresses() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "saved");
        lab.Save(nodes);
        var old = nodes[2].Server!.Node.Founding;
        lab.Restore(nodes);
        var restored = Assert.Single(nodes.Select(node => node.Server!.Node.Founding).Distinct());
        Assert.NotEqual(old, restored);
        lab.PutAll(nodes, "restored");

        nodes[2].Directory = "data";
        StaysAlone(lab, nodes[2]);
        Assert.Equal(old, nodes[2].Server!.Node.Founding);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_client_never_uses_another_cluster_at_an_address_that_its_endpoints_name(int shards) => Run(lab =>
    {
        var nodes = FoundWithForeignFirstNode(lab, shards);

        // Until they have elected a leader, the endpoints send the client to all members.
        Stop(nodes[1..]);
        foreach (var node in nodes[1..])
            node.Serve();
        lab.CheckAll(nodes[1..], "ours");
    });

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_backup_never_comes_from_another_cluster_at_the_address_of_a_member(int shards) => Run(lab =>
    {
        var nodes = FoundWithForeignFirstNode(lab, shards);

        lab.Save(nodes[1..]);
        var doubt = Assert.Throws<ClerkRefusedException>(() => lab.Save(nodes));
        Assert.Contains("different clusters of the same name: [m1] and [m2, m3]", doubt.Message);
        Stop(nodes);
        Machine[] restored = [lab.NewMachine(1)];
        lab.Restore(restored);
        lab.CheckAll(restored, "ours");
    });

    [Fact]
    public void A_refusal_is_forgotten_when_the_mistake_is_corrected() => Run(lab =>
    {
        var nodes = lab.Found(1);
        var newcomer = lab.NewMachine(4);
        newcomer.Serve(joins: true);
        lab.Ask(nodes, clerk => Assert.ThrowsAsync<KvRejectedException>(() => AddAsync(clerk, 5)));
        Assert.NotEmpty(newcomer.Server!.Node.RefusedServers.Latest);

        lab.Ask(nodes, clerk => AddAsync(clerk, 4));

        Assert.Empty(newcomer.Server.Node.RefusedServers.Latest);

        async Task AddAsync(Clerk clerk, int id) =>
            await clerk.ChangeMembersAsync([new(MemberChangeKind.AddLearner, new NodeId(id), newcomer.Address)]);
    });

    [Fact]
    public void An_old_node_does_not_follow_the_recovered_cluster() => Run(lab =>
    {
        var nodes = lab.Found(3);
        var newcomer = lab.NewMachine(4);
        newcomer.Serve(joins: true);
        lab.PutAll(nodes, "old");
        Stop(nodes);
        lab.Recover(nodes[0], StoreBackup.UsualRevisionBump);
        Add(lab, [nodes[0]], newcomer);
        lab.Await("the data", () => newcomer.Server!.StateMachine.KeyCount == Keys);

        // The directory of the old cluster's node 4 comes back at this address.
        newcomer.Directory = "old";
        Init(newcomer, MembersOf([.. nodes, newcomer]));
        StaysAlone(lab, newcomer);
    });

    [Fact]
    public void A_blank_node_that_two_clusters_add_belongs_to_one_of_them() => Run(lab =>
    {
        Machine[][] clusters = [lab.Found(1), lab.Found(1)];
        var blank = lab.NewMachine(2);
        for (var i = 0; i < clusters.Length; i++)
        {
            lab.PutAll(clusters[i], $"{i}");
            Add(lab, clusters[i], blank);
        }

        blank.OpenDelay = TimeSpan.FromSeconds(1);
        blank.Serve(joins: true);
        lab.Sleep(5_000);
        var founding = blank.Server!.Node.Founding;
        var own = Assert.Single(clusters, cluster => cluster[0].Server!.Node.Founding == founding);
        var other = Assert.Single(clusters, cluster => cluster != own);
        for (var start = 0; start < 2; start++)
        {
            lab.PutAll(other, "other");
            lab.Sleep(5_000);
            Assert.Equal(own[0].Server!.StateMachine.StateHash, blank.Server!.StateMachine.StateHash);
            Assert.Contains("another cluster", other[0].Server!.Node.Links.RefusalOf(blank.Member.Id));
            blank.Serve();
        }
    });

    [Fact]
    public void A_blank_node_refuses_other_clusters_from_the_first_message_on() => Run(lab =>
    {
        var (first, second) = (lab.Found(1), lab.Found(1));
        var blank = lab.NewMachine(2);
        Add(lab, first, blank);
        blank.Serve(joins: true);
        var raft = blank.Server!.Replica.Raft;
        lab.Await("the first message", () => raft.Leader != NodeId.None);
        Stop(first);
        Assert.Equal(LogIndex.Zero, raft.Log.LastIndex);

        Add(lab, second, blank);
        lab.Sleep(5_000);
        Assert.Equal(LogIndex.Zero, raft.Log.LastIndex);
        Assert.Contains("another cluster", second[0].Server!.Node.Links.RefusalOf(blank.Member.Id));
    });

    [Fact]
    public void A_node_that_has_joined_keeps_its_shards_when_another_store_takes_the_addresses() => Run(lab =>
    {
        var founders = lab.Found(1, shards: 2);
        var joined = lab.Join(founders, 2, shards: 2, moved: 1);
        lab.PutAll(founders, "old");
        lab.Save(founders);
        var old = joined.Server!.Node.Founding;
        joined.Stop();
        lab.Restore(founders);

        joined.OpenDelay = TimeSpan.FromSeconds(1);
        joined.Serve(others: founders);
        lab.Sleep(10_000);
        Assert.Equal(old, joined.Server!.Node.Founding);
        Assert.Null(joined.Shards!.Map);

        founders[0].Directory = "data";
        founders[0].Serve();
        lab.CheckAll(founders, "old");
    });

    [Fact]
    public void A_blank_controller_does_not_join_another_store_while_the_shards_of_its_node_start() => Run(lab =>
    {
        var ours = lab.Found(1, shards: 2);
        var joined = lab.Join(ours, 2, shards: 2, moved: 1);
        lab.PutAll(ours, "ours");
        Stop([.. ours, joined]);
        var theirs = lab.Found(1, shards: 2);
        Add(lab, theirs, joined);

        StaysAlone(lab, joined);
        Assert.Equal(LogIndex.Zero, joined.Server!.Replica.Raft.Log.LastIndex);
    });

    [Fact]
    public void A_Clerk_inside_a_node_does_not_write_to_another_cluster() => Run(lab =>
    {
        var (ours, theirs) = (lab.Found(1), lab.Found(1));
        ours[0].Post(async server =>
        {
            await using var clerk = new Clerk(server.Node.Platform, new ClerkOptions
            {
                ClusterId = OperatorLab.Cluster,
                Endpoints = AddressesOf(theirs),
                Founding = () => server.Node.Founding,
            });
            await Assert.ThrowsAsync<ClerkRefusedException>(async () => await clerk.PutAsync("key", "ours"));
        });
    });

    [Fact]
    public void A_repair_passes_over_another_cluster_at_the_address_of_a_member() => Run(lab =>
    {
        var nodes = lab.Found(5);
        lab.PutAll(nodes, "ours");
        nodes[0].Directory = "theirs";
        Init(nodes[0], MembersOf([nodes[0]]));
        nodes[0].Serve();
        lab.Sleep(2_000);
        var damaged = nodes[4];
        damaged.Stop();
        var segment = damaged.Files.Names.Last(name => name.StartsWith("wal-", StringComparison.Ordinal));
        damaged.Files.Write(segment, damaged.Files.Read(segment)[..10]);

        damaged.Serve();
        Assert.Equal(Keys, damaged.Server!.StateMachine.KeyCount);
    });

    [Fact]
    public void A_node_does_not_join_a_sharded_store_at_the_address_of_another() => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 2);
        lab.Ask(nodes, async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk);
            var refused = await Assert.ThrowsAsync<KvRejectedException>(
                () => administrator.JoinAsync([new ShardNode(2, nodes[0].Address)]));
            Assert.Contains("The nodes 1 and 2 would have the same address m1", refused.Message);
        });
    });

    /// <summary>Adds a learner without asking it.</summary>
    private static void Add(OperatorLab lab, Machine[] cluster, Machine machine) => lab.Ask(cluster, async clerk =>
        await clerk.ChangeMembersAsync(
            [new MemberChange(MemberChangeKind.AddLearner, machine.Member.Id, machine.Address)], force: true));

    /// <summary>Starts a node slowly, while only the leader of another cluster sends it messages.</summary>
    private static void StaysAlone(OperatorLab lab, Machine machine)
    {
        machine.OpenDelay = TimeSpan.FromSeconds(1);
        machine.Serve();
        var raft = machine.Server!.Replica.Raft;
        var (term, last) = (raft.Term, raft.Log.LastIndex);
        lab.Sleep(10_000);
        Assert.Equal((NodeId.None, term, last), (raft.Leader, raft.Term, raft.Log.LastIndex));
        Assert.NotEmpty(machine.Server.Node.RefusedServers.Latest);
    }

    private static Machine[] FoundWithForeignFirstNode(OperatorLab lab, int shards)
    {
        var nodes = lab.Found(3, shards);
        lab.PutAll(nodes, "ours");
        nodes[0].Directory = "theirs";
        Init(nodes[0], MembersOf([nodes[0]]), shards);
        nodes[0].Serve();
        lab.PutAll([nodes[0]], "theirs");
        return nodes;
    }
}
