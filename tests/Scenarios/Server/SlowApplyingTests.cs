using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Members that store and commit entries in time, but apply them late.</summary>
public sealed class SlowApplyingTests
{
    private const int MaxLogBytes = 20_000;

    private static readonly TimeSpan _timeout = Rig.Ms(300);

    [Fact]
    public void A_slow_leader_hands_over_to_the_voter_that_is_faster() => Run(async (rig, cluster) =>
    {
        var slow = cluster.Leader;
        var fast = cluster.Servers.Last(server => server != slow);
        using var leaderHold = ApplyHold.On(slow.Replica);
        using var followerHold = ApplyHold.On(cluster.Follower.Replica);
        await using var clerk = cluster.NewClerk();

        var put = clerk.PutAsync("k", "v").AsTask();

        await rig.UntilAsync(() => put.IsCompletedSuccessfully, _timeout * 4);
        Assert.Same(fast, cluster.Leader);
        Assert.Contains(rig.Lines, line => $"{line}".Contains("which is faster", StringComparison.Ordinal));
    });

    [Fact]
    public void A_slow_leader_hands_over_to_a_voter_although_a_learner_is_faster() => Run(async (rig, cluster) =>
    {
        var slow = cluster.Leader;
        var voter = cluster.Servers.Last(server => server != slow);
        await slow.Replica.ChangeMembershipAsync([new(MemberChangeKind.Demote, cluster.Follower.Replica.Raft.Id)]);
        await rig.SleepAsync(_timeout);
        using var leaderHold = ApplyHold.On(slow.Replica);

        using (ApplyHold.On(voter.Replica))
        {
            _ = slow.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask();
            await rig.SleepAsync(_timeout * 0.9);
        }

        await rig.UntilAsync(() => voter.Replica.Raft.Role == Role.Leader, _timeout * 4);
    });

    [Fact]
    public void A_slow_leader_whose_hand_over_has_failed_tries_again_after_one_pause() => Run(
        async (rig, cluster) =>
        {
            var slow = cluster.Leader;
            var fast = cluster.Servers.Last(server => server != slow);
            using var leaderHold = ApplyHold.On(slow.Replica);
            using var followerHold = ApplyHold.On(cluster.Follower.Replica);
            var (from, to) = (cluster.HostOf(slow).Index, cluster.HostOf(fast).Index);
            _ = LabCluster.OnAsync(slow, () => slow.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask());

            // The leader has heard who is faster, but cannot reach that voter when it hands over.
            await rig.SleepAsync(_timeout * 0.9);
            rig.World.Network.Link(from, to).Refuses = true;
            rig.World.Network.BreakConnections(from, to);
            await rig.SleepAsync(_timeout * 3);
            rig.World.Network.Link(from, to).Refuses = false;
            Assert.Contains(rig.Lines, line => $"{line}".Contains("which is faster", StringComparison.Ordinal));
            Assert.Same(slow, cluster.Leader);

            await rig.UntilAsync(() => fast.Replica.Raft.Role == Role.Leader, _timeout * 11);
        },
        hasOwnHosts: true);

