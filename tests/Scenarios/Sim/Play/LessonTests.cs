using System.Text.RegularExpressions;
using RaftKv.Scenarios.Documents;
using RaftKv.Sim;
using RaftKv.Sim.Play;
using Xunit;

namespace RaftKv.Scenarios.Sim;

/// <summary>The servers do what the lessons say, and <c>docs/learn.md</c> follows the lessons.</summary>
public sealed partial class LessonTests
{
    private static readonly string _page = Repository.Read("docs/learn.md");

    public static TheoryData<string> Names => [.. Lesson.All.Select(lesson => lesson.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Every_step_of_a_lesson_happens_and_no_property_is_violated(string name)
    {
        var lesson = LessonOf(name);

        var (schedule, captions) = lesson.Perform();

        Assert.Equal(lesson.Steps.Select(step => step.Text).OfType<string>(), captions.Select(each => each.Text));
        var film = FilmRecorder.Record(schedule);
        Assert.Equal(SeedVerdict.Passed, film.Result.Verdict);
        Assert.DoesNotContain(film.Sentences, each => each.Text.Contains("has no effect", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_manual_has_the_title_the_command_and_the_picture_of_a_lesson(string name)
    {
        Assert.Contains($". {LessonOf(name).Title}\n", _page, StringComparison.Ordinal);
        Assert.Contains($"raftkv-sim play --lesson {name}\n", _page, StringComparison.Ordinal);
        Assert.Contains($"(images/lessons/{name}.png)", _page, StringComparison.Ordinal);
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
    public void A_lesson_that_the_servers_do_not_follow_names_the_sentence_that_it_waits_for()
    {
        var lesson = Lesson.All[0] with { Steps = [new Lesson.Step { After = "n9 is the leader" }] };

        var refusal = Assert.Throws<InvalidDataException>(lesson.Perform);

        Assert.Contains("n9 is the leader", refusal.Message, StringComparison.Ordinal);
    }

    private static Lesson LessonOf(string name) => Lesson.All.Single(lesson => lesson.Name == name);

    [GeneratedRegex(@"tools/PlantedBugs/play ([\w-]+) --lesson ([\w-]+)")]
    private static partial Regex Exercise();
}
