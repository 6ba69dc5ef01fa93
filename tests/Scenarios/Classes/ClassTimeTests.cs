using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A class reads the time, sets timers, and lets callers wait.</summary>
public sealed class ClassTimeTests
{
    private const long DayMs = TimeSpan.MillisecondsPerDay;

    [Theory]
    [InlineData(new[] { DayMs, 7, 5 }, 3, false, 7L)]
    [InlineData(new[] { -DayMs, 7, 5 }, 3, false, 5L)]
    [InlineData(new[] { 7L, 5 }, 3, true, 5L)]
    [InlineData(new[] { -DayMs, 7 }, 3, true, null)]
    [InlineData(new[] { DayMs, 7 }, 3, false, 7L)]
    [InlineData(new[] { DayMs }, 2, false, null)]
    public void The_time_is_what_a_majority_has_reached(long[] clocks, int voters, bool expectsMore, long? time) =>
        Assert.Equal(time, MajorityClock.TimeMs(clocks, voters, expectsMore));

    [Fact]
    public void A_leader_with_a_wrong_clock_does_not_move_the_time() => Rig.Run(async rig =>
    {
        var code = new KvOptions { Class = ReplicatedClass.ForServer(typeof(Alarms)) };
        var cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Configure = old => old with { KeyValue = code } };
        await cluster.StartAsync();
        var alarms = new ReplicatedClient<Alarms>(cluster.NewClerk());
        var leader = rig.World.Nodes.Single(host => host.Platform?.Loop == cluster.Leader.Node.Loop);
        foreach (var days in new[] { 1, -2 })
        {
            leader.Time.JumpWall(TimeSpan.FromDays(days));
            await rig.SleepAsync(TimeSpan.FromMinutes(5));
            var error = await alarms.CallAsync(a => a.Now()) - rig.Host.Time.GetUtcNow();
            Assert.InRange(error, -Rig.Moment, TimeSpan.Zero);
        }
    });

    [Fact]
    public void The_time_does_not_go_back_with_the_clocks() => ClassLab.Run<Alarms>(async lab =>
    {
        var before = await lab.Client<Alarms>().CallAsync(a => a.Now());
        lab.Rig.Host.Time.JumpWall(TimeSpan.FromDays(-1));
        await lab.RestAsync();
        Assert.True(await lab.Client<Alarms>().CallAsync(a => a.Now()) >= before);
    });

    [Fact]
    public void A_timer_runs_once_and_in_time_after_snapshots_and_restarts() => ClassLab.Run<Alarms>(async lab =>
    {
        var alarms = lab.Client<Alarms>();
        var due = await alarms.CallAsync(a => a.Now()) + TimeSpan.FromHours(1);
        await alarms.CallAsync(a => a.Set(due, false));
        var canceled = await alarms.CallAsync(a => a.Set(due, false));
        Assert.True(await alarms.CallAsync(a => a.Cancel(canceled)));
        lab.Cluster.Servers.ForEach(server => server.Replica.Snapshots.TakeNow());
        await lab.RestAsync();
        await lab.DeployAsync<Alarms>(1, 2, 3);
        var idle = lab.Cluster.Leader.StateMachine.State.Class.TimeMs;
        await lab.RestAsync();
        Assert.Equal(idle, lab.Cluster.Leader.StateMachine.State.Class.TimeMs);
        await lab.Rig.SleepAsync(TimeSpan.FromHours(1));
        await lab.DeployAsync<Alarms>(1, 2, 3);
        Assert.InRange(Assert.Single(await alarms.CallAsync(a => a.Rings())), due, due + Rig.Moment);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_timer_that_throws_and_is_due_again_does_not_flood_the_log() => ClassLab.Run<Alarms>(async lab =>
    {
        await lab.Client<Alarms>().CallAsync(a => a.Set(DateTimeOffset.MinValue, true));
        var before = lab.Cluster.Leader.Replica.Applied;
        await lab.Rig.SleepAsync(TimeSpan.FromSeconds(2));
        Assert.InRange(lab.Cluster.Leader.Replica.Applied - before, 10, 25);
        Assert.InRange(lab.Cluster.Leader.Class!.Health.Exceptions, 10, 21);
        await Assert.ThrowsAsync<KvRejectedException>(
            () => lab.Clerk.ExecuteAsync(new KvRequest(KvOperation.Call, "Ring", "\u0004true"u8.ToArray())).AsTask());
    });

    [Fact]
    public void Waiters_share_a_run_write_nothing_and_survive_their_server() => ClassLab.Run<Alarms>(async lab =>
    {
        var alarms = lab.Client<Alarms>();
        var runs = 0;
        foreach (var server in lab.Cluster.Servers)
            server.StateMachine.State.Class.Object.Worker.Idle += () => runs++;
        var before = lab.Cluster.Leader.Replica.Applied;
        Task[] waiters = [.. Enumerable.Range(0, 100).Select(_ => alarms.WaitUntilAsync(a => a.HasRung()))];
        await lab.Rig.SleepAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(1, runs);
        await lab.Rig.SleepAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(before, lab.Cluster.Leader.Replica.Applied);
        await lab.DeployAsync<Alarms>(1, 2, 3);
        Assert.DoesNotContain(waiters, waiter => waiter.IsCompleted);
        await alarms.CallAsync(a => a.Set(DateTimeOffset.MinValue, false));
        await lab.Rig.UntilAsync(() => Array.TrueForAll(waiters, one => one.IsCompletedSuccessfully), Rig.Moment);
    });

    [Fact]
    public void A_waiter_leaves_a_server_that_has_fallen_behind() => ClassLab.Run<Alarms>(
        async lab =>
        {
            var leader = lab.Cluster.Leader;
            await LabCluster.OnAsync(leader, () => leader.Replica.TransferAsync(new(2)));
            await lab.Cluster.SettleAsync();
            await using var clerk = lab.Cluster.NewClerk();
            var waiter = new ReplicatedClient<Alarms>(clerk).WaitUntilAsync(a => a.HasRung());
            await lab.Rig.SleepAsync(TimeSpan.FromSeconds(1));
            var sick = lab.Server(1);
            Assert.Equal(1, sick.Class!.Waiters.Count);

            sick.Replica.Applier.MayApply = _ => false;
            await lab.Client<Alarms>().CallAsync(a => a.Set(DateTimeOffset.MinValue, false));

            var timeout = sick.Replica.Raft.Options.ElectionTimeout;
            await lab.Rig.UntilAsync(() => waiter.IsCompletedSuccessfully, timeout * 5);
        },
        lab => lab.Serving = new() { RunOnWorker = RunInNextStepAsync },
        hasOwnHosts: true);

    [Fact]
    public void A_watch_gives_each_lasting_result_once_and_can_be_canceled() => ClassLab.Run<Alarms>(async lab =>
    {
        var alarms = lab.Client<Alarms>();
        var now = await alarms.CallAsync(a => a.Now());
        await alarms.CallAsync(a => a.Set(now.AddSeconds(8), false));
        await alarms.CallAsync(a => a.Set(now.AddSeconds(9), false));
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(30), lab.Rig.Platform.Time);
        List<int> seen = [];
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
        {
            await foreach (var rings in alarms.WatchAsync(a => a.Rings(), stop.Token))
                seen.Add(rings.Length);
        });
        Assert.Equal([0, 1, 2], seen);
    });

    [Fact]
    public void A_stale_query_needs_no_majority() => ClassLab.Run<Alarms>(async lab =>
    {
        await lab.LeadAsync(1);
        await lab.Cluster.StopAsync(2);
        await lab.Cluster.StopAsync(3);
        Assert.False(await lab.Client<Alarms>().QueryStaleAsync(a => a.HasRung()));
    });

    [Fact]
    public void Ids_follow_the_seed_and_a_replay_measures_nothing()
    {
        var code = ReplicatedClass.ForServer(typeof(Alarms));
        using var meter = new Meter(nameof(ClassTimeTests));
        code.Telemetry = (NullLogger.Instance, meter);
        var measured = 0;
        using var listener = new MeterListener { InstrumentPublished = (one, to) => to.EnableMeasurementEvents(one) };
        listener.SetMeasurementEventCallback<byte>((_, _, _, _) => measured++);
        listener.Start();
        Assert.Equal(Draw(seed: 1, isReplay: false), Draw(seed: 1, isReplay: true));
        Assert.NotEqual(Draw(seed: 1, isReplay: true), Draw(seed: 2, isReplay: true));
        Assert.Equal(1, measured);

        string? Draw(ulong seed, bool isReplay) => code.Create()
            .Run(new(KvOperation.Call, nameof(Alarms.Draw)), new CallInput(0, DayMs, seed, isReplay))
                .Result.GetString();
    }

    private static async Task RunInNextStepAsync(Action job)
    {
        await Task.Yield();
        job();
    }

    [ClassVersion(1)]
    private sealed class Alarms
    {
        private readonly List<DateTimeOffset> _rings = [];

        public DateTimeOffset Latest { get; private set; }

        public Guid Id { get; private set; }

        public bool WasCanceled { get; private set; }

        public DateTimeOffset Now() => Latest = Replicated.Time.GetUtcNow();

        public long Set(DateTimeOffset due, bool repeats) => Replicated.CallAt(due, () => Ring(repeats));

        public bool Cancel(long timer) => WasCanceled = Replicated.Cancel(timer);

        public Guid Draw()
        {
            Replicated.Meter.CreateCounter<byte>("draws").Add(1);
            return Id = Replicated.NewGuid();
        }

        [Query]
        public DateTimeOffset[] Rings() => [.. _rings];

        [Query]
        public bool HasRung() => _rings.Count > 0;

        [Timer]
        private void Ring(bool repeats)
        {
            _rings.Add(Now());
            if (repeats)
                throw new InvalidOperationException($"timer {Set(Now(), repeats)} follows");
        }
    }
}