    [Fact]
    public void A_slow_leader_tries_another_voter_after_one_whose_disk_hangs() => Run(
        async (rig, cluster) =>
        {
            var slow = cluster.Leader;
            var healthy = cluster.Servers.Last(server => server != slow);
            using var hold = ApplyHold.On(slow.Replica);
            cluster.HostOf(cluster.Follower).DiskFaults.FlushesHangUntilTicks = TimeSpan.TicksPerHour;
            // The voter whose disk hangs always answers first.
            var link = rig.World.Network.Link(cluster.HostOf(healthy).Index, cluster.HostOf(slow).Index);
            link.Conditions = new() { LatencyLeast = Rig.Ms(20) };

            _ = LabCluster.OnAsync(slow, () => slow.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask());

            await rig.UntilAsync(() => healthy.Replica.Raft.Role == Role.Leader, _timeout * 10);
        },
        hasOwnHosts: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stalled_leader_that_is_elected_again_hands_over_again(bool recovers) => Run(async (rig, cluster) =>
    {
        var slow = cluster.Leader;
        for (var round = 0; round < 4; round++)
        {
            var hold = ApplyHold.On(slow.Replica);
            _ = slow.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask();
            await rig.UntilAsync(() => slow.Replica.Raft.Role != Role.Leader, _timeout * 5);
            if (recovers)
                hold.Dispose();
            await rig.SleepAsync(_timeout);
            await cluster.Leader.Replica.TransferAsync(slow.Replica.Raft.Id);
            await rig.SleepAsync(_timeout / 3);
            Assert.Same(slow, cluster.Leader);
        }
    });

    [Fact]
    public void Among_equally_slow_members_the_leader_stays_and_takes_only_renewals() => Run(async (rig, cluster) =>
    {
        var leader = cluster.Leader;
        var term = leader.Replica.Raft.Term;
        var holds = cluster.Servers.ConvertAll(server => ApplyHold.On(server.Replica));
        var first = leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));
        await rig.SleepAsync(_timeout * 20);

        var entries = leader.Replica.Raft.LastIndex;
        var second = leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask();
        var renewal = leader.ExecuteAsync(LabCluster.Command(KvRequest.RenewLease(1)));
        await rig.SleepAsync(Rig.Moment);
        Assert.Equal(entries.Next, leader.Replica.Raft.LastIndex);
        Assert.Equal(KvStatus.Busy, (await second).Status);

        // The leader is a tenth slower than the others.
        var own = holds[cluster.Servers.IndexOf(leader)];
        holds.Except([own]).ToList().ForEach(hold => hold.Dispose());
        await rig.SleepAsync(_timeout * 2);
        own.Dispose();
        Assert.Equal(KvStatus.Ok, (await first).Status);
        Assert.NotEqual(KvStatus.Busy, (await renewal).Status);
        Assert.Equal(KvStatus.Ok, (await leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession))).Status);
        Assert.Equal(term, leader.Replica.Raft.Term);
    });

    [Fact]
    public void A_leader_that_is_behind_for_a_moment_stays_and_refuses_nothing() => Run(async (rig, cluster) =>
    {
        var leader = cluster.Leader;
        var hold = ApplyHold.On(leader.Replica);
        var first = leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));
        await rig.SleepAsync(_timeout * 0.4);

        var second = leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));
        await rig.SleepAsync(Rig.Ms(5));
        hold.Dispose();

        Assert.Equal((KvStatus.Ok, KvStatus.Ok), ((await first).Status, (await second).Status));
        Assert.Same(leader, cluster.Leader);
    });

    [Fact]
    public void Hand_overs_get_rare_if_leading_makes_every_member_slow() => Run(async (rig, cluster) =>
    {
        var allowed = LogIndex.Zero;
        foreach (var replica in cluster.Servers.Select(server => server.Replica))
            replica.Applier.MayApply = entry => replica.Raft.Role != Role.Leader || entry.Index <= allowed;
        await WriteSlowlyAsync();
        var term = cluster.Leader.Replica.Raft.Term;

        await WriteSlowlyAsync();

        Assert.InRange(cluster.Leader.Replica.Raft.Term.Value - term.Value, 1, 6);

        async Task WriteSlowlyAsync()
        {
            for (var write = 0; write < 100; write++)
            {
                var leader = cluster.Servers.MaxBy(server => server.Replica.Raft.Role == Role.Leader)!;
                _ = leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask();
                await rig.SleepAsync(_timeout * 1.9);
                allowed = leader.Replica.Raft.LastIndex;
                cluster.Servers.ForEach(server => ((IReplicaLoop)server.Replica).ScheduleTurn());
                await rig.SleepAsync(_timeout * 0.1);
            }
        }
    });

    [Fact]
    public void The_log_of_a_slow_follower_stays_within_its_limit() => Run(async (rig, cluster) =>
    {
        var slow = cluster.Follower;
        await using var clerk = cluster.NewClerk();

        using (ApplyHold.On(slow.Replica))
        {
            for (var key = 0; key < 100; key++)
                await clerk.PutAsync($"{key}", new byte[1_000]);
            Assert.InRange(slow.Replica.Snapshots.LogBytes, 0, 2 * MaxLogBytes);
        }

        await rig.UntilAsync(() => slow.StateMachine.KeyCount == 100, _timeout * 10);
    });

    private static void Run(Func<Rig, LabCluster, Task> test, bool hasOwnHosts = false) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = hasOwnHosts,
            Configure = options => LabCluster.WithTimeout(
                options with { Replica = options.Replica with { MaxLogBytes = MaxLogBytes, TrailingBytes = 2_000 } },
                _timeout),
        };
        await cluster.StartAsync();
        await rig.SleepAsync(_timeout);
        await test(rig, cluster);
    });
}
