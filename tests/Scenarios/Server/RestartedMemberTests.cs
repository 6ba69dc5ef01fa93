using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Members of a store that is far larger than the memory of the log are away while a client writes.</summary>
public sealed class RestartedMemberTests
{
    private const int Keys = 100;
    private const int ValueBytes = 1000;
    private const int LogBytes = 10_000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_gets_only_what_it_has_missed_however_long_it_was_away(bool leads) => Run(async lab =>
    {
        var id = await lab.StopAsync(leads ? lab.Cluster.Leader : lab.Cluster.Follower);
        await lab.WriteAsync(Keys / 4);
        await lab.Rig.SleepAsync(100 * _timeout);
        await lab.WriteAsync(Keys / 4);

        Assert.Equal(0, await lab.CountRestoresOfReturnAsync(id));
        await lab.Rig.SleepAsync(_timeout);
        Assert.Equal(0, lab.Leader.Spill.Bytes);
    });

    [Fact]
    public void A_member_puts_a_full_snapshot_off_until_it_has_caught_up() => Run(
        async lab =>
        {
            var member = lab.Cluster.Follower;
            await member.Replica.Snapshots.TakeOptionalAsync();
            await lab.Rig.SleepAsync(_timeout);
            var id = await lab.StopAsync(member);
            await lab.WriteAsync(Keys / 2);
            var full = lab.FullSnapshotsOf(id);

            Assert.Equal(0, await lab.CountRestoresOfReturnAsync(id));

            Assert.Equal(full, lab.FullSnapshotsOf(id));
            await lab.WriteAsync(Keys / 5);
            Assert.NotEqual(full, lab.FullSnapshotsOf(id));
        },
        options => options with { Storage = options.Storage with { Sizes = new() { FilesOfChanges = 8 } } });

    [Fact]
    public void A_dead_member_costs_one_snapshot_of_disk_space_once() => Run(async lab =>
    {
        var id = await lab.StopAsync(lab.Cluster.Follower);
        var leader = lab.Leader;
        var (peakBytes, snapshotBytes) = (0L, 0L);
        leader.Notices.LeaderTurnEnded += () =>
        {
            peakBytes = Math.Max(peakBytes, leader.Spill.Bytes);
            snapshotBytes = Math.Max(snapshotBytes, leader.Snapshots.NewestBytes);
        };
        await lab.WriteAsync(3 * Keys);
        Assert.InRange(peakBytes, Keys * ValueBytes / 2, snapshotBytes + LogBytes);
        Assert.Equal(0, leader.Spill.Bytes);

        await leader.TransferAsync();
        await lab.Rig.SleepAsync(_timeout);
        await lab.WriteAsync(Keys / 2);

        Assert.All(lab.Cluster.Servers, server => Assert.Equal(0, server.Replica.Spill.Bytes));
        Assert.Equal(1, await lab.CountRestoresOfReturnAsync(id));
    });

    [Fact]
    public void A_small_store_keeps_no_entries_for_an_absent_member() => Run(
        async lab =>
        {
            var id = await lab.StopAsync(lab.Cluster.Follower);

            await lab.WriteAsync(Keys / 2);

            Assert.Equal(0, lab.Leader.Spill.Bytes);
            Assert.Equal(1, await lab.CountRestoresOfReturnAsync(id));
        },
        options => options with
        {
            Replica = options.Replica with { TrailingBytes = 10 * Keys * ValueBytes, TrailingEntries = 0 },
        });

    [Fact]
    public void A_learner_gets_its_vote_after_its_restore() => Run(async lab =>
    {
        var (learner, hold) = await lab.BeginRestoreOfLearnerAsync();

        var early = await lab.PromoteAsync(learner);
        hold.Dispose();
        await lab.Rig.SleepAsync(2 * _timeout);

        Assert.Equal(ProposalStatus.Busy, early.Status);
        Assert.Matches(@"it has yet to load \d{3} kB", early.Reason);
        Assert.Equal(ProposalStatus.Applied, (await lab.PromoteAsync(learner)).Status);
    });

    [Fact]
    public void A_client_that_waits_for_a_promotion_gets_the_figure_of_the_text_as_a_number() => Run(async lab =>
    {
        var (learner, hold) = await lab.BeginRestoreOfLearnerAsync();
        var answers = new List<KvReply>();

        var promoting = SettledChange.MakeAsync(
            lab.Cluster.NewClerk(), new(MemberChangeKind.Promote, learner), force: false, default, answers.Add);
        await lab.Rig.UntilAsync(() => answers.Count > 0, _timeout);
        hold.Dispose();
        await promoting;

        Assert.Contains($"it has yet to load {answers[0].CatchUp} kB", answers[0].Detail);
    });

    [Fact]
    public void A_learner_that_applies_nothing_gets_no_vote() => Run(async lab =>
    {
        var learner = lab.Cluster.Follower.Replica;
        await lab.DemoteAsync(learner.Raft.Id);
        using var hold = ApplyHold.On(learner);

        await lab.WriteAsync(1);
        await lab.Rig.UntilAsync(() => !learner.Condition.IsCurrent, 5 * _timeout);
        await lab.Rig.SleepAsync(2 * _timeout);

        Assert.Equal(lab.Leader.Raft.LastIndex, learner.Raft.LastIndex);
        Assert.Equal(ProposalStatus.Busy, (await lab.PromoteAsync(learner.Raft.Id)).Status);
    });

