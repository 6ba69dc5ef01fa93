using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Members whose disks are full. A segment has 4 KiB, and all keys together about 40 KB.</summary>
public sealed class FullDiskScenarios
{
    private const int ValueBytes = 1000;
    private const int StoreBytes = Keys * ValueBytes;

    private static readonly string _value = new('v', ValueBytes);

    [Fact]
    public void A_leader_with_a_full_disk_stops_no_write_and_goes_on_when_it_has_room() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3);
        var full = LeaderOf(nodes);
        var running = full.Node;
        LeaveFree(full, 0);

        lab.PutAll(nodes, _value);
        lab.Sleep(2_000);

        Assert.NotSame(full, LeaderOf(nodes));
        Assert.Contains("its disk has no room for", Assert.Single(full.Server!.Node.Health.Faults));
        Assert.False(IsReady(full));
        LeaveFree(full, 100 * StoreBytes);
        lab.Await("the catch-up", () => full.Server!.Replica.Applied == LeaderOf(nodes).Server!.Replica.Applied);
        lab.Sleep(2_000);
        Assert.True(IsReady(full));
        Assert.Same(running, full.Node);
    });

    [Fact]
    public void A_leader_with_a_full_disk_passes_over_a_voter_behind_long_links() => Run(lab =>
    {
        var nodes = Fill(lab, members: 5, diskBytes: 100 * StoreBytes);
        var full = LeaderOf(nodes);
        var distant = nodes.First(node => node != full);
        LeaveFree(distant, 200 * StoreBytes);
        foreach (var other in nodes.Except([distant]))
        {
            lab.World.Network.Link(other.Host.Index, distant.Host.Index).ExtraLatency = TimeSpan.FromSeconds(0.1);
            lab.World.Network.Link(distant.Host.Index, other.Host.Index).ExtraLatency = TimeSpan.FromSeconds(0.1);
        }

        lab.Sleep(2_000);
        LeaveFree(full, 0);
        lab.Sleep(3_000);

        Assert.DoesNotContain(LeaderOf(nodes), new[] { full, distant });
    });

    [Fact]
    public void A_leader_with_a_full_disk_chooses_a_successor_again_that_has_led() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var full = LeaderOf(nodes);
        var roomiest = nodes.First(node => node != full);
        LeaveFree(roomiest, 200 * StoreBytes);
        lab.Sleep(2_000);
        LeaveFree(full, StoreBytes / 2);
        lab.Sleep(5_000);
        Assert.Same(roomiest, LeaderOf(nodes));

        roomiest.Post(server => server.Replica.TransferAsync(full.Member.Id));
        lab.Await("the full member leads again", () => full.Server!.Replica.Raft.Role == Role.Leader);
        lab.Sleep(10_000);

        Assert.Same(roomiest, LeaderOf(nodes));
    });

    /// <summary>A leader that applies nothing hands over to the nearest voter, which is the full one.</summary>
    [Fact]
    public void A_leader_with_a_full_disk_does_not_insist_on_a_successor_that_hands_back() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var full = LeaderOf(nodes);
        var slow = nodes.First(node => node != full);
        var sound = nodes.Except([full, slow]).Single();
        LeaveFree(slow, 200 * StoreBytes);
        lab.Sleep(2_000);
        slow.Post(server => Task.FromResult(ApplyHold.On(server.Replica)));
        lab.World.Network.Link(slow.Host.Index, sound.Host.Index).ExtraLatency = TimeSpan.FromMilliseconds(10);

        LeaveFree(full, StoreBytes / 2);
        lab.Sleep(60_000);

        Assert.Same(sound, LeaderOf(nodes));
        Assert.InRange((int)sound.Server!.Replica.Raft.Term.Value, 2, 6);
    });

    /// <summary>By its priority, the full member wins each election that the failed successor leaves behind.</summary>
    [Fact]
    public void A_leader_with_a_full_disk_does_not_insist_on_a_successor_that_cannot_be_elected() => Run(lab =>
    {
        var nodes = Fill(lab, members: 5, diskBytes: 100 * StoreBytes);
        var full = LeaderOf(nodes);
        var cutOff = nodes.First(node => node != full);
        Machine[] sound = [.. nodes.Except([full, cutOff])];
        LeaveFree(cutOff, 200 * StoreBytes);
        foreach (var node in sound)
        {
            SetReplica(node, replica => replica with { Raft = replica.Raft with { ElectionPriority = 8 } });
            node.Serve();
            lab.Sleep(2_000);
            lab.World.Network.Link(node.Host.Index, cutOff.Host.Index).IsUp = false;
        }

        Assert.Same(full, LeaderOf(nodes));
        LeaveFree(full, 0);
        lab.Sleep(10_000);

        Assert.Contains(sound, node => node.Server!.Replica.Raft.Role == Role.Leader);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_leader_that_must_go_passes_over_a_voter_without_space(int full) => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var leader = LeaderOf(nodes);
        Machine[] followers = [.. nodes.Except([leader])];
        LeaveFree(followers[full], StoreBytes / 2);
        lab.Sleep(5_000);
        var term = leader.Server!.Replica.Raft.Term;

        leader.Post(server => server.Replica.TransferAsync());
        lab.Sleep(5_000);

        Assert.Same(followers[1 - full], LeaderOf(nodes));
        Assert.Equal(term.Next, leader.Server.Replica.Raft.Term);
    });

    [Fact]
    public void A_passing_shortage_on_all_disks_only_delays_a_write() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3);
        Array.ForEach(nodes, node => LeaveFree(node, 0));
        lab.Sleep(400);

        var finish = lab.Begin(nodes, async clerk => await clerk.PutAsync("new", _value));
        lab.Sleep(400);
        Assert.Equal(Keys, LeaderOf(nodes).Server!.StateMachine.KeyCount);
        Array.ForEach(nodes, node => LeaveFree(node, 100 * StoreBytes));

        finish();
    });

    [Theory]
    [InlineData(0)]
    [InlineData(StoreBytes / 2)]
    public void A_lasting_shortage_refuses_writes_and_fails_health_only_while_it_lasts(int leftBytes) => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes, KvOptionsOfEtcd);
        Array.ForEach(nodes, node => LeaveFree(node, leftBytes));
        lab.Sleep(1_000);

        var refusal = Assert.Throws<KvRejectedException>(() => lab.PutAll(nodes, _value));

        Assert.Contains("the disk of node", refusal.Message);
        lab.Sleep(1_000);
        Assert.All(
            nodes, node => Assert.EndsWith("disks, or delete keys and compact", ProblemOfHealth(node, "NOSPACE")));
        Assert.All(nodes, node => Assert.NotEmpty(node.Server!.Node.Health.Faults));
        Array.ForEach(nodes, node => LeaveFree(node, 100 * StoreBytes));
        lab.Sleep(3_000);
        Assert.All(nodes, node => Assert.Empty(node.Server!.Node.Health.Faults));
        Assert.All(nodes, node => Assert.Empty(FailuresOfHealth(node)));
        lab.PutAll(nodes, _value);
    });

    [Theory]
    [InlineData(StoreBytes * 3 / 2, false, false)]
    [InlineData(StoreBytes * 3 / 2, true, true)]
    [InlineData(StoreBytes / 4, true, false)]
    public void History_is_cut_only_if_that_lets_a_write_through(int leftBytes, bool writes, bool isCut) => Run(lab =>
    {
        var nodes = Fill(lab, members: 1, diskBytes: 100 * StoreBytes);
        lab.PutAll(nodes, _value);
        nodes[0].Post(server => server.Disk.ReclaimAsync());
        var store = nodes[0].Server!.StateMachine;
        var oldest = store.OldestRevision;
        LeaveFree(nodes[0], leftBytes);
        lab.Sleep(10_000);

        var refusal = writes ? Record.Exception(() => Put(lab, nodes)) : null;
        lab.Sleep(3_000);

        Assert.Equal(isCut, store.OldestRevision > oldest);
        Assert.Equal(writes && !isCut ? typeof(KvRejectedException) : null, refusal?.GetType());
    });

    [Fact]
    public void A_voter_that_is_down_is_no_free_space_but_deletions_go_on_without_it() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        Machine[] followers = [.. nodes.Except([LeaderOf(nodes)])];
        LeaveFree(followers[0], StoreBytes / 2);
        lab.Sleep(5_000);
        followers[1].Stop();
        lab.Sleep(500);

        var refusal = Assert.Throws<KvRejectedException>(() => Put(lab, nodes));

        Assert.Contains($"the disk of node {followers[0].Id}", refusal.Message);
        Assert.Equal((KvResource.Disk, followers[0].Id), (refusal.Refusal!.Resource, refusal.Refusal.Node));
        lab.Ask(nodes, async clerk => await clerk.DeleteAsync("key0"));
        Assert.Equal(Keys - 1, LeaderOf(nodes).Server!.StateMachine.KeyCount);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_has_lost_its_links_to_a_majority_with_space_is_replaced(bool isIdle) => Run(lab =>
    {
        var nodes = Fill(lab, members: 5);
        var leader = LeaderOf(nodes);
        Machine[] followers = [.. nodes.Except([leader])];
        LeaveFree(followers[0], 0);
        lab.PutAll(nodes, _value);
        lab.Sleep(2_000);
        Assert.True(followers[0].Server!.Node.Space.Own.IsLogFull);

        foreach (var lost in followers[1..3])
        {
            lab.World.Network.Link(leader.Host.Index, lost.Host.Index).IsUp = false;
            lab.World.Network.Link(lost.Host.Index, leader.Host.Index).IsUp = false;
        }

        lab.Sleep(isIdle ? 10_000 : 1_000);
        if (!isIdle)
            Put(lab, nodes);

        Assert.NotSame(leader, LeaderOf(nodes));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_needs_a_bad_disk_is_replaced_by_voters_that_only_hear_it(bool hangs) => Run(lab =>
    {
        var nodes = Fill(lab, members: 5);
        var leader = LeaderOf(nodes);
        Machine[] followers = [.. nodes.Except([leader])];
        if (hangs)
            followers[0].Disk.Volume.Faults.HangsUntilTicks = (lab.World.Now + TimeSpan.FromHours(1)).Ticks;
        else
            LeaveFree(followers[0], 0);
        lab.PutAll(nodes, _value);
        lab.Sleep(2_000);
        foreach (var unheard in followers[1..3])
            lab.World.Network.Link(unheard.Host.Index, leader.Host.Index).IsUp = false;

        var finish = lab.Begin(nodes, async clerk => await clerk.PutAsync("new", _value));
        lab.Await("the end of their connections", () => followers[1..3].All(
            unheard => unheard.Server!.Node.Links.WhyUnreachable(leader.Member.Id) is not null));
        var deadline = lab.World.Now + (10 * leader.Server!.Replica.Raft.Options.ElectionTimeout);
        finish();

        Assert.NotSame(leader, LeaderOf(nodes));
        Assert.True(lab.World.Now < deadline);
    });

    [Fact]
    public void A_leader_stays_and_goes_on_if_a_voter_only_hears_it_for_a_while() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3);
        var leader = LeaderOf(nodes);
        var raft = leader.Server!.Replica.Raft;
        var term = raft.Term;
        Machine[] followers = [.. nodes.Except([leader])];
        followers[0].Disk.Volume.Faults.HangsUntilTicks = (lab.World.Now + TimeSpan.FromHours(1)).Ticks;
        var link = lab.World.Network.Link(followers[1].Host.Index, leader.Host.Index);
        link.IsUp = false;
        _ = lab.Begin([leader], async clerk => await clerk.PutAsync("first", _value));
        lab.Sleep(15_000);
        Assert.NotEqual(Role.Follower, followers[1].Server!.Replica.Raft.Role);
        lab.Ask([leader], async clerk => Assert.Equal(_value, await clerk.GetStringAsync("key0")));

        link.IsUp = true;
        lab.World.Sleep(5 * raft.Options.ElectionTimeout);

        Assert.Equal(raft.LastIndex, raft.CommitIndex);
        Assert.Equal((Role.Leader, term), (raft.Role, raft.Term));
    });

    [Fact]
    public void Writes_are_refused_once_no_other_leader_has_come_for_the_voters_that_are_silent() => Run(lab =>
    {
        var nodes = Fill(lab, members: 5);
        Machine[] followers = [.. nodes.Except([LeaderOf(nodes)])];
        LeaveFree(followers[0], 0);
        lab.PutAll(nodes, _value);
        lab.Sleep(2_000);
        Assert.True(followers[0].Server!.Node.Space.Own.IsLogFull);
        Array.ForEach(followers[1..3], down => down.Stop());
        _ = lab.Begin(nodes, async clerk => await clerk.PutAsync("first", _value));

        lab.Sleep(15_000);

        var refusal = Assert.Throws<KvRejectedException>(() => Put(lab, nodes));
        Assert.Contains($"the disk of node {followers[0].Id}", refusal.Message);
        Assert.Equal((KvResource.Disk, followers[0].Id), (refusal.Refusal!.Resource, refusal.Refusal.Node));
    });

    [Fact]
    public void A_leader_without_a_majority_does_not_blame_the_disks() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        foreach (var node in nodes)
        {
            SetReplica(node, replica => replica with { Raft = replica.Raft with { CheckQuorum = false } });
            node.Serve();
        }

        lab.PutAll(nodes, _value);
        var leader = LeaderOf(nodes);
        Array.ForEach([.. nodes.Except([leader])], down => down.Stop());
        LeaveFree(leader, StoreBytes / 2);
        lab.Sleep(5_000);

        Assert.Throws<ClerkUnavailableException>(() => Put(lab, nodes));
        Assert.Equal(Role.Leader, leader.Server!.Replica.Raft.Role);
    });

    [Fact]
    public void A_new_leader_does_not_count_on_a_voter_that_has_not_answered_it() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var former = LeaderOf(nodes);
        Machine[] followers = [.. nodes.Except([former])];
        LeaveFree(followers[0], StoreBytes / 2);
        lab.Sleep(5_000);

        former.Stop();
        // The follower with the lowest id stands first.
        var leader = followers[0].Server!;
        lab.Await("the election", () => leader.Replica.Raft.Role == Role.Leader);

        for (var step = 0; step < 50; step++, lab.Sleep(20))
        {
            Assert.NotNull(leader.Node.Space.Voters.Judge(leader.Replica.Raft));
            Assert.Equal(NodeId.None, leader.Replica.Raft.Successor);
        }
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_refusal_does_not_wait_for_the_log_of_a_silent_voter(bool wasShort) => Run(lab =>
    {
        var (leader, needed) = ShortLeaderBesideFullLog(lab);
        if (wasShort)
            LeaveFree(needed, StoreBytes / 2);
        lab.Sleep(6_000);

        needed.Stop();
        lab.Sleep(500);

        var guard = new DiskGuard(leader.Server!.Replica, leader.Server.StateMachine, leader.Server.Node.Space);
        Assert.Equal(GrowthVerdict.FullLog, VerdictOf(guard, KvRequest.Put("new", _value), _value.Length));
    });

    [Fact]
    public void An_alarm_does_not_make_a_passing_shortage_final_for_a_client_that_deletes() => Run(lab =>
    {
        var nodes = Fill(lab, members: 1, diskBytes: 100 * StoreBytes);
        nodes[0].Post(server => server.RaiseAsync(KvAlarmKind.NoSpace, new NodeId(1)));
        var server = nodes[0].Server!;
        LeaveFree(nodes[0], -2 * StoreBytes);
        lab.Begin(nodes, async clerk =>
        {
            while (!server.Node.Space.Own.IsLogFull)
                await clerk.DeleteAsync(new string('k', 200));
        });
        lab.Await("a full log", () => server.Node.Space.Own.IsLogFull);
        Assert.NotEqual(DiskShortage.Lasting, server.Node.Space.Own.Shortage);

        var guard = new DiskGuard(server.Replica, server.StateMachine, server.Node.Space);

        Assert.Equal(GrowthVerdict.Admitted, VerdictOf(guard, KvRequest.OpenSession, bytes: 0));
        Assert.Equal(GrowthVerdict.FullLog, VerdictOf(guard, KvRequest.Put("new", _value), _value.Length));
    });

    [Fact]
    public void A_new_client_learns_of_the_full_disks_if_the_voter_with_space_stays_down() => Run(lab =>
    {
        var (leader, needed) = ShortLeaderBesideFullLog(lab);
        lab.Sleep(6_000);
        needed.Stop();
        lab.Sleep((int)leader.Server!.Replica.Raft.Options.ElectionTimeout.TotalMilliseconds * 3 / 2);

        var refusal = Assert.Throws<KvRejectedException>(() => Put(lab, [leader]));

        Assert.Contains("the disk of node", refusal.Message);
    });

    /// <summary>If the full member had exited, the write would wait for that disk, too.</summary>
    [Fact]
    public void Beside_a_full_member_a_write_waits_for_a_voter_with_space_whose_disk_hangs() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var leader = LeaderOf(nodes);
        Machine[] followers = [.. nodes.Where(node => node != leader)];
        LeaveFree(followers[0], StoreBytes / 2);
        lab.Sleep(6_000);
        var hangEnds = lab.World.Now + TimeSpan.FromSeconds(6);
        followers[1].Disk.Volume.Faults.HangsUntilTicks = hangEnds.Ticks;
        Put(lab, [leader]);
        lab.Sleep(2_000);

        Put(lab, [leader]);

        Assert.True(lab.World.Now >= hangEnds);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_gets_room_from_the_history_while_the_voter_with_space_is_absent(bool hangs) => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        for (var pass = 0; pass < 4; pass++)
            lab.PutAll(nodes, _value);
        var leader = LeaderOf(nodes);
        Machine[] followers = [.. nodes.Where(node => node != leader)];
        var historyBytes = leader.Server!.StateMachine.HistoryBytes;
        lab.Sleep(2_000);
        LeaveFree(followers[0], 4 * StoreBytes);
        lab.Sleep(6_000);
        Assert.Equal(DiskShortage.Lasting, followers[0].Server!.Node.Space.Own.Shortage);
        if (hangs)
            followers[1].Disk.Volume.Faults.HangsUntilTicks = (lab.World.Now + TimeSpan.FromHours(1)).Ticks;
        else
            followers[1].Stop();
        Put(lab, [leader]);
        lab.Sleep(2_000);

        Put(lab, [leader]);

        Assert.InRange(leader.Server.StateMachine.HistoryBytes, 0, historyBytes / 2);
    });

    [Fact]
    public void A_new_client_can_delete_keys_while_a_voter_with_space_restarts() => Run(lab =>
    {
        var (leader, needed) = ShortLeaderBesideFullLog(lab);
        lab.Sleep(6_000);
        var timeoutMs = (int)leader.Server!.Replica.Raft.Options.ElectionTimeout.TotalMilliseconds;
        needed.Stop();
        lab.Sleep(timeoutMs * 3 / 2);
        DeleteResult? result = null;

        var wait = lab.Begin([leader], async clerk => result = await clerk.DeleteAsync("key1"));
        lab.Sleep(timeoutMs / 2);
        needed.Serve();
        wait();

        Assert.True(result?.Existed);
    });

    [Fact]
    public void The_retry_of_a_write_that_full_disks_have_refused_leaves_the_store_healthy() => Run(lab =>
    {
        var nodes = Fill(lab, members: 1, diskBytes: 100 * StoreBytes);
        var client = Execute(new(KvRequest.OpenSession, new ClientId(7), new(1), new(1))).Result.Session!.Client;
        var write = new KvCommand(KvRequest.Put("new", _value), client, new(1), new(1));
        LeaveFree(nodes[0], StoreBytes / 2);
        lab.Sleep(5_000);
        Assert.Equal(KvStatus.Rejected, Execute(write).Status);
        LeaveFree(nodes[0], 100 * StoreBytes);
        lab.Sleep(3_000);

        Assert.Equal(KvStatus.Rejected, Execute(write).Status);

        Assert.Empty(FailuresOfHealth(nodes[0]));

        KvReply Execute(KvCommand command)
        {
            KvReply reply = default!;
            nodes[0].Post(async server => reply = await server.ExecuteAsync(command));
            return reply;
        }
    });

    [Theory]
    [InlineData(StoreBytes / 2, false)]
    [InlineData(0, true)]
    public void A_full_store_promotes_a_learner_that_is_no_fuller_than_its_leader(int leftBytes, bool isTooFull) =>
        Run(lab =>
        {
            var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
            Array.ForEach(nodes, node => LeaveFree(node, StoreBytes / 2));
            lab.Sleep(5_000);
            var leader = LeaderOf(nodes);
            var other = nodes.First(node => node != leader);

            LeaveFree(other, leftBytes);
            lab.Sleep(2_000);

            var voters = leader.Server!.Node.Space.Voters;
            Assert.Equal(isTooFull, voters.IsTooFullForVote(GroupId.First, new NodeId(other.Id)));
        });

    [Fact]
    public void A_leader_with_a_full_disk_prefers_a_distant_voter_to_one_that_reports_nothing() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3);
        var full = LeaderOf(nodes);
        var distant = nodes.First(node => node != full);
        LeaveFree(distant, 100 * StoreBytes);
        lab.World.Network.Link(distant.Host.Index, full.Host.Index).ExtraLatency = TimeSpan.FromSeconds(0.1);
        lab.Sleep(2_000);

        LeaveFree(full, 0);
        lab.Sleep(3_000);

        Assert.Same(distant, LeaderOf(nodes));
    });

    [Fact]
    public void A_leader_with_a_full_log_hands_over_to_a_short_disk_so_that_deletions_go_on() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var full = LeaderOf(nodes);
        foreach (var follower in nodes.Except([full]))
            LeaveFree(follower, StoreBytes * 3 / 4);
        lab.Sleep(5_000);
        LeaveFree(full, -2 * StoreBytes);

        lab.Ask(nodes, async clerk =>
        {
            for (var deletion = 0; deletion < 2 * Keys; deletion++)
                await clerk.DeleteAsync("missing");
            await clerk.DeleteAsync("key0");
        });

        Assert.NotSame(full, LeaderOf(nodes));
        Assert.Equal(Keys - 1, LeaderOf(nodes).Server!.StateMachine.KeyCount);
    });

    [Fact]
    public void The_metric_of_refusals_names_a_full_log_and_a_transfer() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var leader = LeaderOf(nodes);
        var counts = leader.Server!.Node.Rpc.RefusalCounts;
        var down = nodes.First(node => node != leader);
        var read = new KvCommand(KvRequest.Get("key0"), default, new(1), new(1));
        down.Stop();
        leader.Post(async server =>
        {
            var transfer = server.Replica.TransferAsync(down.Member.Id);
            await server.Replica.NextTurn.WaitAsync();
            await server.ProposeAsync(read);
            await transfer;
        });
        LeaveFree(leader, -2 * StoreBytes);
        lab.Sleep(1_000);

        leader.Post(async server =>
        {
            for (var entries = 0; entries < 1_000 && server.Replica.WhyBusy is null; entries++)
                await server.ProposeAsync(read);
            await server.ProposeAsync(read);
        });

        Assert.Equal(
            (1, 1, 0),
            (counts[RefusalCause.LeaderTransfer], counts[RefusalCause.FullDisk], counts[RefusalCause.WriteQueue]));
    });

    [Fact]
    public void A_write_waits_for_a_voter_with_space_that_restarts() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        Machine[] followers = [.. nodes.Except([LeaderOf(nodes)])];
        LeaveFree(followers[0], StoreBytes / 2);
        lab.Sleep(5_000);
        followers[1].Stop();
        lab.Sleep(500);

        var finish = lab.Begin(nodes, async clerk => await clerk.PutAsync("new", _value));
        lab.Sleep(400);
        followers[1].Serve();

        finish();
    });

    [Fact]
    public void A_write_that_may_be_applied_is_not_refused_by_a_full_log() => Run(lab =>
    {
        var nodes = Fill(lab, members: 1, diskBytes: 100 * StoreBytes);
        var network = lab.World.Network;
        var server = nodes[0].Host.Index;
        var client = lab.World.Nodes.Count;
        var finish = lab.Begin(nodes, async clerk =>
        {
            await clerk.PutAsync("first", "v");
            network.Link(server, client).IsUp = false;
            await clerk.PutAsync("second", "v");
        });
        lab.Await("the second write", () => nodes[0].Server!.StateMachine.KeyCount == Keys + 2);
        // The answer is lost, and the client finds a full log when it gets through again.
        LeaveFree(nodes[0], -2 * StoreBytes);
        lab.Sleep(4_000);
        for (var put = 0; put < 20; put++)
            Assert.Throws<KvRejectedException>(() => Put(lab, nodes));
        network.Link(server, client).IsUp = true;
        network.BreakConnections(server, client);
        lab.Sleep(8_000);
        LeaveFree(nodes[0], 100 * StoreBytes);

        finish();
    });

    [Fact]
    public void A_snapshot_that_does_not_fit_reclaims_nothing() => Run(lab =>
    {
        lab.SnapshotEveryEntries = 10_000;
        var nodes = Fill(lab, members: 1, diskBytes: 100 * StoreBytes, KvOptionsOfEtcd);
        var revision = lab.PutAll(nodes, _value);
        lab.Ask(nodes, async clerk => await clerk.ExecuteAsync(KvRequest.Compact(revision)));
        lab.Sleep(1_000);
        var disk = nodes[0].Server!.Node.Space.Own;
        Assert.InRange(disk.Data!.ReclaimableBytes, StoreBytes, 3 * StoreBytes);

        LeaveFree(nodes[0], 0);
        lab.Sleep(3_000);

        Assert.Equal(0, disk.Data.FreeBytes + disk.Data.ReclaimableBytes);
    });

    [Fact]
    public void A_voter_whose_log_waits_counts_as_full_so_a_write_is_refused_instead_of_delayed() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3);
        var stuck = nodes.First(node => node != LeaderOf(nodes));
        Machine[] others = [.. nodes.Where(node => node != stuck)];
        // Another program takes all that it frees, and the votes of these elections use up its last segment.
        for (var election = 0; election < 30; election++)
        {
            LeaveFree(stuck, 0);
            Array.ForEach(others, node => node.Serve());
            lab.Sleep(3_000);
        }

        lab.Await("the wait of the log", () => stuck.Server!.Node.Files.Account.IsLogWaiting);
        LeaveFree(others[0], StoreBytes / 2);
        lab.Sleep(1_000);

        var refusal = Assert.Throws<KvRejectedException>(() => lab.PutAll(others, _value));
        Assert.Equal(KvReason.StoreFull, refusal.Refusal!.Reason);
    });

    [Fact]
    public void A_directory_without_room_for_a_snapshot_starts_and_recovers_by_deletions() => Run(lab =>
    {
        var nodes = Fill(lab, members: 1);
        LeaveFree(nodes[0], StoreBytes * 3 / 4);
        nodes[0].Serve();

        var refusal = Assert.Throws<KvRejectedException>(() => lab.PutAll(nodes, _value));
        Assert.Equal(KvReason.StoreFull, refusal.Refusal!.Reason);
        Assert.Contains("the disk of node 1", refusal.Message);
        lab.Ask(nodes, async clerk => await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { Prefix = "key" })));
        lab.Sleep(5_000);

        lab.Ask(nodes, async clerk => await clerk.PutAsync("new", _value));
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Refused_writes_leave_the_memory_of_the_log_to_deletions(int members) => Run(lab =>
    {
        const int MaxLogBytes = 8_000;
        var nodes = Fill(lab, members, diskBytes: 100 * StoreBytes);
        foreach (var node in nodes)
        {
            SetReplica(node, replica => replica with { MaxLogBytes = MaxLogBytes });
            node.Serve();
        }

        lab.Ask(nodes, async clerk => await clerk.DeleteAsync("missing"));
        lab.Sleep(2_000);
        // Of two members, it is the follower whose snapshot does not fit.
        var full = nodes.MinBy(node => node == LeaderOf(nodes))!;
        LeaveFree(full, StoreBytes * 3 / 4);
        lab.Sleep(6_000);

        var finish = lab.Begin(nodes, async clerk =>
        {
            for (var put = 0; put < MaxLogBytes / 40; put++)
                await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.PutAsync("new", _value));
            await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { Prefix = "key" }));
        });
        // So small a log must not fill between two reports of the follower.
        lab.World.Network.Link(lab.World.Nodes.Count - 1, LeaderOf(nodes).Host.Index).ExtraLatency =
            TimeSpan.FromMilliseconds(100);
        finish();

        Assert.Equal(0, LeaderOf(nodes).Server!.StateMachine.KeyCount);
    });

    [Fact]
    public void A_small_store_on_a_small_disk_gives_up_its_history_and_takes_all_overwrites() => Run(lab =>
    {
        var nodes = Fill(lab, members: 1, diskBytes: 5 * StoreBytes);

        for (var pass = 0; pass < 8; pass++)
            lab.PutAll(nodes, _value);

        Assert.InRange(nodes[0].Server!.StateMachine.HistoryBytes, 1, 2 * StoreBytes);
    });

    [Fact]
    public void A_snapshot_in_the_middle_of_a_long_log_leaves_the_rest_to_be_reclaimed() => Run(lab =>
    {
        lab.SnapshotEveryEntries = 10_000;
        var nodes = Fill(lab, members: 1);
        SetReplica(nodes[0], replica => replica with { SnapshotEveryEntries = 8 });

        nodes[0].Serve();
        lab.Sleep(3_000);

        var replica = nodes[0].Server!.Replica;
        Assert.InRange(replica.Snapshots.Newest.Index.Value, 1, Keys / 4);
        Assert.InRange(replica.Disk.Share.UncutLogBytes, StoreBytes * 3 / 4, StoreBytes);
    });

    [Fact]
    public void A_small_disk_keeps_fewer_entries_for_followers_and_takes_all_overwrites() => Run(lab =>
    {
        var nodes = Fill(lab, members: 1, diskBytes: 5 * StoreBytes);
        SetReplica(nodes[0], replica => replica with { TrailingEntries = 5_000, TrailingBytes = 100 * StoreBytes });
        nodes[0].Serve();

        for (var pass = 0; pass < 8; pass++)
            lab.PutAll(nodes, _value);

        Assert.True(IsReady(nodes[0]));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_without_room_for_its_snapshot_follows_when_the_store_has_shrunk(bool isSaved) => Run(lab =>
    {
        var nodes = Fill(lab, members: 3);
        var leader = LeaderOf(nodes);
        var full = nodes.First(node => node != leader);
        Array.ForEach(nodes, node => node.Size.FixedBytes = 100 * StoreBytes);
        LeaveFree(full, StoreBytes / 2);
        lab.Ask(nodes, async clerk =>
        {
            for (var write = 0; write < 3 * lab.SnapshotEveryEntries; write++)
                await clerk.PutAsync("counter", $"{write}");
        });
        lab.Sleep(5_000);
        lab.Ask(nodes, async clerk => await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { Prefix = "key" })));
        var revision = leader.Server!.StateMachine.Revision;
        lab.Ask(nodes, async clerk =>
        {
            await clerk.PutAsync("counter", "last");
            await clerk.ExecuteAsync(KvRequest.Compact(revision + 1));
        });
        if (isSaved)
            leader.Post(server => server.Replica.Snapshots.TakeOptionalAsync());

        lab.Await("the catch-up", () => full.Server!.Replica.Applied == leader.Server!.Replica.Applied);
    });

    [Fact]
    public void A_member_without_room_for_a_snapshot_stops_a_rolling_restart() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        var tight = nodes.First(node => node != LeaderOf(nodes));

        LeaveFree(tight, StoreBytes / 2);
        lab.Sleep(8_000);

        Assert.Equal(["voter"], FailuresOf(tight, "?voter=true"));
        Assert.Empty(FailuresOf(tight, ""));
        Assert.All(nodes.Except([tight]), node => Assert.Empty(FailuresOf(node, "?voter=true")));
    });

    [Fact]
    public void Disks_that_are_short_everywhere_take_no_member_out_of_a_load_balancer() => Run(lab =>
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);

        Array.ForEach(nodes, node => LeaveFree(node, StoreBytes / 2));
        lab.Sleep(8_000);
        // Reads through the log make a snapshot due.
        lab.Ask(nodes, async clerk =>
        {
            for (var read = 0; read < lab.SnapshotEveryEntries; read++)
                await clerk.GetLeaseAsync(1);
        });
        lab.Sleep(8_000);

        Assert.All(nodes, node => Assert.Contains("no room for its next snapshot", node.Server!.Node.Health.Faults[0]));
        Assert.All(nodes, node => Assert.Empty(FailuresOf(node, "?voter=true")));
    });

    private static GrowthVerdict VerdictOf(DiskGuard guard, KvRequest request, long bytes) =>
        GrowthPolicy.Judge(guard.Describe(request, new WriteFacts(new StoreSize(bytes, HeapBytes: 0))));

    private static KvOptions KvOptionsOfEtcd => new() { MaxHistoryBytes = 0 };

    /// <summary>Of three members, only the one follower with space can store the leader's entries.</summary>
    private static (Machine Leader, Machine Needed) ShortLeaderBesideFullLog(OperatorLab lab)
    {
        var nodes = Fill(lab, members: 3, diskBytes: 100 * StoreBytes);
        LeaveFree(nodes.First(node => node != LeaderOf(nodes)), 0);
        lab.PutAll(nodes, _value);
        // The leader would hand over if it had not heard of the full log yet.
        lab.Sleep(1_000);
        var leader = LeaderOf(nodes);
        LeaveFree(leader, StoreBytes / 2);
        return (leader, nodes.Single(node => node != leader && !node.Server!.Node.Space.Own.IsLogFull));
    }

    private static void Put(OperatorLab lab, Machine[] nodes) =>
        lab.Ask(nodes, async clerk => await clerk.PutAsync("new", _value));

    private static string[] FailuresOfHealth(Machine node) => FailuresOf(node, probe => probe.HealthPageAsync(""));

    private static string[] FailuresOf(Machine node, string query) =>
        FailuresOf(node, probe => probe.ReadyPageAsync(query));

    private static string? ProblemOfHealth(Machine node, string check) =>
        ReportOf(node, probe => probe.HealthPageAsync("")).Results.Single(result => result.Check == check).Problem;

    private static string[] FailuresOf(Machine node, Func<HealthProbe, Task<HealthReport>> ask) =>
        [.. ReportOf(node, ask).Results.Where(result => result.Problem is not null).Select(result => result.Check)];

    private static HealthReport ReportOf(Machine node, Func<HealthProbe, Task<HealthReport>> ask)
    {
        HealthReport? report = null;
        node.Post(async server =>
        {
            var probe = new HealthProbe(server.Node.Loop, server.Node.Time) { Health = server.Node.Health };
            report = await ask(probe);
        });
        return report!;
    }

    private static void SetReplica(Machine node, Func<ReplicaOptions, ReplicaOptions> change) => node.Configure =
        options => options with { Server = options.Server with { Replica = change(options.Server.Replica) } };

    private static Machine[] Fill(OperatorLab lab, int members, long diskBytes = long.MaxValue, KvOptions? store = null)
    {
        lab.SegmentBytes = 4096;
        var nodes = lab.Found(members);
        Array.ForEach(nodes, node => node.Size.FixedBytes = diskBytes);
        foreach (var node in nodes.Where(_ => store is not null))
        {
            node.Configure = options => options with { Server = options.Server with { KeyValue = store! } };
            node.Serve();
        }

        lab.Sleep(2_000);
        lab.PutAll(nodes, _value);
        lab.Sleep(1_000);
        return nodes;
    }

    private static Machine LeaderOf(Machine[] nodes) =>
        nodes.MaxBy(node => node.Server?.Replica.Raft.Role == Role.Leader)!;

    private static bool IsReady(Machine node)
    {
        var isReady = false;
        node.Post(async server => isReady = (await server.Node.Health.CheckAsync()).IsHealthy);
        return isReady;
    }

    private static void LeaveFree(Machine node, long bytes) =>
        node.Size.FixedBytes = node.Disk.Volume.UsedBytes + bytes;
}
