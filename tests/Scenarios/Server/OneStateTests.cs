using System.Runtime.CompilerServices;
using Google.Protobuf;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Server;

/// <summary>A follower that has dropped its state, and has not read the leader's snapshot yet.</summary>
public sealed class OneStateTests
{
    private const int Keys = 6_000;
    private static readonly RangeRequest _all = new(Below("k")) { Serializable = true };

    [Theory]
    [InlineData(KvStoreKind.HashMap)]
    [InlineData(KvStoreKind.SkipList)]
    public void The_old_state_is_garbage_before_the_new_one_is_built_whoever_was_reading_it(KvStoreKind kind) => Run(
        async lab =>
        {
            var backup = await lab.BeginAsync(new SnapshotRequest(), isStalled: true);
            var sentRange = await lab.BeginAsync(_all, isStalled: true);
            var watch = await lab.BeginAsync(Watch(_all, from: 1), isStalled: true);
            lab.SlowLongReads();
            var range = await lab.BeginAsync(_all);
            var longRead = new TxnRequest { Compare = { Enumerable.Repeat(CompareAll(_all), 9) } };
            var compares = await lab.BeginAsync(longRead);
            var old = WeakPartsOf(lab.Follower);
            Assert.Equal(3, PinsOf(lab.Follower));

            using (await lab.BeginInstallAsync())
            {
                await lab.Rig.SleepAsync(Rig.Moment);
                GC.Collect();

                Assert.All(old, part => Assert.False(part.IsAlive));
                foreach (var call in (LabCall[])[backup, sentRange, range])
                    Assert.Equal("etcdserver: leader changed", (await call.End)?.Message);
            }

            Assert.Null(await compares.End);
            Assert.False(watch.End.IsCompleted);
        },
        kind);

    [Fact]
    public void A_watch_of_the_future_holds_up_no_report_of_progress_after_a_snapshot() => Run(async lab =>
    {
        await lab.BeginAsync(Watch(_all, from: 1_000_000));
        (await lab.BeginInstallAsync()).Dispose();
        await lab.Rig.SleepAsync(TimeSpan.FromSeconds(1));

        var other = await lab.BeginAsync(new WatchRequest { ProgressRequest = new() });

        var progress = Assert.IsType<WatchResponse>(Assert.Single(other.Responses));
        Assert.Equal(lab.Leader.StateMachine.Revision, progress.Header.Revision);
    });

    [Fact]
    public void Reads_and_watches_wait_for_the_new_state_and_the_status_shows_the_old_one() => Run(async lab =>
    {
        var watch = await lab.BeginAsync(Watch(_all));
        var before = (StatusResponse)(await lab.BeginAsync(new StatusRequest())).Responses[0];
        var reserved = lab.Follower.Node.Memory.BytesOf(MemoryUse.Keys);
        var hold = await lab.BeginInstallAsync();

        var count = await lab.BeginAsync(new RangeRequest(_all) { CountOnly = true });
        var status = (StatusResponse)(await lab.BeginAsync(new StatusRequest())).Responses[0];
        Assert.Equal((before.DbSize, before.Header.Revision), (status.DbSize, status.Header.Revision));
        Assert.Equal(reserved, lab.Follower.Node.Memory.BytesOf(MemoryUse.Keys));
        Assert.Empty(count.Responses);
        hold.Dispose();
        await lab.Rig.SleepAsync(TimeSpan.FromSeconds(1));

        Assert.Equal(Keys + 1, ((RangeResponse)count.Responses[0]).Count);
        Assert.Equal(Bytes("k/new"), Assert.Single(((WatchResponse)watch.Responses[1]).Events).Kv.Key);
    });

    [Fact]
    public void A_member_that_is_elected_meanwhile_admits_commands_only_with_its_new_state() => Run(async lab =>
    {
        var hold = await lab.BeginInstallAsync();
        await LabCluster.OnAsync(lab.Leader, () => lab.Leader.Replica.TransferAsync(lab.Follower.Replica.Raft.Id));
        // A leader that stays without its state for an election time-out hands over again.
        await lab.Rig.SleepAsync(lab.Follower.Replica.Raft.Options.ElectionTimeout / 4);

        Assert.Equal(KvStatus.Busy, (await OpenSessionAsync()).Status);
        hold.Dispose();
        await lab.Rig.SleepAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(KvStatus.Ok, (await OpenSessionAsync()).Status);

        Task<KvReply> OpenSessionAsync() => LabCluster.OnAsync(
            lab.Follower, () => lab.Follower.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask());
    });

