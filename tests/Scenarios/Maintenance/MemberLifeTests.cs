using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Three members with etcd's flags: when each may begin to serve, and when it must end.</summary>
public sealed class MemberLifeTests
{
    private static readonly TimeSpan _timeout = Rig.Ms(450);

    [Fact]
    public void A_lone_founder_says_why_it_waits_and_the_second_only_listens() => Rig.Run(async rig =>
    {
        var lab = new LabCluster(rig, 3);
        var toListen = BlankMember.TimeToListen(lab.MemberOptionsOf(1, _timeout));
        var first = StartAsync(lab, 1);
        await rig.SleepAsync(toListen * 3);
        Assert.Contains("majority", $"{Assert.Single(rig.Lines)}");

        var began = rig.Now;
        await StartAsync(lab, 2);

        Assert.InRange(rig.Now - began, toListen, toListen + Rig.Moment);
        await rig.UntilAsync(() => first.IsCompleted, _timeout);
    });

    [Theory]
    [InlineData(true, "waits for all initial members")]
    [InlineData(false, "creates a new, empty cluster without")]
    public void Two_of_three_servers_of_a_class_name_the_absent_one(bool waitsForAll, string line) =>
        Rig.Run(async rig =>
        {
            var lab = new LabCluster(rig, 3);
            Task[] two = [Start(2), Start(3)];
            await rig.SleepAsync(BlankMember.TimeToListen(lab.MemberOptionsOf(1, _timeout)) * 4);

            Assert.Equal(waitsForAll, !two.Any(start => start.IsCompleted));
            Assert.Contains(rig.Lines, logged => $"{logged}".Contains(line, StringComparison.Ordinal)
                && $"{logged}".Contains(lab.AddressOf(1), StringComparison.Ordinal));
            await Task.WhenAll([Start(1), .. two]);

            Task Start(int id) => lab.StartMemberAsync(
                id, MemberPlan.OfClass(new(id), lab.Founders.Members) with { WaitsForAll = waitsForAll }, _timeout);
        });

    [Fact]
    public void A_late_founder_with_another_token_is_refused() => Run(started: 2, (_, lab, _) =>
        Fails.WithAsync<MissingStorageException>(
            "another --initial-cluster", () => lab.StartMemberAsync(3, lab.PlanOf(3, token: "other"), _timeout)));

    [Fact]
    public void A_member_that_has_run_cannot_return_without_its_disk() => Run(started: 3, async (_, lab, nodes) =>
    {
        await nodes[2].StopAsync();

        await Fails.WithAsync<MissingStorageException>(
            "it has run", () => lab.StartMemberAsync(3, lab.PlanOf(3), _timeout, hasLostDisk: true));
    });

    [Fact]
    public void The_status_advises_to_wait_for_a_member_that_reads_its_data() => Run(3, async (rig, lab, nodes) =>
    {
        foreach (var node in nodes)
            await node.StopAsync();
        rig.Host.DiskFaults.MeanLatency = _timeout;
        var options = new ClerkOptions
        {
            ClusterId = nodes[0].Options.ClusterId,
            Endpoints = [lab.AddressOf(1)],
        };
        var start = StartAsync(lab, 1);
        var advice = new List<string>();

        while (!start.IsCompleted)
        {
            await using var clerk = new Clerk(rig.Platform, options);
            var status = new StoreStatus();
            await status.AskAsync(clerk, default);
            if (status.First.Known.Any(server => server.IsStarting))
                advice.Add(status.AdviceWithoutMajority);
            await rig.SleepAsync(Rig.Moment);
        }

        Assert.NotEmpty(advice);
        Assert.All(advice, each => Assert.DoesNotContain("recover", each, StringComparison.Ordinal));
    });

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    public void A_member_that_no_leader_calls_ends_only_if_it_was_removed(bool isRemoved, bool hasEtcdFlags) =>
        Run(started: 3, async (rig, lab, nodes) =>
        {
            await nodes[2].StopAsync();
            await rig.SleepAsync(_timeout);
            var leader = nodes[..2].Single(each => each.Server.Replica.Raft.Role == Role.Leader).Server;
            if (isRemoved)
                await leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Remove, new NodeId(3))]);
            await rig.SleepAsync(Rig.Moment);
            leader.Dispose();

            var node = await StartAsync(lab, 3);
            var hasher = new QuickHasher(rig.Platform, () => 0);
            var limits = new EtcdLimits { HasEtcdFlags = hasEtcdFlags };
            using var services = new EtcdServices(node.Server, node.Options, rig.Platform, limits, hasher);
            var removals = 0;
            services.Removed += () => removals++;
            await rig.SleepAsync(_timeout * 10);

            Assert.Equal(isRemoved ? 1 : 0, removals);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_serves_until_its_removal_is_committed(bool isCommitted) => Rig.Run(async rig =>
    {
        using var server = await KvServer.StartAsync(new LabCluster(rig, 3).OptionsOf(3), rig.Platform);
        using var state = new MemberState(server.Replica, server.Node.Time, _timeout);
        var raft = server.Replica.Raft;
        var others = new Configuration(raft.Configuration.Members.SkipLast(1), raft.Id, raft.Configuration.Founding);
        var term = new Term(1);
        var data = ConfigurationCodec.Encode(others);
        LogEntry[] removal = [new(raft.LastIndex.Next, term, EntryKind.Configuration, data)];
        var commit = isCommitted ? removal[0].Index : raft.LastIndex;

        var append = new AppendEntries(raft.LastIndex, Term.Zero, commit, removal);
        server.Replica.Receive(new Message(new NodeId(1), raft.Id, term, 1, append));
        await rig.SleepAsync(_timeout * 2);

        Assert.Equal(isCommitted, state.Ended.IsCancellationRequested);
    });

    [Fact]
    public void A_node_that_waits_to_be_added_is_not_removed() => Rig.Run(async rig =>
    {
        var options = new LabCluster(rig, 3).OptionsOf(3);
        options = options with { Replica = options.Replica with { FirstStart = FirstStart.Joins } };
        using var server = await KvServer.StartAsync(options, rig.Platform);
        var hasher = new QuickHasher(rig.Platform, () => 0);
        using var services = new EtcdServices(server, options, rig.Platform, new EtcdLimits(), hasher);
        var removals = 0;
        services.Removed += () => removals++;

        await rig.SleepAsync(options.Replica.Raft.ElectionTimeout * 10);

        Assert.Equal(0, removals);
    });

    private static Task<StoreNode> StartAsync(LabCluster lab, int id) =>
        lab.StartMemberAsync(id, lab.PlanOf(id), _timeout);

    private static void Run(int started, Func<Rig, LabCluster, StoreNode[], Task> test) => Rig.Run(async rig =>
    {
        var lab = new LabCluster(rig, 3);
        var nodes = await Task.WhenAll(Enumerable.Range(1, started).Select(id => StartAsync(lab, id)));
        foreach (var node in nodes)
        {
            Assert.True(await node.Publisher!.WaitUntilKnownAsync());
            var raft = node.Server.Replica.Raft;
            Assert.True(MemberProfile.Of(raft.ConfigurationAt(raft.CommitIndex).Find(raft.Id))?.HasRun);
        }

        await test(rig, lab, nodes);
    });
}
