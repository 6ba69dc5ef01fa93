using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Checks what a node does about peers that refuse it, hang, or never take over, and what it then tells an
/// administrator.
/// </summary>
internal sealed class NodeDrill(Rig rig) : INetwork
{
    private static readonly TimeSpan _timeout = LabCluster.ElectionTimeout;

    public async Task RunAsync()
    {
        await AdministerAsync();
        await DialAsync();
        LimitLinks();
        await BalanceAsync();
    }

    public IDisposable Listen(string address, Action<IConnection> accept) =>
        rig.Platform.Network.Listen(address, accept);

    /// <summary>No connection of this network ever opens.</summary>
    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        new(new TaskCompletionSource<ConnectResult>().Task);

    private async Task<KvReply?> AskAsync(RaftNode node, AdministrationRequest request, GroupId group = default)
    {
        using var channel = new RpcChannel(rig.Platform, node.AsClient, node.Options.Address, default, new(), group);
        return (await channel.CallAsync(request, _timeout * 2, default)).Reply;
    }

    private async Task AdministerAsync()
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var node = cluster.Leader.Node;
        var starting = await AskAsync(node, new StatusRequest(), new GroupId(1));
        rig.Require(starting?.Server is { IsStarting: true }, "a group that does not run has a status");
        var transfer = await AskAsync(node, new TransferRequest(default), new GroupId(1));
        rig.Equal("the answer for a group that does not run", transfer?.Status, KvStatus.NotLeader);
        rig.Says("a refused transfer", (await AskAsync(node, new TransferRequest(new(9))))?.Detail, "9 cannot vote");

        // Another cluster takes the address of a follower.
        var lost = cluster.Follower.Replica.Raft.Id;
        await cluster.StopAsync(lost.Value);
        using var stranger = new RpcServer(rig.Platform, new("other", lost), cluster.AddressOf(lost.Value), new());
        await rig.SleepAsync(_timeout);
        var followers = (await AskAsync(node, new StatusRequest()))!.Server!.Followers;
        var refusing = followers.Where(follower => follower.Refusal is not null).Select(follower => follower.Id);
        rig.Same("the followers that refuse the leader", refusing, [lost]);
        rig.Says("a failed transfer", (await AskAsync(node, new TransferRequest(lost)))?.Detail, "the leader stays");
        foreach (var server in cluster.Servers)
            await cluster.StopAsync(server.Replica.Raft.Id.Value);
    }

    /// <summary>One lost attempt to connect must not cost several elections.</summary>
    private async Task DialAsync()
    {
        var cluster = new LabCluster(rig, 2);
        var options = cluster.OptionsOf(1) with { Rpc = new() { ConnectTimeout = _timeout * rig.Any(0.5, 10) } };
        var platform = rig.Platform with { Network = this, Disk = new LabDisk(rig).Disk };
        using var server = await KvServer.StartAsync(options, platform);
        var patience = Rig.Shorter(options.Rpc.ConnectTimeout, _timeout);
        await rig.SleepAsync(patience - Rig.Moment);
        rig.Equal("the state of a young link", server.Node.Links.WhyUnreachable(new NodeId(2)), "still connecting");
        await rig.SleepAsync(Rig.Moment * 2);
        rig.Says("that of an old one", server.Node.Links.WhyUnreachable(new NodeId(2)), "took more than");
    }

    /// <summary>Strangers cause links, too. Those to members must stay.</summary>
    private void LimitLinks()
    {
        const int Most = 2 * Configuration.MaxMembers;
        var self = new RpcIdentity(SimCluster.ClusterId, new NodeId(1));
        var member = new Member(new NodeId(rig.Any(2, Most + 1)), "member", MemberRole.Voter);
        var members = new Configuration([member]);
        using var links = new PeerLinks(rig.Platform with { Network = this }, self, new(), () => 0, id => id);
        for (var count = 1; count <= Most + 2; count++)
        {
            var peer = new NodeId(1 + count);
            links.LearnAddress(peer, $"{peer}");
            links.Send(GroupId.First, new Message(self.Node, peer, default, 1, new VoteReply(true)), members);
            rig.Equal("the number of links", links.Traffic.Count, Math.Min(count, Most));
            rig.Equal("the state of the newest link", links.WhyUnreachable(peer), "still connecting");
        }

        rig.Equal("the state of the link to a member", links.WhyUnreachable(member.Id), "still connecting");
    }

    /// <summary>The pause between hand-overs doubles while the same one is needed again and again.</summary>
    private async Task BalanceAsync()
    {
        var groups = new Dictionary<GroupId, IReplica>();
        for (var count = rig.Any(1, 2, 2); groups.Count < count;)
        {
            var lab = new LabReplica(rig);
            await lab.StartAsync(members: 2);
            await lab.LeadAsync();
            await lab.AcknowledgeAsync(2);
            // Its core stays the leader, and hands nothing over.
            lab.Replica.Dispose();
            groups.Add(new GroupId(groups.Count), lab.Replica);
        }

        var looks = new SortedSet<TimeSpan> { rig.Now };
        using var balance = new LeaderBalance(groups, rig.Platform.Time, NoteLook);
        int[] expected = groups.Count > 1 ? [1, 1, 1, 2, 4, 8, 16, 32, 64, 64] : [1, 1, 1, 1, 1];
        var interval = _timeout * 10;
        await rig.SleepAsync((interval * expected.Sum()) + Rig.Moment);
        var pauses = looks.Zip(looks.Skip(1), (earlier, later) => (int)((later - earlier) / interval));
        rig.Same("the pauses between hand-overs", pauses, expected);

        NodeId NoteLook(NodeId replica)
        {
            looks.Add(rig.Now);
            return replica;
        }
    }
}
