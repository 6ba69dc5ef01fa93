using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>An election time-out would bring a leader anyway, so only the time shows that shorter ways work.</summary>
public sealed class LeaderChangeTests
{
    private static readonly TimeSpan _timeout = LabCluster.ElectionTimeout;
    private static readonly KvCommand _get = LabCluster.Command(KvRequest.Get("k"));

    [Fact]
    public void A_leader_that_stops_in_order_finishes_its_commands_and_has_a_successor() => Run(async (rig, cluster) =>
    {
        var command = cluster.Leader.ProposeAsync(_get).AsTask();

        await cluster.StopAsync(cluster.Leader.Replica.Raft.Id.Value);

        Assert.Equal(KvStatus.Ok, (await command).Status);
        await rig.SleepAsync(Rig.Moment);
        Assert.Equal(KvStatus.Ok, (await cluster.Leader.ExecuteAsync(_get)).Status);
    });

    [Fact]
    public void A_leader_that_ends_at_once_leaves_its_commands_in_doubt() => Run(async (_, cluster) =>
    {
        var leader = cluster.Leader;
        var command = leader.ProposeAsync(_get).AsTask();

        leader.Dispose();

        Assert.Equal(KvStatus.Unknown, (await command).Status);
        Assert.Equal(1, leader.Replica.Proposals.Failed);
    });

    [Fact]
    public void Calls_wait_for_the_end_of_a_failover_unless_they_may_be_stale() => Run(async (rig, cluster) =>
    {
        var follower = cluster.Follower;
        var held = new List<Task<KvReply>>();
        follower.Replica.Notices.Changed += () =>
        {
            if (!follower.Replica.Raft.IsReplacingLeader)
                return;
            held.Add(follower.ExecuteAsync(_get).AsTask());
            Assert.True(follower.ExecuteAsync(_get with { Consistency = ReadConsistency.Stale }).AsTask().IsCompleted);
        };

        cluster.Leader.Dispose();

        await rig.UntilAsync(() => held.Count > 0 && held.TrueForAll(call => call.IsCompleted), _timeout / 2);
        foreach (var call in held)
            Assert.True(await call is { Status: KvStatus.Ok } or { LeaderAddress: not null });
    });

    [Fact]
    public void Calls_wait_for_the_end_of_a_hand_over() => Run(async (rig, cluster) =>
    {
        // Otherwise a member may get the request for its vote and the first heartbeat in one turn.
        rig.Host.DiskFaults.LeastFlushTime = Rig.Ms(5);
        var held = new List<(bool ExpectsLeader, Task<KvReply> Call)>();
        foreach (var server in cluster.Servers)
        {
            server.Replica.Notices.Changed += () =>
            {
                if (server.Replica.Raft.Leader == NodeId.None)
                    held.Add((server.Replica.Raft.ExpectsLeader, server.ExecuteAsync(_get).AsTask()));
            };
        }

        await cluster.Leader.Replica.TransferAsync();
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal([true, true, true], held.Select(each => each.ExpectsLeader));
        foreach (var (_, call) in held)
            Assert.True(await call is { Status: KvStatus.Ok } or { LeaderAddress: not null });
    });

