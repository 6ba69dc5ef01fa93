using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Startup;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A new node enters the cluster of the members that its options name.</summary>
public sealed class JoiningScenarios
{
    [Theory]
    [InlineData("serve")]
    [InlineData("etcd")]
    [InlineData("class")]
    public void A_new_node_ignores_another_cluster_that_dials_first_also_after_a_restart(string command) => Run(lab =>
    {
        var right = lab.FoundWithFlags(1);
        var wrong = lab.FoundWithFlags(1);
        var joiner = lab.NewMachine(2);
        Announce(lab, wrong, joiner);
        Announce(lab, right, joiner);
        if (command == "etcd")
            GiveFlags(joiner, [.. right, joiner], isNew: false);
        if (command == "class")
            joiner.Configure = options =>
                options with { Plan = MemberPlan.OfClass(joiner.Member.Id, [right[0].Member, joiner.Member]) };
        lab.SetRefusals(right, [joiner], refuses: true);

        joiner.Serve(joins: true, others: right);
        lab.Sleep(3_000);
        Stop(right);
        joiner.Serve(joins: true, others: right);
        lab.Sleep(10_000);

        Assert.True(joiner.Server!.Replica.Raft.IsBlank);
        Assert.Contains(lab.Warnings, line => line.Contains($"this node ignores {wrong[0].Address}, which belongs"));
        lab.SetRefusals(right, [joiner], refuses: false);
        Serve(right);
        AwaitJoin(lab, joiner, right);
    });

    [Fact]
    public void A_named_member_that_knows_only_its_incarnation_confirms_no_caller_without_one() => Run(lab =>
    {
        var right = lab.Found(1);
        lab.PutAll(right, new string('v', 2_000));
        var blank = lab.NewMachine(3);
        lab.World.Network.Link(right[0].Host.Index, blank.Host.Index).Conditions = new() { BytesPerSecond = 4_000 };
        blank.Serve(joins: true, others: right);
        Announce(lab, right, blank);
        lab.Sleep(3_000);
        var joiner = lab.NewMachine(4);
        joiner.Serve(joins: true, others: [.. right, blank]);
        lab.Sleep(2_000);

        // This founder needs the joiner's vote, so its cluster never gets an incarnation.
        var wrong = lab.NewMachine(1);
        Init(wrong, MembersOf([wrong, joiner]));
        wrong.Serve();
        lab.Sleep(5_000);

        Assert.Equal(0UL, joiner.Server!.Node.Identity.Required);
        Announce(lab, right, joiner);
        AwaitJoin(lab, joiner, right);
    });

    [Fact]
    public void A_voter_without_data_sends_a_reader_elsewhere_at_once() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.Sleep(3_000);
        var wiped = nodes.First(node => node.Server!.Replica.Raft.Role != Role.Leader);
        wiped.Stop();
        wiped.Directory = "empty";
        wiped.Serve(joins: true, others: nodes);
        lab.Sleep(5_000);
        Assert.NotEqual(NodeId.None, wiped.Server!.Replica.Raft.Leader);
        Assert.Equal(0, ServerMetrics.Read(wiped.Server)["etcd_server_has_leader"]);
        KvReply? reply = null;

        wiped.Host.Post(async () => reply = await wiped.Server.ExecuteAsync(LabCluster.Command(KvRequest.Get("k"))));
        lab.World.RunFor(Rig.Moment);

