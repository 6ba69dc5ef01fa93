using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftKv.Classes;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>What servers and <see cref="ClassTest{T}"/> tell the user before a class goes wrong.</summary>
public sealed partial class ClassWarningTests
{
    [Theory]
    [InlineData(new[] { 900L, 100, 100 }, 3, 100, 0)]
    [InlineData(new[] { 900L, 900, 100 }, 3, 900, 0)]
    [InlineData(new[] { 900L, 100 }, 3, 100, 800)]
    [InlineData(new[] { 100L }, 1, 900, 800)]
    [InlineData(new[] { 900L, 100, 100, 100 }, 5, 100, 0)]
    [InlineData(new[] { 900L, 900, 100, 100 }, 5, 100, 800)]
    public void A_clock_is_late_only_if_it_holds_the_time_back(long[] clocks, int voters, long logged, long lag) =>
        Assert.Equal(lag, MajorityClock.LagMs(clocks, voters, logged));

    [Fact]
    public void A_late_clock_is_reported_and_fails_no_health_check() => ClassLab.Run<Desk>(async lab =>
    {
        await lab.Client<Desk>().CallAsync(desk => desk.Add("a"));
        lab.Rig.Host.Time.JumpWall(TimeSpan.FromHours(-1));
        await lab.Rig.SleepAsync(TimeSpan.FromMinutes(10));
        var leader = lab.Cluster.Leader;
        var status = await lab.Clerk.GetStatusAsync(lab.Cluster.AddressOf(leader.Replica.Raft.Id.Value));
        Assert.StartsWith("a clock holds the time", Assert.Single(status.Warnings), StringComparison.Ordinal);
        Assert.Equal(1, lab.Logged("a clock holds the time"));
        Assert.InRange(leader.Class!.Clocks.LagMs, 45 * 60_000, 55 * 60_000);
        Assert.Empty(lab.Faults);
        lab.Rig.Host.Time.JumpWall(TimeSpan.FromHours(1));
        await lab.RestAsync();
        Assert.Equal(0, leader.Class.Clocks.LagMs);
    });

    [Fact]
    public void Code_without_a_field_of_the_version_in_force_warns_at_its_start() => ClassLab.Run<Two>(async lab =>
    {
        await lab.DeployAsync<Two>(1);
        Assert.Equal(0, lab.Logged("cannot go back"));
        await lab.DeployAsync<Three>(1);
        Assert.Equal(1, lab.Logged("cannot go back"));
    });

