using RaftKv.Sim;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Play;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Play;

/// <summary>A user's actions are part of an ordinary schedule, and the film shows that schedule's run.</summary>
public sealed class UserActionTests
{
    private static readonly TimeSpan _duration = TimeSpan.FromSeconds(8);

    /// <summary>The timer of n1 ends long before the others, so n1 becomes the leader.</summary>
    private static readonly UserAction _electN1 = Act(150, UserActionKind.TimeOut, "n1");

    [Fact]
    public void A_film_changes_no_run()
    {
        var schedules = Enumerable.Range(1, 5).Select(seed => Schedule.Of((ulong)seed));
        foreach (var schedule in schedules.Where(each => each.Configuration.Embedded is null))
            Assert.Equal(schedule.Run().TraceHash, FilmRecorder.Record(schedule).Result.TraceHash);
    }

    [Fact]
    public void No_series_of_actions_fails_a_correct_cluster()
    {
        var schedules = Enumerable.Range(1, 40).Select(seed => Playground.Empty with { Seed = (ulong)seed });

        Assert.All(
            schedules.Select(WithRandomActions),
            schedule => Assert.Null(FilmRecorder.Record(schedule).Result.Violation));
    }

    [Fact]
    public void An_action_in_a_seed_keeps_its_past_and_changes_its_future()
    {
        var schedules = Enumerable.Range(1, 6).Select(seed => Schedule.Of((ulong)seed))
            .Where(schedule => UserAction.WhyWatchOnly(schedule.Configuration) is null).ToArray();

        Assert.NotEmpty(schedules);
        Assert.All(schedules, schedule =>
        {
            var changed = WithRandomActions(schedule);
            var before = schedule.Run(TextWriter.Null);
            var after = changed.Run(TextWriter.Null);
            Assert.Null(after.Violation);
            Assert.Equal(PastOf(before), PastOf(after));
            Assert.NotEqual(before.TraceHash, after.TraceHash);

            IEnumerable<TraceLine> PastOf(SeedResult result) =>
                result.Trace.TakeWhile(line => line.TimeTicks < changed.Actions[0].At.Ticks);
        });
    }

    [Fact]
    public void The_users_client_respects_a_small_limit_of_pending_requests()
    {
        var settings = Playground.Settings;
        var storage = settings.Storage with { Limits = settings.Storage.Limits with { MaxPendingPerSession = 2 } };
        var write = Act(2000, UserActionKind.Write) with { Key = "x", Value = "1" };
        var limited = Playground.Empty with { Settings = settings with { Storage = storage } };

        Assert.Null(limited.With([write, write, write, write], _duration).Run().Violation);
    }

    [Fact]
    public void Minimize_removes_the_actions_that_a_moment_does_not_need_and_the_rest_can_be_played()
    {
        UserAction[] actions =
        [
            Act(2000, UserActionKind.Write) with { Key = "x", Value = "1" }, Act(2500, UserActionKind.Crash, "n2"),
            Act(2600, UserActionKind.Pause, "n3"), Act(3000, UserActionKind.Start, "n2"),
        ];
        var minimizer = Minimizer.Of(Playground.Empty.With(actions, _duration) with { Until = "incarnation 2" })!;

        minimizer.Run();

        var smallest = minimizer.Smallest;
        // The repair at the end starts n2 anyway.
        Assert.Equal([actions[1]], smallest.Actions);
        var reopened = smallest.With(smallest.Actions, smallest.Settings.Faults.Duration);
        Assert.Equal(minimizer.Failure.TraceHash, FilmRecorder.Record(reopened).Result.TraceHash);
    }

    [Fact]
    public void A_schedule_names_the_writes_and_reads_of_the_user()
    {
        var write = Act(2000, UserActionKind.Write) with { Key = "x", Value = "1" };
        var read = Act(3000, UserActionKind.Read) with { Key = "x" };
        var schedule = Playground.Empty.With([write, read], _duration);

        var result = schedule.Run(TextWriter.Null, recordsIncidents: true);

        var file = ScheduleFile.Of(schedule with { Plan = result.Incidents }, result, result.Trace);
        Assert.Collection(
            file.Incidents!,
            first => Assert.Contains("put x = \"1\"", first.What, StringComparison.Ordinal),
            second => Assert.Contains("get x", second.What, StringComparison.Ordinal));
    }