        Assert.Equal(KvStatus.NotLeader, reply?.Status);
    });

    [Fact]
    public void A_new_node_waits_for_the_answer_of_a_slow_member() => Run(lab =>
    {
        var right = lab.Found(1);
        var wrong = lab.Found(1);
        var joiner = lab.NewMachine(2);
        Announce(lab, wrong, joiner);
        right[0].Host.Pause();

        joiner.Serve(joins: true, others: right);
        lab.Sleep(1_000);
        right[0].Host.Resume();

        Announce(lab, right, joiner);
        AwaitJoin(lab, joiner, right);
    });

    [Theory]
    [InlineData("closed port")]
    [InlineData("silent host")]
    [InlineData("new node")]
    public void A_node_whose_options_name_no_living_member_follows_no_caller(string named) => Run(lab =>
    {
        var cluster = lab.Found(1);
        var joiner = lab.NewMachine(2);
        var other = lab.NewMachine(3);
        if (named == "closed port")
            other.Stop();
        else
            other.Serve(joins: true);
        if (named == "silent host")
            other.Host.Crash(isPowerLoss: true);

        joiner.Serve(joins: true, others: other);

        Change(MemberChangeKind.AddLearner);
        lab.Sleep(10_000);

        Assert.True(joiner.Server!.Replica.Raft.IsBlank);
        Assert.Contains(lab.Warnings, line => line.Contains($"ignores {cluster[0].Address} until a member"));
        joiner.Serve(joins: true, others: cluster);
        lab.Sleep(3_000);
        Change(MemberChangeKind.Promote);

        void Change(MemberChangeKind kind) =>
            lab.Ask(cluster, async clerk => await clerk.ChangeMembersAsync([new(kind, new(2), joiner.Address)]));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_waiting_node_follows_a_restore_of_the_member_that_it_names(bool namesLeader) => Run(lab =>
    {
        var cluster = lab.Found(2);
        lab.PutAll(cluster, "saved");
        lab.Save(cluster);
        var joiner = lab.NewMachine(3);
        joiner.Serve(joins: true, others: cluster[0]);
        lab.Sleep(2_000);

        lab.Restore(cluster);

        lab.Ask(cluster, async clerk => await clerk.TransferLeadershipAsync(namesLeader ? 1 : 2));
        Announce(lab, cluster, joiner);
        AwaitJoin(lab, joiner, cluster);
        Assert.DoesNotContain(lab.Warnings, line => line.Contains("this node ignores"));
    });

    [Fact]
    public void A_node_advises_no_removal_while_the_restored_member_that_it_names_is_down() => Run(lab =>
    {
        var cluster = lab.Found(5);
        lab.PutAll(cluster, "saved");
        lab.Save(cluster);
        var joiner = lab.NewMachine(6);
        joiner.Serve(joins: true, others: cluster[0]);
        lab.Sleep(2_000);
        lab.Restore(cluster);
        cluster[0].Stop();

        Announce(lab, cluster, joiner);

        lab.Await("a warning", () => lab.Warnings.Exists(line => line.Contains("confirms that cluster")));
        cluster[0].Serve();
        AwaitJoin(lab, joiner, cluster);
        Assert.DoesNotContain(lab.Warnings, line => line.Contains("Remove this node"));
    });

    [Fact]
    public void A_new_member_reports_its_leader_while_it_receives_the_snapshot() => Run(lab =>
    {
        var cluster = lab.Found(1);
        lab.PutAll(cluster, new string('v', 2_000));
        var joiner = lab.NewMachine(2);
        lab.World.Network.Link(cluster[0].Host.Index, joiner.Host.Index).Conditions = new() { BytesPerSecond = 4_000 };
        joiner.Serve(joins: true, others: cluster);

        Announce(lab, cluster, joiner);
        lab.Sleep(5_000);

        Assert.True(joiner.Server!.Replica.Raft.IsBlank);
        Assert.Equal(1, ServerMetrics.Read(joiner.Server)["etcd_server_has_leader"]);
    });

    private static void Announce(OperatorLab lab, Machine[] cluster, Machine joiner)
    {
        var change = new MemberChange(MemberChangeKind.AddLearner, joiner.Member.Id, joiner.Address);
        lab.Ask(cluster, async clerk => await clerk.ChangeMembersAsync([change], force: true));
    }

    private static void AwaitJoin(OperatorLab lab, Machine joiner, Machine[] cluster)
    {
        lab.Await("the new node's data", () => joiner.Server!.Replica.Applied > new LogIndex(1));
        Assert.Equal(cluster[0].Server!.Node.Founding, joiner.Server!.Node.Founding);
        Assert.Equal(cluster[0].Server!.Node.Incarnation, joiner.Server.Node.Incarnation);
    }
}