    [Fact]
    public void A_learner_without_disk_space_gets_its_vote_when_it_has_some() => Run(async lab =>
    {
        var learner = lab.Cluster.Follower.Replica.Raft.Id;
        await lab.DemoteAsync(learner);

        lab.FullDisks.Add(learner);
        await lab.Rig.SleepAsync(20 * _timeout);
        var early = await lab.PromoteAsync(learner);
        lab.FullDisks.Clear();
        await lab.Rig.SleepAsync(20 * _timeout);

        Assert.Contains("is too full", early.Reason, StringComparison.Ordinal);
        Assert.Equal(ProposalStatus.Applied, (await lab.PromoteAsync(learner)).Status);
    });

    private static void Run(Func<LargeCluster, Task> test, Func<KvServerOptions, KvServerOptions>? configure = null) =>
        Rig.Run(async rig =>
        {
            var lab = new LargeCluster(rig, configure ?? (options => options));
            await lab.FillAsync();
            await test(lab);
        });

    private sealed class LargeCluster(Rig rig, Func<KvServerOptions, KvServerOptions> configure)
    {
        private Clerk? _clerk;
        private int _writes;
        private int _starts;

        public Rig Rig => rig;

        public LabCluster Cluster => field ??= new(rig, 3)
        {
            Configure = options => configure(WithSmallLog(LabCluster.WithTimeout(options, _timeout))),
            Adapt = WithFreeSpace,
        };

        public HashSet<NodeId> FullDisks { get; } = [];

        public Replica<KvResult> Leader => Cluster.Leader.Replica;

        public async Task FillAsync()
        {
            await Cluster.StartAsync();
            _clerk = Cluster.NewClerk();
            await WriteAsync(Keys);
        }

        /// <summary>Overwrites the next keys. No write may wait for an absent member.</summary>
        public async Task WriteAsync(int count)
        {
            // The Clerk may have to find a new leader first.
            await _clerk!.PutAsync("first", new byte[1]);
            for (var end = _writes + count; _writes < end; _writes++)
            {
                var began = Rig.Now;
                await _clerk.PutAsync($"{_writes % Keys}", new byte[ValueBytes]);
                Assert.InRange(Rig.Now - began, TimeSpan.Zero, Rig.Moment);
                await _clerk.ExecuteAsync(KvRequest.Compact(Cluster.Leader.StateMachine.Revision));
                await Rig.SleepAsync(Rig.Ms(20));
            }
        }

        public async Task<NodeId> StopAsync(KvServer server)
        {
            var id = server.Replica.Raft.Id;
            await Cluster.StopAsync(id.Value);
            return id;
        }

        public async Task<int> CountRestoresOfReturnAsync(NodeId id)
        {
            var member = await StartAsync(id);
            var restores = 0;
            member.SnapshotInstalled += () => restores++;
            await Rig.UntilAsync(() => member.Applied == Leader.Applied, 20 * _timeout);
            Assert.Single(Cluster.Servers.DistinctBy(server => server.StateMachine.StateHash));
            return restores;
        }

        public string[] FullSnapshotsOf(NodeId id) =>
        [
            .. from name in ((SimStorage)Rig.Host.Storage).Volume.Files.Keys
               where name.StartsWith(Subdirectory.PrefixOf($"{id}"), StringComparison.Ordinal)
                   && name.Contains(SnapshotHeader.Prefix, StringComparison.Ordinal)
                   && !name.Contains("changes", StringComparison.Ordinal)
               select name,
        ];

        public async Task DemoteAsync(NodeId id)
        {
            await Leader.ChangeMembershipAsync([new(MemberChangeKind.Demote, id)]);
            await Rig.SleepAsync(_timeout);
        }

        public Task<ProposalOutcome<Configuration>> PromoteAsync(NodeId id) =>
            Leader.ChangeMembershipAsync([new(MemberChangeKind.Promote, id)]);

        /// <summary>Returns when a learner has stored all entries, but still restores its snapshot.</summary>
        public async Task<(NodeId Learner, ApplyHold Hold)> BeginRestoreOfLearnerAsync(KvServer? follower = null)
        {
            var id = await StopAsync(follower ?? Cluster.Follower);
            await DemoteAsync(id);
            await WriteAsync(3 * Keys);
            var learner = await StartAsync(id);
            var hold = ApplyHold.On(learner);
            await Rig.SleepAsync(5 * _timeout);
            Assert.True(learner.State.IsRestoring);
            Assert.Equal(Leader.Raft.LastIndex, learner.Raft.LastIndex);
            return (id, hold);
        }

        private static KvServerOptions WithSmallLog(KvServerOptions options) => options with
        {
            Replica = options.Replica with { MaxLogBytes = LogBytes, TrailingBytes = LogBytes / 8 },
            Storage = new() { SegmentBytes = 32 << 10, SnapshotChunkBytes = 4096 },
        };

        /// <summary>The nodes first start in the order of their ids. After a restart, a disk is never full.</summary>
        private NodePlatform WithFreeSpace(NodePlatform platform)
        {
            var id = new NodeId(++_starts);
            return platform with { FreeDiskBytes = () => new(FullDisks.Contains(id) ? ValueBytes : 1L << 40) };
        }

        private async Task<Replica<KvResult>> StartAsync(NodeId id)
        {
            await Cluster.StartAsync(id.Value);
            return Cluster.Servers.Single(server => server.Replica.Raft.Id == id).Replica;
        }
    }
}