    [Fact]
    public void The_second_entry_of_a_write_is_called_a_retry_and_an_equal_write_is_not()
    {
        var write = Act(2000, UserActionKind.Write) with { Key = "x", Value = "1" };
        var again = write with { At = TimeSpan.FromSeconds(3) };

        var film = FilmOf(_electN1, write, Act(3000, UserActionKind.CutOff, "n1"), again);

        var additions = film.Sentences.Where(each => each.Text.Contains("its log: x = 1", StringComparison.Ordinal));
        Assert.Equal(
            [false, false, true], additions.Select(each => each.Text.Contains("a retry", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_dropped_message_is_lost_and_no_other()
    {
        var victim = FilmOf(_electN1).Messages.First(message => message.Content.Kind == "append");
        var drop = new UserAction
        {
            At = victim.At + TimeSpan.FromMilliseconds(1),
            Kind = UserActionKind.Drop,
            Host = victim.From,
            Other = victim.To,
            Sent = victim.At,
        };

        var lost = FilmOf(_electN1, drop).Messages.Where(message => message.IsLost && message.At < _duration);

        Assert.Equal([(victim.At, victim.To)], lost.Select(message => (message.At, message.To)));
    }

    [Fact]
    public void A_voter_says_that_its_log_is_newer_than_that_of_a_server_that_has_missed_a_write()
    {
        // n3 stands alone for two seconds, so its term is far ahead when n2 starts again.
        var film = FilmOf(
            _electN1, Act(2000, UserActionKind.CutOff, "n3"),
            Act(2000, UserActionKind.Write) with { Key = "x", Value = "1" }, Act(3000, UserActionKind.Crash, "n1"),
            Act(3000, UserActionKind.Crash, "n2"), Act(3000, UserActionKind.Reconnect, "n3"),
            Act(5000, UserActionKind.Start, "n2"));

        Assert.Contains(
            "n2 denies its vote to n3: its own log is more up-to-date.", film.Sentences.Select(each => each.Text));
    }

    [Fact]
    public void An_action_that_a_file_cannot_have_is_left_out_and_the_trace_says_why()
    {
        var film = FilmOf(Act(1000, UserActionKind.Write), Act(1000, UserActionKind.Crash, "n9"));

        Assert.Null(film.Result.Violation);
        var lines = film.Result.Trace.Select(line => line.Text).ToArray();
        Assert.Contains(lines, line => line.StartsWith("Write is left out. A key needs", StringComparison.Ordinal));
        Assert.Contains("Crash n9 has no effect now", lines);
    }

    [Theory]
    [InlineData(3, 86_400, 0, "A run lasts from 0 to")]
    [InlineData(3, 5, 1001, "at most 1000 actions")]
    [InlineData(15, 600, 0, "at most 100,000 messages")]
    public void A_saved_run_that_is_too_large_for_the_page_is_refused_with_the_limit(
        int servers, int seconds, int actions, string limit)
    {
        var cluster = Playground.Empty with { Settings = Playground.Settings with { Nodes = servers } };
        var saved = cluster.With([.. Enumerable.Repeat(_electN1, actions)], TimeSpan.FromSeconds(seconds));

        var refusal = Assert.Throws<InvalidDataException>(new PlayApi(saved).RequireShowable);

        Assert.Contains(limit, refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Adds 30 actions of any kind, without those that the page would refuse.</summary>
    private static Schedule WithRandomActions(Schedule schedule)
    {
        var random = new Random((int)schedule.Seed);
        var duration = schedule.IsOpenEnded ? _duration : schedule.Settings.Faults.Duration;
        var settings = schedule.With([], duration).Configuration;
        var kinds = Enum.GetValues<UserActionKind>();
        var actions = Enumerable.Range(0, 30).Select(_ => new UserAction
        {
            At = duration * random.NextDouble(),
            Kind = kinds[random.Next(kinds.Length)],
            Host = random.Next(5) is > 0 and var number ? $"n{number}" : null,
            Other = random.Next(4) is > 0 and var other ? $"n{other}" : "c1",
            Key = $"k{random.Next(2)}",
            Value = $"v{random.Next(2)}",
        });
        var possible = actions.Where(action => action.WhyImpossibleIn(settings) is null);
        return schedule.With([.. possible.OrderBy(action => action.At)], duration);
    }

    private static Film FilmOf(params UserAction[] actions) =>
        FilmRecorder.Record(Playground.Empty.With(actions, _duration));

    private static UserAction Act(int milliseconds, UserActionKind kind, string? host = null) =>
        new() { At = TimeSpan.FromMilliseconds(milliseconds), Kind = kind, Host = host };
}
