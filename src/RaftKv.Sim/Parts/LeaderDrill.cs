using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives a calm cluster each reason to change its leader, and some that are none. An election time-out would bring a
/// leader anyway, so only the time shows whether the shorter ways work.
/// </summary>
internal sealed class LeaderDrill(Rig rig)
{
    private static readonly TimeSpan _timeout = LabCluster.ElectionTimeout;

    private readonly LabCluster _cluster = new(rig, 3);

    public async Task RunAsync()
    {
        await _cluster.StartAsync();
        await rig.SleepAsync(_timeout);
        await IntrudeAsync();
        if (rig.OneIn(3))
        {
            await SpreadAsync();
            return;
        }

        await ReplaceLeaderAsync();
        await LoseMajorityAsync();
    }

    /// <summary>A member of another life claims a later term. Only its stamp gives it away.</summary>
    private async Task IntrudeAsync()
    {
        var target = _cluster.Follower;
        var raft = target.Replica.Raft;
        var term = raft.Term;
        var self = new RpcIdentity(SimCluster.ClusterId, raft.Leader) { Founding = target.Node.Founding };
        using var link = new PeerLink(rig.Platform, self, raft.Id, target.Node.Options.Address, new RpcOptions());
        var life = LifeStamp.LifeFrom(~target.Node.Life);
        var stamp = rig.Any(LifeStamp.Bound(life), LifeStamp.Proposed(life));
        var heartbeat = new AppendEntries(raft.LastIndex, raft.Log.LastTerm, raft.CommitIndex, default, 1);
        link.Send(new Message(raft.Leader, raft.Id, term.Next, 1, heartbeat), GroupId.First, stamp);
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the term after a message of another life", raft.Term, term);
        rig.Equal("whether its sender is refused", link.Problem is not null, stamp.IsBound);

        var stranger = self with { Address = "elsewhere", Founding = ~target.Node.Founding };
        using var refused =
            new PeerLink(rig.Platform, stranger, raft.Id, target.Node.Options.Address, new RpcOptions());
        refused.Send(new Message(raft.Leader, raft.Id, term.Next, 1, heartbeat));
        await rig.SleepAsync(Rig.Moment);
        var expected = new RefusedServer(raft.Leader, stranger.Address, refused.Refusal!);
        rig.Equal("the refused server", target.Node.RefusedServers.Latest.SingleOrDefault(), expected);

        var corrected = stranger with { Founding = target.Node.Founding };
        using var channel = new RpcChannel(rig.Platform, corrected, target.Node.Options.Address, raft.Id, new());
        await channel.CallAsync(new StatusRequest(), Rig.Moment, default);
        rig.Same("the refused servers after a welcome", target.Node.RefusedServers.Latest, []);
    }

    /// <summary>
    /// One node leads all groups at first. It must hand over one in every ten time-outs, and then no more.
    /// </summary>
    private async Task SpreadAsync()
    {
        var busy = _cluster.Leader.Replica.Raft.Id;
        var groups = rig.Any(2, 3);
        var servers = _cluster.Servers;
        foreach (var first in _cluster.Servers)
        {
            var options = _cluster.OptionsOf(first.Replica.Raft.Id.Value).Replica;
            options = options with { Raft = options.Raft with { ElectionPriority = options.Raft.Id == busy ? 10 : 8 } };
            for (var group = 1; group < groups; group++)
                servers.Add(await KvServer.StartAsync(first.Node, new GroupId(group), options, new KvOptions()));
        }

        var leaders = servers.Select(server => server.Replica.Raft).Where(raft => raft.Role == Role.Leader);
        await rig.SleepAsync(_timeout * 9);
        for (var rounds = 1; rounds <= groups; rounds++)
        {
            rig.Equal("the number of leading nodes", leaders.DistinctBy(raft => raft.Id).Count(), rounds);
            await rig.SleepAsync(_timeout * (rounds == 1 ? 2 : 10));
        }

        rig.Equal(
            "the number of elections", servers.Sum(server => server.Replica.Raft.ElectionsWon), (2L * groups) - 1);
    }

