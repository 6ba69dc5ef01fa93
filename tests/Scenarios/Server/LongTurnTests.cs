using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A slow state machine on a loop that must also send heartbeats.</summary>
public sealed class LongTurnTests : IDisposable
{
    private readonly SimWorld _world = new(1);
    private readonly Member _self = new(new NodeId(1), "n1", MemberRole.Voter);
    private readonly FakeLogger _log = new();
    private Replica<int>? _server;
    private SlowMachine? _machine;

    public void Dispose() => _log.Dispose();

    [Fact]
    public void A_server_applies_many_commands_in_several_short_turns()
    {
        var node = Start();
        var appliedInBetween = new List<int>();
        node.Post(() =>
        {
            _machine!.Takes = TimeSpan.FromMilliseconds(1);
            for (var command = 0; command < 100; command++)
                _ = _server!.ProposeAsync(new byte[1]);
            Watch();
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(_world.Failure);
        Assert.Equal(100, _machine!.Applied);
        // A heartbeat interval is 75 ms; the limit for a turn is a tenth, and applying ends at half of that.
        Assert.All(
            appliedInBetween.Zip(appliedInBetween.Skip(1)), pair => Assert.InRange(pair.Second - pair.First, 0, 5));
        Assert.DoesNotContain(_log.Lines, line => line.Contains("was busy for"));

        void Watch()
        {
            appliedInBetween.Add(_machine.Applied);
            if (_machine.Applied < 100)
                node.Post(Watch);
        }
    }

    [Fact]
    public void Slow_commands_are_logged_at_a_limited_rate()
    {
        var node = Start();
        node.Post(() =>
        {
            _machine!.Takes = TimeSpan.FromMilliseconds(200);
            for (var command = 0; command < 60; command++)
                _ = _server!.ProposeAsync(new byte[7]);
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(_world.Failure);
        Assert.Equal(60, _machine!.Applied);
        var lines = _log.Lines.Where(line => line.Contains("was busy for")).ToArray();
        Assert.Equal(2, lines.Length);
        Assert.Matches("^n1 was busy for 200 ms: 200 ms were spent on applying entry \\d+ of 7 bytes$", lines[0]);
        Assert.Contains("; 49 more long turns", lines[1]);
    }

    [Fact]
    public void Long_turns_during_the_start_of_a_process_are_not_logged()
    {
        var node = Start(isWarm: false);
        node.Post(() =>
        {
            _machine!.Takes = TimeSpan.FromMilliseconds(200);
            _ = _server!.ProposeAsync(new byte[7]);
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Equal(1, _machine!.Applied);
        Assert.DoesNotContain(_log.Lines, line => line.Contains("was busy for") || line.Contains("was not running"));
    }

    [Fact]
    public void The_log_blames_a_long_turn_on_garbage_collection()
    {
        var node = Start();
        node.Post(() =>
        {
            _machine!.Takes = TimeSpan.FromMilliseconds(200);
            _machine.CollectedOf200 = 190;
            _ = _server!.ProposeAsync(new byte[7]);
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(_world.Failure);
        Assert.Matches(
            "^n1 was busy for 200 ms: 190 ms were spent on garbage collection, during applying ",
            Assert.Single(_log.Lines, line => line.Contains("was busy for")));
    }

    private SimNode Start(bool isWarm = true)
    {
        var disk = new SimStorage(_world.Scheduler, _world.Decisions.Stream(Concern.Disk));
        var node = _world.AddNode(_self.Address, platform => _ = StartAsync(platform), disk);
        node.Start();
        Assert.True(_world.RunUntil(
            () => _server is { Raft.Role: Role.Leader }, TimeSpan.FromSeconds(5)));
        if (isWarm)
            _world.RunFor(TimeSpan.FromSeconds(10));
        return node;
    }

    private async Task StartAsync(NodePlatform platform)
    {
        var time = new WorkingTime(platform.Time);
        _machine = new SlowMachine(time);
        _server = await LabCluster.StartAsync(
            LabCluster.OptionsOf(_self),
            platform with { Time = time, Logging = _log, CollectorPauses = () => _machine.Collected }, _machine);
    }

    /// <summary>
    /// A clock that also counts the time of callbacks. The simulated clock stands still during a callback.
    /// </summary>
    private sealed class WorkingTime(TimeProvider simulated) : TimeProvider
    {
        public TimeSpan Worked { get; set; }

        public override long TimestampFrequency => simulated.TimestampFrequency;

        public override long GetTimestamp() =>
            simulated.GetTimestamp() + (long)(Worked.TotalSeconds * simulated.TimestampFrequency);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            simulated.CreateTimer(callback, state, dueTime, period);
    }

    private sealed class SlowMachine(WorkingTime time) : IStateMachine<int>
    {
        public TimeSpan Takes { get; set; }

        /// <summary>The milliseconds of garbage collection in a turn of 200 ms.</summary>
        public int CollectedOf200 { get; set; }

        public TimeSpan Collected { get; private set; }

        public int Applied { get; private set; }

        public int Apply(LogIndex index, ReadOnlyMemory<byte> command)
        {
            time.Worked += Takes;
            Collected += Takes / 200 * CollectedOf200;
            return ++Applied;
        }

        public int Query(ReadOnlyMemory<byte> query) => Applied;

        public ISnapshotCut Cut() => SmallState.Cut(new byte[1]);

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });
    }
}
