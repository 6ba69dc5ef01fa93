using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A follower restores a store that is far larger than the memory of the log, while a client writes.</summary>
public sealed class LogSpillTests
{
    private const int Keys = 100;
    private const int ValueBytes = 1000;
    private const int LogBytes = 10_000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_follower_needs_one_snapshot_although_all_keys_change_during_its_restore() => Run(async lab =>
    {
        using (await lab.BeginRestoreAsync())
            await lab.WriteAsync(Keys);
        Assert.InRange(lab.Leader.Snapshots.LogBytes, 0, LogBytes);
        Assert.NotEmpty(await lab.ListSpillAsync());

        await lab.CatchUpAsync();

        Assert.Equal(1, lab.Restores);
        Assert.Empty(await lab.ListSpillAsync());
    });

    [Fact]
    public void A_follower_that_makes_no_progress_takes_a_bounded_part_of_the_disk() => Run(async lab =>
    {
        var peakBytes = 0L;
        lab.Leader.Notices.LeaderTurnEnded += () => peakBytes = Math.Max(peakBytes, lab.Leader.Spill.Bytes);

        using (await lab.BeginRestoreAsync())
            await lab.WriteAsync(8 * Keys);

        // The snapshots of a state may have twice its size.
        Assert.InRange(peakBytes, 2 * Keys * ValueBytes, 5 * Keys * ValueBytes);
        Assert.True(lab.HasLogged("clients write faster than it catches up"));
        await lab.CatchUpAsync();
    });

