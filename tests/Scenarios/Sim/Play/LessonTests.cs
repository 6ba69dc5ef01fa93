using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Play;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Play;

/// <summary>The servers do what the lessons say, and <c>docs/learn/raft.md</c> follows the lessons.</summary>
public sealed partial class LessonTests
{
    private static readonly string _page = Repository.Read("docs/learn/raft.md");

    public static TheoryData<string> Names => [.. Lesson.All.Select(lesson => lesson.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Length", "long")]
    public void The_picture_shows_what_each_text_claims_and_no_property_is_violated(string name)
    {
        var lesson = LessonOf(name);

        var (schedule, captions) = lesson.Perform();

        Assert.Equal(lesson.Steps.Select(step => step.Text).OfType<string>(), captions.Select(each => each.Text));
        var film = FilmRecorder.Record(schedule);
        Assert.Equal(SeedVerdict.Passed, film.Result.Verdict);
        Assert.DoesNotContain(film.Sentences, each => each.Text.Contains("has no effect", StringComparison.Ordinal));
        foreach (var (step, caption) in lesson.Steps.Where(step => step.Text is not null).Zip(captions))
        {
            Assert.NotEmpty(step.Until.Concat(step.Shows));
            Assert.Empty(Facts.Missing(step.Until, film, caption.At));
            Assert.Empty(Facts.Missing(step.Shows, film, caption.At));
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Length", "long")]
    public void The_servers_do_what_the_answer_to_an_exercise_says(string name)
    {
        var lesson = LessonOf(name);
        var stops = lesson.Steps.Index().Where(each => each.Item.Text is not null).ToArray();
        var start = stops[(lesson.ExerciseFrom ?? stops.Length) - 1].Index;
        var solved = lesson with { Steps = [.. lesson.Steps.Take(start + 1), .. lesson.Solution] };

        Assert.NotEmpty(lesson.Solution);
        Assert.Equal(SeedVerdict.Passed, solved.Perform().Schedule.Run().Verdict);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void The_first_failover_of_free_play_has_no_split_vote(int servers)
    {
        var free = servers == 3 ? Playground.Empty : Playground.FiveServers;
        var leader = FilmRecorder.Record(free).FrameOf("n1", TimeSpan.FromSeconds(2))!.Leader;
        var other = leader == "n1" ? "n2" : "n1";

        Assert.All(Enumerable.Range(0, 20), attempt =>
        {
            var at = TimeSpan.FromMilliseconds(1500 + (attempt * 37));
            var end = at + TimeSpan.FromSeconds(2);
            var film = FilmRecorder.Record(
                free.With([new() { At = at, Kind = UserActionKind.CutOff, Host = leader }], end));
            Assert.Equal(servers, film.Servers.Count);
            Assert.True(film.FrameOf(other, end) is { Term: 2, Leader: not null });
        });
    }

    [Fact]
    public void A_successor_was_told_to_stand_and_a_joint_configuration_needs_two_majorities()
    {
        var lesson = LessonOf("members");
        var solved = lesson with { Steps = [.. lesson.Steps, .. lesson.Solution] };

        var story = string.Concat(FilmRecorder.Record(solved.Perform().Schedule).Sentences.Select(each => each.Text));

        Assert.Contains("in term 2: the leader has told it to", story, StringComparison.Ordinal);
        Assert.Contains("of {n1, n2, n3} and a majority of {n1, n2, n3, n4}", story, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("figure-8", true)]
    [InlineData("copies", false)]
    public void A_leader_is_said_to_withhold_a_commit_only_if_nobody_has_made_it(string name, bool withholds)
    {
        var story = FilmRecorder.Record(LessonOf(name).Perform().Schedule).Sentences;

        Assert.Equal(withholds, story.Exists(each => each.Text.Contains("does not commit", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_run_that_fails_hides_a_false_text_and_stops_last_at_its_failure()
    {
        Lesson.Step[] steps =
        [
            new() { WaitMs = 200, Shows = new() { ["n1"] = ["Leader"] }, Text = "n1 leads" },
            new() { WaitMs = 3000, Text = "too late" },
        ];

        var (schedule, captions) = new Rehearsal(Playground.Empty with { Until = "is Leader" }).Run(steps)!;

        Assert.Equal(2, captions.Count);
        Assert.StartsWith("Here the run departs", captions[0].Text, StringComparison.Ordinal);
        Assert.Equal(schedule.Run(TextWriter.Null).FailedAtTicks, captions[1].At.Ticks);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_manual_has_the_title_the_command_and_the_picture_of_a_lesson(string name)
    {
        Assert.Contains($". {LessonOf(name).Title}\n", _page, StringComparison.Ordinal);
        Assert.Contains($"raftkv-sim play --lesson {name}\n", _page, StringComparison.Ordinal);
        Assert.Contains($"(../images/lessons/{name}.png)", _page, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_exercise_names_a_planted_bug_and_a_lesson()
    {
        var exercises = Exercise().Matches(_page);

        Assert.NotEmpty(exercises);
        Assert.All(exercises, exercise =>
        {
            Assert.StartsWith(
                "Bug: ", Repository.Read($"tools/PlantedBugs/{exercise.Groups[1]}.patch"), StringComparison.Ordinal);
            Assert.Contains(Lesson.All, lesson => lesson.Name == exercise.Groups[2].Value);
        });
    }

    [Theory]
    [InlineData("nothing is acknowledged before it is durable", "Disk first")]
    [InlineData("a read is confirmed", "Linearizable")]
    [InlineData("no later log lacks a committed entry", "Commits stay")]
    [InlineData("leader completeness", "Commits stay")]
    [InlineData("log matching", "Logs match")]
    public void The_property_that_a_planted_bug_of_the_exercises_violates_has_its_mark(string property, string mark)
    {
        var marks = Mark().Matches(PageFiles.Read("panels.js")!);

        Assert.Equal(mark, marks.First(each => Regex.IsMatch(property, each.Groups[2].Value)).Groups[1].Value);
    }

    [Fact]
    public void In_figure_8_an_entry_is_on_two_of_three_disks_and_is_overwritten_without_a_commit()
    {
        var (schedule, captions) = LessonOf("figure-8").Perform();
        var film = FilmRecorder.Record(schedule);
        var stored = captions.Single(each => each.Text.Contains("two of three disks", StringComparison.Ordinal)).At;

        Assert.Equal(["n1", "n2"], HoldersAt(stored));
        Assert.Equal(["n1"], HoldersAt(captions[^1].At));
        Assert.DoesNotContain(
            film.Servers.Values.SelectMany(frames => frames),
            frame => frame.At <= captions[^1].At && frame.Keys.Contains("x = 2"));

        IEnumerable<string> HoldersAt(TimeSpan time) =>
            from server in film.Servers
            let frame = server.Value.Last(frame => frame.At <= time)
            where frame.Terms.Select((term, position) => EntryText.IdOf(frame.First + position, term))
                .Take((int)(frame.Durable - frame.First + 1)).Any(id => film.Entries[id].Label == "x = 2")
            select server.Key;
    }

    [Fact]
    public void A_lesson_that_the_servers_do_not_follow_names_its_false_claim()
    {
        var lesson = Lesson.All[0] with { Steps = [new Lesson.Step { Shows = new() { ["n9"] = ["Leader"] } }] };

        var refusal = Assert.Throws<InvalidDataException>(lesson.Perform);

        Assert.Contains("n9: Leader", refusal.Message, StringComparison.Ordinal);
    }

    private static Lesson LessonOf(string name) => Lesson.All.Single(lesson => lesson.Name == name);

    [GeneratedRegex(@"^  \['([^']+)'.*, /(.*)/\],$", RegexOptions.Multiline)]
    private static partial Regex Mark();

    [GeneratedRegex(@"`([\w-]+)\.patch` \| `([\w-]+)`")]
    private static partial Regex Exercise();
}