    private async Task ReplaceLeaderAsync()
    {
        var leader = _cluster.Leader;
        var follower = _cluster.Follower;
        var found = 0;
        follower.Replica.Notices.LeaderFound += () => found++;
        var held = new List<Task<KvReply>>();
        follower.Replica.Notices.Changed += () => CallDuringFailover(follower, held);
        var isOrderly = rig.OneIn(2);
        var write = leader.ProposeAsync(LabCluster.Command(KvRequest.Get("k"))).AsTask();
        if (!isOrderly)
            leader.Dispose();
        await _cluster.StopAsync(leader.Replica.Raft.Id.Value);
        rig.Equal(
            "the answer of a leader that stops", (await write).Status, isOrderly ? KvStatus.Ok : KvStatus.Unknown);
        rig.Equal("its failed proposals", leader.Replica.Proposals.Failed, isOrderly ? 0L : 1L);

        await rig.SleepAsync(Rig.Moment);
        var read = LabCluster.Command(KvRequest.Get("k")) with { Consistency = ReadConsistency.ReadIndex };
        var reading = follower.ExecuteAsync(read).AsTask();
        await rig.UntilAsync(
            "a read after the end of the leader", () => reading.IsCompleted, isOrderly ? Rig.Moment : _timeout / 2);
        rig.Equal("its answer", (await reading).Status, KvStatus.Ok);
        rig.Equal("the number of leaders that were found", found, 1);
        await _cluster.SettleAsync();
        rig.Require(held.TrueForAll(call => call.IsCompleted), "a call from the time of the failover still waits");
        foreach (var call in held)
            rig.Require(await call is { Status: KvStatus.Ok } or { LeaderAddress: not null }, "a call finds no leader");
    }

    /// <summary>Calls wait for the next leader, unless they may be stale.</summary>
    private void CallDuringFailover(KvServer server, List<Task<KvReply>> held)
    {
        if (!server.Replica.Raft.IsReplacingLeader)
            return;
        var get = LabCluster.Command(KvRequest.Get("k"));
        held.Add(server.ExecuteAsync(get).AsTask());
        var stale = server.ExecuteAsync(get with { Consistency = ReadConsistency.Stale }).AsTask();
        rig.Require(stale.IsCompleted, "a stale read waits for a failover");
    }

    /// <summary>A server that has no leader any more must send its callers elsewhere.</summary>
    private async Task LoseMajorityAsync()
    {
        var last = rig.Any(_cluster.Leader, _cluster.Follower);
        _cluster.Servers.Single(server => server != last).Dispose();
        var get = LabCluster.Command(KvRequest.Get("k"));
        var calls = Enum.GetValues<ReadConsistency>().Where(consistency => consistency != ReadConsistency.Stale)
            .Select(consistency => last.ExecuteAsync(get with { Consistency = consistency }).AsTask()).ToList();
        await rig.UntilAsync("giving up", () => calls.TrueForAll(call => call.IsCompleted), _timeout * 2.5);
        await rig.UntilAsync("forgetting the leader", () => last.Replica.Raft.Leader == NodeId.None, _timeout * 2);
        var watch = await last.ExecuteAsync(LabCluster.Command(KvRequest.Watch(KvScan.Of("k"), 9, _timeout)));
        rig.Equal("the answer to a watch without a leader", watch.Status, KvStatus.NotLeader);

        _cluster.ExpectsFault = true;
        last.Replica.Fail(new IOException("the disk\nfails"));
        var status = AdministrationService.StatusOf(last.Node, last.Replica);
        rig.Says("the status of a failed replica", string.Concat(status.Faults), "the disk fails");
        rig.Require(last.Replica.IsStopped, "a failed replica goes on");
    }
}