    [Fact]
    public void A_skipped_release_is_refused() => ClassLab.Run<One>(async lab =>
    {
        var refusal = await Assert.ThrowsAsync<IOException>(() => lab.DeployAsync<Three>(1));
        Assert.Contains("Run a release with version 2", refusal.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_new_cluster_needs_no_old_version() => ClassLab.Run<Three>(
        async lab => Assert.Equal(1, await lab.Client<Three>().CallAsync(three => three.Count())));

    [Fact]
    public void An_initializer_may_use_the_time_and_chance() => ClassLab.Run<Desk>(async lab =>
    {
        var added = await lab.Client<Desk>().CallAsync(desk => desk.Add("a"));
        var replica = lab.Server(1).Replica;
        replica.Snapshots.TakeNow();
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        await lab.DeployAsync<Desk>(1);
        await lab.LeadAsync(1);
        Assert.Equal(added, await lab.Client<Desk>().CallAsync(desk => desk.Last()));
        Assert.Equal(added.Made.ToUnixTimeMilliseconds(), Convert.ToInt64($"{added.Id:N}"[..12], 16));
        Assert.NotEqual(0, added.Made.ToUnixTimeMilliseconds());
    });

    [Fact]
    public void An_initializer_of_the_class_itself_has_no_chance() => Assert.Contains(
        "let its first command set that field",
        Assert.Throws<NotSupportedException>(() => ReplicatedClass.ForServer(typeof(Labeled))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_new_field_must_not_get_its_value_by_chance()
    {
        var old = ReplicatedClass.ForServer(typeof(Desk)).Newest;
        var refusal = Assert.Throws<IOException>(() => ReplicatedClass.ForServer(typeof(StampedDesk)).Create(old));
        Assert.Contains("Memo.Stamp has no initial value", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_span_of_a_call_names_its_method() => ClassLab.Run<Desk>(async lab =>
    {
        using var caller = new Activity("caller").Start();
        List<Activity> spans = [];
        // The listener also hears other tests.
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Tracing.SourceName,
            Sample = (ref options) => options.Parent.TraceId == caller.TraceId
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = span => spans.AddRange(span.TraceId == caller.TraceId ? [span] : []),
        };
        await lab.Client<Desk>().CallAsync(desk => desk.Add("opens the session"));
        ActivitySource.AddActivityListener(listener);
        await lab.Client<Desk>().CallAsync(desk => desk.Add("a"));
        Assert.Equal(
            ["Call Add", "apply Add", "serve Add", "write to log Add"],
            spans.Select(span => span.DisplayName).Distinct().Order(StringComparer.Ordinal));
        Assert.All(spans, span => Assert.Equal("Add", span.GetTagItem("raftkv.method")));
    });

    [Theory]
    [InlineData("Names.First", "Names.Sort uses List.Sort")]
    [InlineData("Names.Sort", "Names.First uses Enumerable.OrderBy")]
    public void The_order_of_a_culture_fails_the_test(string excused, string mistake) => Assert.Contains(
        mistake, Assert.Throws<ClassTestException>(() => TestOfNames().Excuse(excused).Run(lastSeed: 1)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_command_without_a_call_fails_the_test() => Assert.StartsWith(
        "The test never runs Names.SortOrdinally.",
        Assert.Throws<ClassTestException>(
            () => TestOfNames().Excuse("Names.First").Excuse("Names.Sort").Run(lastSeed: 1)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_time_zone_is_a_warning_and_a_generated_regex_is_none()
    {
        List<string> warnings = [];
        TestOfNames().Excuse("Names.First").Excuse("Names.Sort").Excuse("Names.SortOrdinally").OnWarning(warnings.Add)
            .Run(lastSeed: 1);
        Assert.StartsWith(
            "Names.HasZone uses TimeZoneInfo.TryFindSystemTimeZoneById", Assert.Single(warnings),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_recording_names_what_it_has_never_run()
    {
        List<string> warnings = [];
        var test = new ClassTest<Bell>().Call((bell, _) => bell.Set()).OnWarning(warnings.Add);
        test.Replay(test.Record());
        Assert.Equal(2, warnings.Count);
        Assert.All(warnings, warning => Assert.StartsWith(
            "the recording has never run the command Bell.Break, the timer Bell.Snooze, so", warning,
            StringComparison.Ordinal));
    }

    [Fact]
    public void No_test_accepts_an_exception_that_stops_a_server()
    {
        var test = new ClassTest<Bell>().Call((bell, _) => bell.Break()).Call((bell, _) => bell.Set())
            .MayThrow<Exception>();
        Action[] uses = [() => test.Run(lastSeed: 1), () => test.Record()];
        Assert.All(uses, use => Assert.Contains(
            "stops a server", Assert.Throws<ClassTestException>(use).Message, StringComparison.Ordinal));
    }

    private static ClassTest<Names> TestOfNames() => new ClassTest<Names>().Call((names, _) => names.Add("ann"));

    [ClassVersion(1)]
    private class One
    {
        private int _calls;
        private int _spare;

        public int Count() => ++_calls + _spare;

        public void Spare() => _spare++;
    }

    [ClassVersion(2)]
    private sealed class Two : One;

    [ClassVersion(3, OldestVersion = 2)]
    [Removed("_spare")]
    private sealed class Three
    {
        private int _calls;

        public int Count() => ++_calls;

        public void Spare() => _ = _calls;
    }

    [ClassVersion(1)]
    private sealed class Desk
    {
        private readonly List<Memo> _memos = [];

        public Memo Add(string text)
        {
            _memos.Add(new Memo { Text = text });
            return _memos[^1];
        }

        [Query]
        public Memo Last() => _memos[^1];

        public sealed record Memo
        {
            public Guid Id { get; init; } = Replicated.NewGuid();

            public DateTimeOffset Made { get; init; } = Replicated.Time.GetUtcNow();

            public required string Text { get; init; }
        }
    }

    [ClassVersion(1)]
    private sealed class Labeled
    {
        public Guid Id { get; } = Replicated.NewGuid();
    }

    [ClassVersion(2)]
    private sealed class StampedDesk
    {
        private readonly List<Memo> _memos = [];

        public Memo Add(string text) => _memos.Find(memo => memo.Text == text)!;

        public sealed record Memo
        {
            public Guid Id { get; init; }

            public DateTimeOffset Made { get; init; }

            public Guid Stamp { get; init; } = Replicated.NewGuid();

            public required string Text { get; init; }
        }
    }

    [ClassVersion(1)]
    private sealed partial class Names
    {
        private readonly List<string> _names = [];

        public void Add(string name) => _names.AddRange(Plain().IsMatch(name) ? [name] : []);

        public void Sort() => _names.Sort();

        public void SortOrdinally() => _names.Sort(StringComparer.Ordinal);

        [Query]
        public string First() => _names.OrderBy(name => (name.Length, name)).First();

        [Query]
        public int Longest() => _names.OrderBy(name => name.Length).Max(name => name.Length);

        [Query]
        public bool HasZone() => TimeZoneInfo.TryFindSystemTimeZoneById(_names[0], out _);

        [GeneratedRegex("^[a-z]{1,20}$")]
        private static partial Regex Plain();
    }

    [ClassVersion(1)]
    private sealed class Bell
    {
        private int _rings;

        public long Set() => Replicated.CallAt(Replicated.Time.GetUtcNow(), () => Ring());

        public void Break() => throw new IOException($"{_rings}");

        [Timer]
        public void Ring() => _rings++;

        [Timer]
        public void Snooze() => _rings--;
    }
}