    [Fact]
    public void A_save_of_the_old_state_ends_before_that_state_is_dropped() => Run(async lab =>
    {
        var snapshots = lab.Follower.Replica.Snapshots;
        var isSaving = new List<bool>();
        Moments.Listener += moment =>
        {
            if (moment == Moment.SnapshotChunkStored && snapshots.Newest.Index > lab.Follower.Replica.Applied)
                snapshots.TakeNow(mustBeFull: true);
            if (moment == Moment.SnapshotRestores)
                isSaving.Add(snapshots.IsSaving);
        };
        lab.Follower.StateMachine.StateEnds.Register(() => isSaving.Add(snapshots.IsSaving));

        using var hold = await lab.BeginInstallAsync();
        Moments.Listener = null;
        await lab.Rig.SleepAsync(Rig.Moment);

        Assert.Equal([true, false], isSaving);
    });

    // A local variable of the test would keep the state alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference[] WeakPartsOf(KvServer server)
    {
        var state = server.StateMachine.State;
        return [new(state), new(state.History), new(state.Store), new(state.Store.InKeyOrder().Last())];
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int PinsOf(KvServer server) => server.StateMachine.State.Pins.Count;

    private static void Run(Func<InstallLab, Task> test, KvStoreKind kind = default) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = true,
            Etcd = new(),
            Configure = options => options with
            {
                KeyValue = new() { Store = kind },
                Replica = options.Replica with { TrailingEntries = 0 },
            },
        };
        await cluster.StartAsync();
        var lab = new InstallLab(rig, cluster, cluster.Leader, cluster.Follower);
        foreach (var keys in Enumerable.Range(0, Keys).Select(number => $"k/{number}").Chunk(100))
            await lab.PutAsync(keys);
        await rig.SleepAsync(TimeSpan.FromSeconds(1));
        await test(lab);
    });

    private sealed record InstallLab(Rig Rig, LabCluster Cluster, KvServer Leader, KvServer Follower)
    {
        public Task<TxnResponse> PutAsync(params string[] keys)
        {
            var puts = keys.Select(key => new RequestOp { RequestPut = new() { Key = Bytes(key) } });
            var request = new TxnRequest { Success = { puts } };
            return LabCluster.OnAsync(Leader, () => Cluster.EtcdOf(Leader).AskAsync<TxnResponse>(request));
        }

        /// <summary>Begins a call at the follower.</summary>
        public async Task<LabCall> BeginAsync(IMessage request, bool isStalled = false)
        {
            var member = Cluster.EtcdOf(Follower);
            var call = await LabCluster.OnAsync(
                Follower, () => Task.FromResult(new LabCall(member, request, login: null) { IsStalled = isStalled }));
            await Rig.SleepAsync(Rig.Moment);
            return call;
        }

        public void SlowLongReads() => Follower.Turns.LongReads.PostTurn =
            turn => Rig.World.After(TimeSpan.FromSeconds(3), () => Cluster.HostOf(Follower).Post(turn));

        /// <summary>Lets the follower miss a write, and get it in a snapshot.</summary>
        public async Task<ApplyHold> BeginInstallAsync()
        {
            var hold = ApplyHold.On(Follower.Replica);
            var link = Rig.World.Network.Link(Cluster.HostOf(Leader).Index, Cluster.HostOf(Follower).Index);
            link.IsUp = false;
            await PutAsync("k/new");
            await LabCluster.OnAsync(Leader, () => Leader.Disk.ReclaimAsync());
            // Otherwise the network would deliver the write late.
            foreach (var connection in Cluster.HostOf(Follower).Connections.ToArray())
                connection.Break();
            await Rig.SleepAsync(Rig.Moment);
            link.IsUp = true;
            await Rig.UntilAsync(() => Follower.Replica.State.IsRestoring, TimeSpan.FromSeconds(5));
            return hold;
        }
    }
}
