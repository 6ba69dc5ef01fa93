using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Members with etcd's flags, which say <c>new</c> whatever has happened to their directories.</summary>
public sealed class FoundingScenarios
{
    [Fact]
    public void A_majority_without_data_does_not_found_again_while_the_last_member_is_still_reading() => Run(lab =>
    {
        var nodes = Found(lab, 3);
        Stop(nodes);
        nodes[2].OpenDelay = TimeSpan.FromSeconds(1);
        nodes[2].Start(0, joins: false, []);
        // It listens when it has read its id.
        lab.Sleep(2_000);
        var refusals = new List<IOException>();

        foreach (var wiped in nodes[..2])
        {
            wiped.Directory = "empty";
            wiped.Start(0, joins: false, [], refusals.Add);
        }

        lab.Await("the decisions", () => refusals.Count == 2 || nodes[..2].Any(node => node.Node is not null));
        Assert.Equal(2, refusals.Count(refusal => refusal is MissingStorageException));
    });

    [Fact]
    public void Members_found_a_cluster_although_each_connection_takes_longer_than_a_call_may() => Run(lab =>
    {
        lab.World.Network.ConnectDelay = TimeSpan.FromSeconds(2);

        var nodes = Found(lab, 3);

        Assert.Single(nodes.Select(node => node.Server!.Node.Founding).Distinct());
    });

    [Fact]
    public void A_member_without_data_waits_while_nobody_answers() => Run(lab =>
    {
        var nodes = Found(lab, 3);
        Stop(nodes);
        IOException? refusal = null;
        nodes[0].Directory = "empty";

        nodes[0].Start(0, joins: false, [], reason => refusal = reason);

        lab.Sleep(5_000);
        Assert.Equal((null, null), (refusal, nodes[0].Node));
        nodes[1].Serve();
        lab.Await("the refusal", () => refusal is not null);
        Assert.Contains("the cluster knows that it has run", refusal!.Message);
    });

    [Fact]
    public void Founders_without_data_listen_for_a_leader_that_their_flags_do_not_name() => Run(lab =>
    {
        var founders = Found(lab, 2);
        AddThree(lab, founders);
        Stop(founders);
        lab.Sleep(8_000);
        var refusals = new List<IOException>();

        foreach (var wiped in founders)
        {
            wiped.Directory = "empty";
            wiped.Start(0, joins: false, [], refusals.Add);
        }

        lab.Await("the decisions", () => refusals.Count == 2 || founders.Any(node => node.Node is not null));
        Assert.Equal(2, refusals.Count(refusal => refusal.Message.Contains("the cluster knows that it has run")));
    });

    [Fact]
    public void A_founder_that_has_founded_again_does_not_return_to_its_old_cluster() => Run(lab =>
    {
        var founders = Found(lab, 2);
        var later = AddThree(lab, founders);
        Stop([.. founders, .. later]);
        foreach (var wiped in founders)
        {
            wiped.Directory = "empty";
            wiped.Start(0, joins: false, []);
        }

        lab.Await("the second founding", () => founders[0].Node is not null);
        Stop(founders);
        Serve(later);

        for (var start = 0; start < 2; start++)
        {
            IOException? refusal = null;
            founders[0].Start(0, joins: false, [], reason => refusal = reason);
            lab.Sleep(5_000);
            Assert.Contains("the cluster knows that it has run", refusal?.Message);
            Assert.Equal(Term.Zero, founders[0].Server!.Replica.Raft.Term);
        }
    });