    [Fact]
    public void The_spill_of_a_follower_that_has_ended_stays_until_a_snapshot_is_cheaper() => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys);

        await lab.StopFollowerAsync();

        await lab.Rig.SleepAsync(10 * _timeout);
        Assert.NotEmpty(await lab.ListSpillAsync());
        await lab.Rig.SleepAsync(25 * _timeout);
        await lab.WriteAsync(2 * Keys);
        Assert.Empty(await lab.ListSpillAsync());
    });

    [Fact]
    public void The_spill_gives_its_room_to_the_next_snapshot() => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys / 2);
        Assert.NotEmpty(await lab.ListSpillAsync());

        lab.FreeBytes = Keys * ValueBytes / 10;
        await lab.WriteAsync(Keys / 5);

        Assert.Empty(await lab.ListSpillAsync());
        Assert.True(lab.HasLogged("the disk has no room for them"));
    });

    [Fact]
    public void The_spill_gives_its_room_to_the_snapshot_of_another_group() => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys / 2);
        var other = await lab.StartOtherGroupAsync(lab.Leader.Raft.Id);
        other.Snapshots.TakeNow();
        await lab.Rig.SleepAsync(_timeout);
        Assert.NotEmpty(await lab.ListSpillAsync());

        lab.FreeBytes = 0;
        other.Snapshots.TakeNow();
        await lab.Rig.SleepAsync(_timeout);

        Assert.Empty(await lab.ListSpillAsync());
    });

    [Fact]
    public void The_spill_gives_its_room_to_a_snapshot_that_another_group_receives() => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys / 2);
        var self = lab.Leader.Raft.Id;
        var sender = lab.Follower.Raft.Id;
        var other = await lab.StartOtherGroupAsync(self, sender);
        var term = other.Raft.Term.Next;
        var chunk = new InstallSnapshot(new SnapshotId(new LogIndex(100), term), 0, 1000, new byte[10]);
        Assert.NotEmpty(await lab.ListSpillAsync());

        lab.FreeBytes = 0;
        other.Receive(new Message(sender, self, term, Message.NoNumber, chunk));
        await lab.Rig.SleepAsync(_timeout);

        Assert.Empty(await lab.ListSpillAsync());
    });

    [Theory]
    [InlineData(1, true)]
    [InlineData(LargeState.Bytes / 10, false)]
    public void The_spill_outlasts_only_small_changes_of_a_large_group(long bytes, bool outlasts) => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys / 2);
        var other = await lab.StartOtherGroupAsync(lab.Leader.Raft.Id);
        other.Snapshots.TakeNow();
        await lab.Rig.SleepAsync(_timeout);
        await other.ProposeAsync(new byte[1]);

        lab.FreeBytes = LargeState.Bytes / 20;
        lab.OtherState.ChangedBytes = bytes;
        other.Snapshots.TakeNow();
        await lab.Rig.SleepAsync(_timeout);

        Assert.Equal(other.Applied, other.Snapshots.Newest.Index);
        Assert.Equal(outlasts, (await lab.ListSpillAsync()).Any());
    });

    [Fact]
    public void The_spill_leaves_the_room_that_the_unfinished_snapshot_of_another_group_needs() => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        var other = await lab.StartOtherGroupAsync(lab.Leader.Raft.Id);
        lab.HoldsNextOpen = true;
        other.Snapshots.TakeNow();

        lab.FreeBytes = LargeState.Bytes;
        await lab.WriteAsync(Keys / 2);

        Assert.True(other.Snapshots.IsSaving);
        Assert.Empty(await lab.ListSpillAsync());
    });

    [Fact]
    public void The_leader_names_a_follower_while_it_needs_snapshot_after_snapshot() => Run(async lab =>
    {
        lab.FreeBytes = 0;
        using (await lab.BeginRestoreAsync())
        {
            Assert.False(lab.Status.RepeatsSnapshots);
            lab.Follower.Snapshots.Delay = () => lab.Rig.SleepAsync(_timeout);
        }

        for (var write = 0; write < 10 * Keys && !lab.Status.RepeatsSnapshots; write++)
            await lab.WriteAsync(1);

        Assert.True(lab.Status.RepeatsSnapshots);
        await lab.CatchUpAsync();
        Assert.False(lab.Status.RepeatsSnapshots);
    });

    [Fact]
    public void A_transfer_keeps_its_snapshot_while_it_waits_for_the_rate_limit() => Run(
        async lab =>
        {
            await lab.StartFollowerAsync();

            await lab.WriteAsync(3 * Keys);

            Assert.NotEqual(0, lab.Restores);
        },
        options => options with
        {
            Replica = options.Replica with { Raft = options.Replica.Raft with { SnapshotBytesPerSecond = 50_000 } },
            Storage = options.Storage with { SnapshotChunkBytes = 64 << 10 },
        });

    private static void Run(Func<LateFollower, Task> test, Func<KvServerOptions, KvServerOptions>? configure = null) =>
        Rig.Run(async rig =>
        {
            var lab = new LateFollower(rig, configure ?? (options => options));
            await lab.FillAsync();
            await test(lab);
        });

    /// <summary>Claims far more bytes than its snapshots have.</summary>
    private sealed class LargeState : IStateMachine<bool>
    {
        public const long Bytes = 100 * Keys * ValueBytes;

        public long StateBytes => Bytes;

        public long ChangedBytes { get; set; }

        public bool CanCutChanges => true;

        public bool Apply(LogIndex index, ReadOnlyMemory<byte> command) => true;

        public bool Query(ReadOnlyMemory<byte> query) => true;

        public ISnapshotCut Cut() => new PlainSnapshot(new byte[Keys * ValueBytes]);

        public ISnapshotCut CutChanges() => new PlainSnapshot(new byte[ChangedBytes]);

        public ISnapshotRestore BeginRestore() => new PlainSnapshot();
    }

    private sealed class LateFollower
    {
        private readonly LabCluster _cluster;
        private Clerk? _clerk;
        private NodeId _id;
        private int _writes;

        public LateFollower(Rig rig, Func<KvServerOptions, KvServerOptions> configure)
        {
            Rig = rig;
            _cluster = new LabCluster(rig, 3)
            {
                Configure = options => configure(WithSmallLog(LabCluster.WithTimeout(options, _timeout))),
                Adapt = platform => platform with
                {
                    Disk = new Subdirectory(platform.Disk, Subdirectory.Root, BeforeOpenAsync),
                    FreeDiskBytes = () => new(FreeBytes),
                },
            };
        }

        public Rig Rig { get; }

        public long FreeBytes { get; set; } = long.MaxValue;

        /// <summary>Whether the next opening of a file never ends.</summary>
        public bool HoldsNextOpen { get; set; }

        public LargeState OtherState { get; } = new();

        public int Restores { get; private set; }

        public Replica<KvResult> Leader => _cluster.Leader.Replica;

        public Replica<KvResult> Follower =>
            _cluster.Servers.Single(server => server.Replica.Raft.Id == _id).Replica;

        public FollowerStatus Status => Leader.Raft.DescribeFollowers().Single(follower => follower.Id == _id);

        public async Task FillAsync()
        {
            await _cluster.StartAsync();
            _id = _cluster.Follower.Replica.Raft.Id;
            await StopFollowerAsync();
            _clerk = _cluster.NewClerk();
            // The follower must miss more than a snapshot has.
            await WriteAsync(3 * Keys);
        }

        /// <summary>Starts another group on the leader's node only.</summary>
        public async Task<Replica<bool>> StartOtherGroupAsync(params NodeId[] voters)
        {
            var all = Leader.Raft.Configuration;
            var members = all.Members.Where(member => voters.Contains(member.Id));
            var founders = new Configuration(members, all.HighestId, all.Founding);
            var options = LabCluster.OptionsOf(all.Find(Leader.Raft.Id)!.Value, founders);
            var replica = await _cluster.Leader.Node.StartGroupAsync(new GroupId(1), options.Replica, OtherState);
            await Rig.SleepAsync(_timeout);
            return replica;
        }

        public Task StopFollowerAsync() => _cluster.StopAsync(_id.Value);

        public async Task StartFollowerAsync()
        {
            await _cluster.StartAsync(_id.Value);
            Follower.SnapshotInstalled += () => Restores++;
        }

        public async Task<ApplyHold> BeginRestoreAsync()
        {
            await StartFollowerAsync();
            var hold = ApplyHold.On(Follower);
            await Rig.UntilAsync(() => Follower.State.IsRestoring, 5 * _timeout);
            return hold;
        }

        /// <summary>Overwrites the next keys. No write may wait for the follower.</summary>
        public async Task WriteAsync(int count)
        {
            for (var end = _writes + count; _writes < end; _writes++)
            {
                var began = Rig.Now;
                await _clerk!.PutAsync($"{_writes % Keys}", new byte[ValueBytes]);
                Assert.InRange(Rig.Now - began, TimeSpan.Zero, Rig.Moment);
                await _clerk.ExecuteAsync(KvRequest.Compact(_cluster.Leader.StateMachine.Revision));
                await Rig.SleepAsync(Rig.Ms(20));
            }
        }

        public async Task CatchUpAsync()
        {
            await Rig.UntilAsync(() => Follower.Applied == Leader.Applied, 20 * _timeout);
            Assert.Single(_cluster.Servers.DistinctBy(server => server.StateMachine.StateHash));
        }

        public async Task<IEnumerable<string>> ListSpillAsync()
        {
            var names = await _cluster.Leader.Node.Disk.ListAsync();
            Assert.All(names, name => Assert.True(OwnFiles.Include(name)));
            return names.Where(name => name.EndsWith(SpillFile.Suffix, StringComparison.Ordinal));
        }

        public bool HasLogged(string text) =>
            Rig.Lines.Exists(line => $"{line.State}".Contains(text, StringComparison.Ordinal));

        private Task BeforeOpenAsync()
        {
            if (!HoldsNextOpen)
                return Task.CompletedTask;
            HoldsNextOpen = false;
            return new TaskCompletionSource().Task;
        }

        private static KvServerOptions WithSmallLog(KvServerOptions options) => options with
        {
            Replica = options.Replica with { MaxLogBytes = LogBytes, TrailingBytes = LogBytes / 8 },
            Storage = new() { SegmentBytes = 32 << 10, SnapshotChunkBytes = 4096 },
        };
    }
}