    [Fact]
    public void Calls_wait_for_a_failed_hand_over_for_one_election_timeout() => Run(async (rig, cluster) =>
    {
        var former = cluster.Leader;
        await former.Replica.TransferAsync();
        cluster.Servers.FindAll(server => server != former).ForEach(server => server.Dispose());
        var began = rig.Now;

        var reply = await former.ExecuteAsync(_get);

        Assert.Equal(KvStatus.NotLeader, reply.Status);
        Assert.InRange(rig.Now - began, _timeout - Rig.Moment, _timeout + Rig.Moment);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_server_without_a_majority_sends_its_callers_elsewhere(bool leads) => Run(async (rig, cluster) =>
    {
        var last = leads ? cluster.Leader : cluster.Follower;
        cluster.Servers.FindAll(server => server != last).ForEach(server => server.Dispose());

        var calls = Enum.GetValues<ReadConsistency>()
            .Select(consistency => last.ExecuteAsync(_get with { Consistency = consistency }).AsTask()).ToList();

        await rig.SleepAsync(_timeout * 3);
        Assert.All(calls, call => Assert.True(call.IsCompleted));
        var watch = LabCluster.Command(KvRequest.Watch(KvScan.Of("k"), 9, _timeout));
        Assert.Equal(KvStatus.NotLeader, (await last.ExecuteAsync(watch)).Status);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_later_term_from_another_life_changes_nothing(bool isBound) => Run(async (rig, cluster) =>
    {
        var (node, raft) = (cluster.Follower.Node, cluster.Follower.Replica.Raft);
        var term = raft.Term;
        var self = new RpcIdentity(SimCluster.ClusterId, raft.Leader) { Founding = node.Founding };
        using var link = new PeerLink(rig.Platform, self, raft.Id, node.Options.Address, new RpcOptions());
        var life = IncarnationStamp.IdFrom(~node.Incarnation);
        var stamp = isBound ? IncarnationStamp.Bound(life) : IncarnationStamp.Proposed(life);
        var heartbeat = new AppendEntries(raft.LastIndex, raft.Log.LastTerm, raft.CommitIndex, default, 1);

        link.Send(new Message(raft.Leader, raft.Id, term.Next, 1, heartbeat), GroupId.First, stamp);
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(term, raft.Term);
        Assert.Equal(isBound, link.Problem is not null);
    });

    [Fact]
    public void A_leader_names_a_follower_that_refuses_it_and_does_not_hand_over_to_it() => Run(async (rig, cluster) =>
    {
        var lost = cluster.Follower.Replica.Raft.Id;
        await cluster.StopAsync(lost.Value);
        using var stranger = new RpcServer(rig.Platform, new("other", lost), cluster.AddressOf(lost.Value), new());
        await rig.SleepAsync(_timeout);
        var node = cluster.Leader.Node;
        using var channel = new RpcChannel(rig.Platform, node.AsClient, node.Options.Address, default, new());

        var status = await channel.CallAsync(new StatusRequest(), _timeout, default);
        var transfer = await channel.CallAsync(new TransferRequest(lost), _timeout * 2, default);

        Assert.Equal(lost, Assert.Single(status.Reply!.Server!.Followers, each => each.Refusal is not null).Id);
        Assert.Contains("the leader stays for now", transfer.Reply?.Detail);
    });

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_node_that_leads_all_groups_hands_over_no_more_than_needed(int groups) => Run(async (rig, cluster) =>
    {
        var busy = cluster.Leader;
        var servers = cluster.Servers;
        foreach (var first in cluster.Servers)
        {
            var options = cluster.OptionsOf(first.Replica.Raft.Id.Value).Replica;
            for (var group = 1; group < groups; group++)
                servers.Add(await KvServer.StartAsync(first.Node, new GroupId(group), options, new KvOptions()));
        }

        await rig.SleepAsync(_timeout * 3);
        foreach (var leader in servers.FindAll(each => each.Replica.Raft.Role == Role.Leader && each.Node != busy.Node))
            await leader.Replica.TransferAsync(busy.Replica.Raft.Id);
        await rig.SleepAsync(_timeout);
        var cores = servers.ConvertAll(server => server.Replica.Raft);
        Assert.All(cores, raft => Assert.Equal(busy.Replica.Raft.Id, raft.Leader));
        var elections = cores.Sum(raft => raft.ElectionsWon);

        await rig.SleepAsync(_timeout * 100);

        Assert.Distinct(cores.Where(raft => raft.Role == Role.Leader).Select(raft => raft.Id));
        Assert.Equal(elections + (groups - 1), cores.Sum(raft => raft.ElectionsWon));
    });

    [Fact]
    public void A_removed_follower_sends_its_stale_watches_elsewhere_at_once() => Run(async (rig, cluster) =>
    {
        var follower = cluster.Follower;
        var watch = KvRequest.Watch(new KvScan(), follower.StateMachine.Revision + 1, 10 * _timeout);
        var waiting = follower.ExecuteAsync(LabCluster.Command(watch) with { Consistency = ReadConsistency.Stale });
        await rig.SleepAsync(Rig.Moment);
        Assert.False(waiting.IsCompleted);

        await cluster.Leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Remove, follower.Replica.Raft.Id)]);
        await rig.SleepAsync(_timeout / 2);

        Assert.True(waiting.IsCompleted);
        Assert.Equal(KvStatus.NotLeader, (await waiting).Status);
    });

    private static void Run(Func<Rig, LabCluster, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        await rig.SleepAsync(_timeout);
        await test(rig, cluster);
    });
}