    /// <summary>A message that has waited for its connection is older than the hello.</summary>
    [Fact]
    public void A_new_founder_asks_a_caller_whose_hello_names_an_incarnation_that_its_message_lacks() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(lab.NewMachine)];
        foreach (var node in nodes)
        {
            GiveFlags(node, nodes);
            node.Start(0, joins: false, []);
        }

        lab.Await("the founding", () => nodes[2].Node is not null);
        Stop(nodes[..2]);
        var hello = new Hello(ProtocolVersions.Supported, "", new NodeId(1), NodeId.None, nodes[0].Address)
        {
            Incarnation = IncarnationStamp.IdFrom(1),
        };
        var waits = false;

        nodes[2].Post(server =>
        {
            waits = server.Node.Incarnations.MustNotEnter(hello, IncarnationStamp.Proposed(0));
            return Task.CompletedTask;
        });
        lab.Sleep(10);

        Assert.True(waits);
    });

    /// <summary>The caller may have lost its own directory before the question arrives.</summary>
    [Fact]
    public void A_new_founder_takes_no_answer_about_an_incarnation_from_a_server_without_it() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 7).Select(lab.NewMachine)];
        foreach (var node in nodes)
        {
            GiveFlags(node, nodes);
            node.Start(0, joins: false, []);
        }

        lab.Await("two founders", () => nodes.Count(node => node.Node is not null) >= 2);
        Machine[] founders = [.. nodes.Where(node => node.Node is not null).Take(2)];
        Stop(nodes.Except(founders));
        var caller = founders[0].Server!.Node.Options;
        var hello = new Hello(ProtocolVersions.Supported, "", caller.Id, NodeId.None, caller.Address);
        var stamp = IncarnationStamp.Bound(IncarnationStamp.IdFrom(1));
        var waits = false;

        for (var message = 0; message < 2; message++)
        {
            founders[1].Post(server => Task.FromResult(waits = server.Node.Incarnations.MustNotEnter(hello, stamp)));
            lab.Sleep(2_000);
        }

        Assert.True(waits);
    });

    /// <summary>The leader records a founder that has stored its proposal, and knows of no commit yet.</summary>
    [Fact]
    public void A_founder_that_still_asks_does_not_take_its_own_record_for_that_of_another_directory() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(lab.NewMachine)];
        foreach (var node in nodes)
            Init(node, MembersOf(nodes));
        Serve(nodes);
        lab.Await("a proposal", () => nodes.Any(node => ProposalOf(node) != 0));
        var leader = nodes.Single(node => ProposalOf(node) != 0);
        var founder = nodes.First(node => node != leader && node.Node is not null);
        var hello = new Hello(ProtocolVersions.Supported, "", leader.Member.Id, NodeId.None, leader.Address);
        var stamp = IncarnationStamp.Bound(ProposalOf(leader));
        var started = founder.Server;

        // The question is slow, and the leader's messages after its proposal are even slower.
        var end = lab.World.Now + TimeSpan.FromSeconds(2);
        lab.Network.Intercept((in sent) => LabNetwork.KindOf(sent) switch
        {
            FrameKind.Request when sent.From == founder.Host.Index => RuleAction.DeliverAfter(Rig.Ms(300)),
            FrameKind.PeerMessage when sent.To == founder.Host.Index && ProposalOf(founder) != 0 && lab.World.Now < end
                => RuleAction.DeliverAfter(end - lab.World.Now),
            _ => RuleAction.Pass,
        });
        founder.Post(server => Task.FromResult(server.Node.Incarnations.MustNotEnter(hello, stamp)));
        lab.Sleep(5_000);

        Assert.Same(started, founder.Server);
        Assert.Equal(stamp.Incarnation, founder.Server!.Node.Incarnation);

        static ulong ProposalOf(Machine node) => node.Server?.Node.Incarnations.Stamp.Incarnation ?? 0;
    });

    [Fact]
    public void A_founder_that_the_leader_reaches_late_is_not_taken_for_one_that_has_run() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(lab.NewMachine)];
        foreach (var node in nodes)
        {
            GiveFlags(node, nodes);
            node.Start(0, joins: false, []);
        }

        lab.Await("the founding", () => nodes[2].Node is not null);
        nodes[2].Stop();
        lab.PutAll(nodes[..2], "value");
        var reachable = nodes[2].Configure;
        nodes[2].Configure = options =>
            reachable(options with { Server = options.Server with { ListenAddress = $"{nodes[2].Address}:9" } });
        nodes[2].Serve();
        lab.Sleep(2_000);
        Assert.Equal(LogIndex.Zero, nodes[2].Server!.Replica.Applied);
        nodes[2].Configure = reachable;

        nodes[2].Serve();

        lab.Sleep(3_000);
        Assert.Equal(Keys, nodes[2].Server!.StateMachine.KeyCount);
    });

    [Fact]
    public void A_late_founder_that_finds_no_leader_names_the_recovery() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(lab.NewMachine)];
        var profile = new MemberProfile("name", UsesTls: false);
        var initial = MemberPlan.Founders(nodes.Select(node => (node.Address, profile)), "token");
        foreach (var node in nodes[..2])
        {
            Init(node, initial);
            node.Serve();
        }

        lab.PutAll(nodes[..2], "value");
        nodes[1].Stop();
        lab.Sleep(2_000);
        using var log = new FakeLogger();
        var plan = new MemberPlan(profile, initial, IsNew: true);

        nodes[2].Begin(platform => new BlankMember(plan, nodes[2].Options, platform, log).DecideAsync());

        lab.Await("the explanation", () => log.Lines.Count > 0);
        Assert.Matches("waits for the cluster's leader .* `raftkv recover`", log.Lines[0]);
    });

    [Fact]
    public void A_lone_member_is_healthy_at_another_peer_address_until_it_has_peers() => Run(lab =>
    {
        var node = Found(lab, 1)[0];
        var configure = node.Configure;
        node.Configure = options => configure(options) with
        {
            Server = options.Server with { Address = "elsewhere", ListenAddress = node.Address },
        };

        node.Serve();

        Assert.Empty(node.Server!.Node.Health.Faults);
        lab.Ask([node], async clerk =>
            await clerk.ChangeMembersAsync([new(MemberChangeKind.AddLearner, new NodeId(2), "new")], force: true));
        Assert.Contains("etcdctl member update", Assert.Single(node.Server.Node.Health.Faults));
    });

    [Fact]
    public void A_lone_founder_makes_another_cluster_each_time() => Run(lab =>
    {
        var node = Found(lab, 1)[0];
        var first = node.Server!.Node.Founding;
        node.Directory = "empty";

        node.Serve();

        Assert.NotEqual(first, node.Server.Node.Founding);
    });

    [Fact]
    public void An_interrupted_restore_is_not_replaced_by_an_empty_cluster() => Run(lab =>
    {
        var nodes = Found(lab, 1);
        lab.PutAll(nodes, "saved");
        lab.Save(nodes);
        lab.Restore(nodes);
        nodes[0].Stop();
        nodes[0].Files.Write(NewStorage.Marker, []);

        Assert.Contains("`snapshot restore` was interrupted", nodes[0].TryServe()?.Message);
    });

    [Fact]
    public void An_interrupted_founding_begins_again() => Run(lab =>
    {
        var nodes = Found(lab, 1);
        nodes[0].Stop();
        nodes[0].Files.Write(NewStorage.Marker, []);

        Assert.Null(nodes[0].TryServe());
    });

    private static Machine[] AddThree(OperatorLab lab, Machine[] founders)
    {
        Machine[] later = [.. Enumerable.Range(3, 3).Select(lab.NewMachine)];
        foreach (var node in later)
            lab.Add(founders, node, node.Id);
        lab.Sleep(1_000);
        return later;
    }

    private static Machine[] Found(OperatorLab lab, int count)
    {
        Machine[] nodes = [.. Enumerable.Range(1, count).Select(lab.NewMachine)];
        var initial = MemberPlan.Founders(nodes.Select(node => (node.Address, ProfileOf(node))), "token");
        foreach (var node in nodes)
        {
            node.Configure = options => options with { Plan = new MemberPlan(ProfileOf(node), initial, IsNew: true) };
            node.Start(0, joins: false, []);
        }

        lab.Await("the founding", () => nodes.All(node => node.Server?.Replica.Raft is { } raft
            && raft.DurableIndex >= raft.ConfigurationIndex && raft.Configuration.Members.All(HasRun)));
        return nodes;

        static MemberProfile ProfileOf(Machine node) => new(node.Address, UsesTls: false);

        static bool HasRun(Member member) => MemberProfile.Of(member) is { HasRun: true };
    }
}
