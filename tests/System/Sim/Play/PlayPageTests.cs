using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Play;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.SystemTests.Sim.Play;

/// <summary>The page of <c>play</c>, in a real browser.</summary>
public sealed partial class PlayPageTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private readonly List<string> _problems = [];
    private readonly DirectoryInfo _downloads = Directory.CreateTempSubdirectory("raftkv-play-");

    public void Dispose()
    {
        _downloads.Delete(recursive: true);
        Assert.Empty(_problems);
    }

    [BrowserFact]
    public async Task A_user_partitions_the_leader_watches_the_repair_and_replay_repeats_the_saved_schedule()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);

        await play.StepUntilAsync("is the leader");
        await play.ClickAsync("#write");
        await play.StepUntilAsync("c1 has its answer");
        await play.ClickAsync("#cut-off");
        await play.ClickAsync("#write");
        await play.StepUntilAsync("c1 has its answer");
        Assert.Equal(2, (await play.TextsAsync("#stage .server.Leader")).Length);
        Assert.Equal("Reconnect", await play.TextAsync("#cut-off"));
        await play.ClickAsync("#cut-off");
        await play.StepUntilAsync("removes entry");
        await play.SlideToAsync(await play.NowAsync() + 1_000_000);

        Assert.Single(await play.TextsAsync("#stage .server.Leader"));
        Assert.Equal(["x = 2", "x = 2", "x = 2"], await play.TextsAsync("#logs code"));
        Assert.Equal(6, (await play.TextsAsync("#checks .holds")).Length);
        var file = await SaveAsync(play);
        var shown = TraceHash().Match(await play.TextAsync("#notice"));
        using var output = new StringWriter();
        Assert.Equal(0, SimCommandLine.Run(["replay", file], output, output));
        Assert.True(shown.Success);
        Assert.Equal(shown.Value, TraceHash().Match($"{output}").Value);
        Assert.Equal(
            [UserActionKind.Write, UserActionKind.CutOff, UserActionKind.Write, UserActionKind.Reconnect],
            ScheduleFile.Read(file, ClusterScenario.Instance).Schedule.Actions.Select(action => action.Kind));
    }

    [BrowserFact]
    public async Task Going_back_shows_the_past_and_acting_there_replaces_the_future()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        var elected = await play.NowAsync();
        var story = await play.TextAsync("#story");
        await play.StepUntilAsync("commits");
        await play.ClickAsync("#crash");
        Assert.Single(await play.TextsAsync("#stage .Crashed"));

        await play.SlideToAsync(elected);
        Assert.Equal(story, await play.TextAsync("#story"));
        await play.ClickAsync("#write");
        await play.StepUntilAsync("c1 has its answer");

        Assert.Empty(await play.TextsAsync("#stage .Crashed"));
    }

    [BrowserFact]
    public async Task The_keyboard_steps_chooses_a_server_cuts_a_link_and_drops_a_message()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems, isDark: true);
        await play.Page.Keyboard.PressAsync("ArrowRight");
        var first = await play.NowAsync();
        await play.Page.Keyboard.PressAsync("ArrowRight");
        Assert.True(await play.NowAsync() > first);
        await play.Page.Keyboard.PressAsync("ArrowLeft");
        Assert.Equal(first, await play.NowAsync());
        await play.Page.Keyboard.PressAsync("2");
        Assert.Equal("Server n2", await play.TextAsync("#chosen"));

        await play.StepUntilAsync(".flight", "AppendEntries");
        var flights = (await play.TextsAsync(".flight")).Length;
        await play.EnterAsync(".flight:has(.append)");
        Assert.Equal(
            ["term", "leaderId", "prevLogIndex", "prevLogTerm", "entries[]", "leaderCommit"],
            await play.TextsAsync("#details th"));
        await play.EnterAsync("#drop");
        Assert.Equal(flights - 1, (await play.TextsAsync(".flight")).Length);
        await play.EnterAsync("[aria-label='Cut the link between n1 and n2']");

        Assert.Single(await play.TextsAsync(".link.cut"));
        Assert.Contains("is dropped", await play.TextAsync("#story"), StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task Keys_and_values_stay_text_and_an_empty_key_is_refused()
    {
        const string Markup = "<img src=x onerror=\"boom()\">*ü*";
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        await FillAsync(play, "");
        await play.ClickAsync("#write");
        Assert.StartsWith("A key needs 1 to 40", await play.TextAsync("#notice"), StringComparison.Ordinal);

        await FillAsync(play, Markup);
        await play.ClickAsync("#write");
        await play.StepUntilAsync("c1 has its answer");

        Assert.Contains($"{Markup} = {Markup}", await play.TextsAsync("#logs code"));
        Assert.Empty(await play.TextsAsync("img"));
    }

    [BrowserFact]
    public async Task A_lesson_stops_at_each_of_its_texts_and_ends_with_something_to_try()
    {
        var lesson = Lesson.All.Single(each => each.Name == "figure-8");
        var texts = lesson.Steps.Select(step => step.Text).OfType<string>().ToArray();
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.OpenLessonAsync(lesson.Name);

        foreach (var text in texts.SkipLast(1))
        {
            Assert.Equal(string.Concat(text.Split('*', '`')), await play.TextAsync("#lesson-text"));
            await play.ContinueAsync();
        }

        var exercise = lesson.Exercise.Replace("*", "", StringComparison.Ordinal);
        Assert.Equal($"Try it. {exercise}", await play.TextAsync("#exercise:not([hidden]) > p"));
    }

    [BrowserFact]
    public async Task A_lesson_goes_back_to_its_previous_text_and_keeps_its_exercise_in_view()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.OpenLessonAsync("write");
        // The lesson writes 1 and 2. A third value shows which write a server has.
        Assert.Equal("3", await play.Page.EvaluateExpressionAsync<string>("document.querySelector('#value').value"));
        var stops = new List<long>();
        while ((await play.TextsAsync("#exercise:not([hidden]) > p")).Length == 0)
        {
            stops.Add(await play.NowAsync());
            await play.ContinueAsync();
        }

        await play.ClickAsync("#previous");
        Assert.Equal(stops[^1], await play.NowAsync());
        await play.ClickAsync("#previous");
        Assert.Equal(stops[^2], await play.NowAsync());

        Assert.Single(await play.TextsAsync("#exercise:not([hidden]) > p"));
    }

    [BrowserFact]
    public async Task A_saved_schedule_opens_at_its_last_action()
    {
        var crash = new UserAction { At = TimeSpan.FromSeconds(2), Kind = UserActionKind.Crash, Host = "n2" };
        var saved = Playground.Empty.With([crash], TimeSpan.FromSeconds(6));

        await using var play = await PlayPage.OpenAsync(browser, _problems, saved);

        Assert.Equal(2_000_000, await play.NowAsync());
        Assert.Single(await play.TextsAsync("#stage .Crashed"));
    }

    [BrowserFact]
    public async Task A_failed_run_shows_its_violation_at_its_end_and_not_before()
    {
        var failing = Clusters.Small(3) with { Until = "is Leader" };
        await using var play = await PlayPage.OpenAsync(browser, _problems, failing);
        Assert.Empty(await play.TextsAsync("#checks .broken"));

        await play.SlideToAsync(int.MaxValue);

        Assert.Equal("✗ reached", await play.TextAsync("#checks .broken"));
        Assert.Equal($"Violated: {failing.Run().Violation}", await play.TextAsync("#failure:not([hidden]) b"));
    }

    [BrowserFact]
    public async Task Time_runs_after_an_action_Space_stops_it_and_a_reload_keeps_the_run()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        await play.Page.EmulateMediaFeaturesAsync(
            [new() { MediaFeature = PuppeteerSharp.MediaFeature.PrefersReducedMotion, Value = "no-preference" }]);

        await play.ClickAsync("#crash");
        Assert.Equal("Stop", await play.TextAsync("#play"));
        await play.Page.Keyboard.PressAsync("Space");
        Assert.Equal("Play", await play.TextAsync("#play"));
        await play.Page.ReloadAsync();
        await play.SettleAsync();

        Assert.Single(await play.TextsAsync("#bands .action"));
        Assert.Single(await play.TextsAsync("#stage .Crashed"));
    }

    [BrowserFact]
    public async Task Five_logs_and_the_variables_of_their_leader_are_shown_on_a_laptop_and_on_a_phone()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.OpenLessonAsync("five-servers");
        await play.StepUntilAsync("commits");

        Assert.Equal(5, (await play.TextsAsync("#table th[scope=row]")).Length);
        Assert.Equal(
            ["currentTerm", "votedFor", "commitIndex", "lastApplied", "nextIndex", "matchIndex"],
            await play.TextsAsync("#details th[scope=row]"));
        foreach (var (width, height) in new[] { (1366, 650), (390, 800) })
        {
            await play.Page.SetViewportAsync(new() { Width = width, Height = height });
            Assert.True(await play.Page.EvaluateExpressionAsync<bool>(
                "document.querySelector('#table').getBoundingClientRect().bottom "
                + "<= document.querySelector('footer').getBoundingClientRect().top"));
        }
    }

    [BrowserFact]
    public async Task The_recorded_lessons_play_from_a_folder_and_name_the_command_that_can_act()
    {
        Assert.Equal(0, SimCommandLine.Run(["lessons", _downloads.FullName], TextWriter.Null, TextWriter.Null));
        var address = new Uri(Path.Combine(_downloads.FullName, "index.html")).AbsoluteUri;
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.Page.GoToAsync($"{address}#election");
        await play.SettleAsync();
        await play.Page.SelectAsync("#speed", "10");

        await play.ContinueAsync();
        await play.EnterAsync(".flight");
        Assert.Equal("RequestVote", await play.TextAsync("#details h2"));
        await play.ClickAsync("#drop");

        Assert.EndsWith("play --lesson election", await play.TextAsync("#notice"), StringComparison.Ordinal);
        Assert.Equal(Lesson.All.Count, (await play.TextsAsync("#runs option")).Length);
    }

    private static Task FillAsync(PlayPage play, string text) => play.Page.EvaluateFunctionAsync(
        "text => document.querySelectorAll('#key, #value').forEach(input => input.value = text)", text);

    [GeneratedRegex("trace hash [0-9a-f]{32}")]
    private static partial Regex TraceHash();

    private async Task<string> SaveAsync(PlayPage play)
    {
        var file = Path.Combine(_downloads.FullName, "play.json");
        await play.Page.Client.SendAsync(
            "Page.setDownloadBehavior", new { behavior = "allow", downloadPath = _downloads.FullName });
        await play.ClickAsync("#save");
        // The browser gives the file its name when it is complete.
        for (var waits = 0; waits < 1200 && new FileInfo(file) is not { Exists: true, Length: > 0 }; waits++)
            await Task.Delay(100);
        return file;
    }
}
