using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_spill_gives_way_only_to_a_snapshot_that_needs_its_room(bool isTight) => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys / 2);
        var other = await lab.StartOtherGroupAsync();
        await other.ProposeAsync(new byte[1]);
        await lab.LeaveFreeAsync(isTight ? OtherState.Bytes * 9 / 10 : OtherState.Bytes * 4);

        other.Snapshots.TakeNow();
        await lab.Rig.SleepAsync(Rig.Moment);

        Assert.Equal(other.Applied, other.Snapshots.Newest.Index);
        Assert.Equal(isTight, lab.HasLogged("the disk has no room for them"));
        Assert.Equal(isTight, !(await lab.ListSpillAsync()).Any());
    });

    [Fact]
    public void The_spill_gives_way_to_a_voter_on_the_same_volume() => Run(async lab =>
    {
        using var hold = await lab.BeginRestoreAsync();
        await lab.WriteAsync(Keys / 2);
        Assert.NotEmpty(await lab.ListSpillAsync());

        // The leader could take its snapshot by deleting the spill. The other voter has nothing to delete.
        lab.ShareVolume(freeBytes: OtherState.Bytes * 9 / 10);
        await lab.Rig.SleepAsync(10 * _timeout);

        Assert.Empty(await lab.ListSpillAsync());
    });

    [Fact]
    public void A_damaged_spill_costs_the_follower_another_snapshot_and_the_leader_nothing() => Run(async lab =>
    {
        var leader = lab.Leader;
        using (await lab.BeginRestoreAsync())
        {
            await lab.WriteAsync(Keys);
            foreach (var file in lab.LeadersFiles.Where(file => file.Name.EndsWith(".0.tmp", StringComparison.Ordinal)))
                file.FlipBit(file.Length / 2, 0);
        }

        await lab.CatchUpAsync();

        Assert.False(leader.IsStopped);
        Assert.True(lab.HasLogged("the checksum of spilled entries is wrong"));
        Assert.Equal(2, lab.Restores);
    });

    [Fact]
    public void The_leader_names_a_follower_while_it_needs_snapshot_after_snapshot() => Run(
        async lab =>
        {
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
        },
        options => options with
        {
            Replica = options.Replica with { Raft = options.Replica.Raft with { Sizes = new() { SpilledStates = 0 } } },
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

    private sealed class OtherState : IStateMachine<bool>
    {
        public const long Bytes = Keys * ValueBytes;

        public long StateBytes => Bytes;

        public bool Apply(LogIndex index, ReadOnlyMemory<byte> command) => true;

        public bool Query(ReadOnlyMemory<byte> query) => true;

        public ISnapshotCut Cut() => new PlainSnapshot(new byte[Bytes]);

        public ISnapshotRestore BeginRestore() => new PlainSnapshot();
    }

    private sealed class LateFollower
    {
        private readonly LabCluster _cluster;
        private Clerk? _clerk;
        private NodeId _id;
        private int _writes;
        private (IDisk Disk, long Bytes)? _tightDisk;
        private long? _volumeBytes;

        public LateFollower(Rig rig, Func<KvServerOptions, KvServerOptions> configure)
        {
            Rig = rig;
            _cluster = new LabCluster(rig, 3)
            {
                Configure = options => configure(WithSmallLog(LabCluster.WithTimeout(options, _timeout))),
                Adapt = platform => platform with { FreeDiskBytes = () => new(FreeBytesOf(platform.Disk)) },
            };
        }

        public Rig Rig { get; }

        public IEnumerable<SimFile> LeadersFiles => ((SimStorage)Rig.Host.Storage).Volume.Files.Values
            .Where(file => file.Name.StartsWith(Subdirectory.PrefixOf($"{Leader.Raft.Id}"), StringComparison.Ordinal));

        public int Restores { get; private set; }

        public Replica<KvResult> Leader => _cluster.Leader.Replica;

        public Replica<KvResult> Follower =>
            _cluster.Servers.Single(server => server.Replica.Raft.Id == _id).Replica;

        public FollowerStatus Status => Leader.Raft.DescribeFollowers().Single(follower => follower.Id == _id);

        private long UsedBytes => ((SimStorage)Rig.Host.Storage).Volume.UsedBytes;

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
        public async Task<Replica<bool>> StartOtherGroupAsync()
        {
            var all = Leader.Raft.Configuration;
            var members = all.Members.Where(member => member.Id == Leader.Raft.Id);
            var founders = new Configuration(members, all.HighestId, all.Founding);
            var options = LabCluster.OptionsOf(all.Find(Leader.Raft.Id)!.Value, founders);
            var state = new OtherState();
            var replica = await _cluster.Leader.Node.StartGroupAsync(new GroupId(1), options.Replica, state);
            await Rig.SleepAsync(_timeout);
            return replica;
        }

        /// <summary>Gives the leader's disk a size.</summary>
        public async Task LeaveFreeAsync(long bytes)
        {
            var node = _cluster.Leader.Node;
            _tightDisk = (node.Platform.Disk, LeadersFiles.Sum(file => file.Length) + bytes);
            await node.Files.Account.MeasureAsync();
        }

        /// <summary>Puts all nodes on one volume.</summary>
        public void ShareVolume(long freeBytes) => _volumeBytes = UsedBytes + freeBytes;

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

        private long FreeBytesOf(IDisk disk) => _tightDisk is var (tight, bytes) && tight == disk
            ? bytes - LeadersFiles.Sum(file => file.Length)
            : (_volumeBytes - UsedBytes) ?? long.MaxValue;

        private static KvServerOptions WithSmallLog(KvServerOptions options) => options with
        {
            Replica = options.Replica with { MaxLogBytes = LogBytes, TrailingBytes = LogBytes / 8 },
            Storage = new() { SegmentBytes = 32 << 10, SnapshotChunkBytes = 4096 },
        };
    }
}
