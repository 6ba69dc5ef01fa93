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

    [BrowserFact(needsChromium: true)]
    public async Task A_user_partitions_the_leader_watches_the_repair_and_replay_repeats_the_saved_schedule()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);

        await play.StepUntilAsync("is the leader");
        await play.ClickAsync("#client .primary");
        await play.StepUntilAsync("c1 has its answer");
        await play.ClickAsync("#cut-off");
        await play.ClickAsync("#client .primary");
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
        await play.ClickAsync("#client .primary");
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
        await play.ClickAsync("#client .primary");
        Assert.StartsWith("A key needs 1 to 40", await play.TextAsync("#notice"), StringComparison.Ordinal);

        await FillAsync(play, Markup);
        await play.ClickAsync("#client .primary");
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
        foreach (var (width, height) in new[] { (1280, 800), (390, 844) })
        {
            await play.Page.SetViewportAsync(new() { Width = width, Height = height });
            Assert.Equal("rgb(200, 32, 44)", await play.Page.EvaluateExpressionAsync<string>("""
                (mark => {
                  mark.scrollIntoView({block: 'center'});
                  const {x, y, width, height, right} = mark.getBoundingClientRect();
                  const top = document.elementFromPoint(x + width / 2, y + height / 2);
                  return right <= innerWidth && top === mark && getComputedStyle(mark).backgroundColor;
                })(document.querySelector('#checks .broken'))
                """));
        }
    }

    [BrowserFact(needsChromium: true)]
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

    [BrowserFact(needsChromium: true)]
    public async Task The_address_of_a_saved_run_of_a_seed_or_of_free_play_opens_the_same_run_in_another_play()
    {
        var crash = new UserAction { At = TimeSpan.FromSeconds(2), Kind = UserActionKind.Crash, Host = "n2" };
        var saved = Playground.Empty.With([crash], TimeSpan.FromSeconds(6));
        var seed = Enumerable.Sequence(1UL, 20UL, 1UL).Select(number => Schedule.Of(number))
            .First(each => each.Configuration.Embedded is null);
        foreach (var (shared, other) in
            new[] { (saved, Playground.Empty), (seed, Playground.Empty), (Playground.Empty, saved) })
        {
            string fragment;
            await using (var sender = await PlayPage.OpenAsync(browser, _problems, shared))
                fragment = await sender.FragmentAsync();
            await using var receiver = await PlayPage.OpenAsync(browser, _problems, other);

            await receiver.VisitAsync(fragment);

            Assert.Equal("", await receiver.TextAsync("#notice"));
            Assert.Equal($"trace hash {shared.Run().TraceHash:x32}", await SavedHashAsync(receiver));
        }
    }

    [BrowserFact]
    public async Task An_address_that_cannot_open_its_run_says_so()
    {
        string fragment;
        await using (var sender = await PlayPage.OpenAsync(browser, _problems, Playground.Empty with { Noise = 7 }))
        {
            fragment = await sender.FragmentAsync();
            await sender.VisitAsync(fragment);
            Assert.Equal("", await sender.TextAsync("#notice"));
        }

        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        await play.ClickAsync("#crash");
        var withActions = await play.FragmentAsync();

        foreach (var address in new[] { fragment, withActions[..withActions.LastIndexOf('&')], "#?at=5" })
        {
            await play.VisitAsync(address);
            Assert.Contains("address", await play.TextAsync("#notice.problem"), StringComparison.Ordinal);
            Assert.Equal(address, await play.Page.EvaluateExpressionAsync<string>("location.hash"));
        }
    }

    [BrowserFact]
    public async Task A_pasted_link_is_not_overwritten_before_it_is_opened()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);

        // The page writes its address whenever a request ends, and hears of the link only after this one.
        await play.Page.EvaluateExpressionAsync("""
            history.pushState(null, '', '#election');
            document.querySelector('#save').click();
            """);
        await play.SettleAsync();
        await play.Page.EvaluateExpressionAsync("dispatchEvent(new Event('hashchange'))");
        await play.SettleAsync();

        Assert.Equal("election", await play.Page.EvaluateExpressionAsync<string>("runs.value"));
    }

    [BrowserFact]
    public async Task Back_returns_from_a_lesson_to_the_own_run_and_its_chosen_server()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        await play.ClickAsync("#cut-off");
        var chosen = await play.TextAsync("#chosen");
        await play.SlideToAsync(await play.NowAsync() + 2_000_000);
        await play.OpenLessonAsync("election");

        await play.Page.EvaluateExpressionAsync("history.back()");
        await play.UntilAsync("runs.value === '' && document.body.ariaBusy === 'false'");

        Assert.Equal((chosen, "Reconnect"), (await play.TextAsync("#chosen"), await play.TextAsync("#cut-off")));
    }

    [BrowserFact(needsChromium: true)]
    public async Task A_tap_on_a_server_leaves_it_in_view_on_a_phone()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.UsePhoneAsync(390, 640);

        await play.TouchAsync(".server[aria-pressed=false] .body");

        Assert.Equal(0, await ScrolledAsync(play));
    }

    [BrowserFact(needsChromium: true)]
    public async Task A_reload_keeps_the_trace_hash()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        await play.ClickAsync("#crash");
        await play.SlideToAsync(await play.NowAsync() + 1_000_000);
        var hash = await SavedHashAsync(play);

        await play.VisitAsync(await play.FragmentAsync());

        Assert.Equal(hash, await SavedHashAsync(play));
    }

    [BrowserFact]
    public async Task Play_goes_on_from_the_end_of_the_slider()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.SlideToAsync(int.MaxValue);
        var end = await play.NowAsync();

        await play.ClickAsync("#play");

        Assert.Equal("Stop", await play.TextAsync("#play"));
        await play.UntilAsync($"document.querySelector('#slider').value > {end}");
    }

    [BrowserFact(needsChromium: true)]
    public async Task A_swipe_over_the_stage_only_scrolls_and_a_tap_acts()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.UsePhoneAsync(390, 720);
        await play.OpenLessonAsync("election");
        await play.ContinueAsync();

        foreach (var (target, effect) in new[]
        {
            (".server[aria-pressed=false] .body", "#details h2"), (".flight .reach", "#details h2"),
            (".link[data-key='n2 n3'] .hit", "#lesson-text"),
        })
        {
            var before = await play.TextAsync(effect);
            await ScrollToTopAsync();
            await play.TouchAsync(target, up: 60);
            Assert.Equal(before, await play.TextAsync(effect));
            Assert.True(await ScrolledAsync(play) > 0);

            await ScrollToTopAsync();
            await play.TouchAsync(target);
            Assert.NotEqual(before, await play.TextAsync(effect));
        }

        Assert.Single(await play.TextsAsync(".link.cut"));

        // The page may still glide after a swipe.
        Task ScrollToTopAsync() => play.Page.WaitForFunctionAsync("""
            async () => {
              const main = document.querySelector('main');
              main.scrollTop = 0;
              await new Promise(resume => setTimeout(resume, 200));
              return main.scrollTop === 0;
            }
            """);
    }

    [BrowserFact]
    public async Task A_lesson_opens_at_its_top_on_a_phone()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.UsePhoneAsync(360, 640);

        await play.VisitAsync("#write");
        Assert.Equal(0, await ScrolledAsync(play));
        await play.Page.EvaluateExpressionAsync("document.querySelector('main').scrollTop = 300");
        await play.OpenLessonAsync("election");

        Assert.Equal(0, await ScrolledAsync(play));
        // The browser would scroll to an element whose id is in the address.
        Assert.Empty(await play.TextsAsync(string.Join(", ", Lesson.Names.Select(name => $"#{name}"))));
    }

    [BrowserFact]
    public async Task Nothing_covers_the_servers_on_a_small_phone()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.OpenLessonAsync("members");
        await play.ContinueAsync();
        await play.ContinueAsync();

        foreach (var (width, height) in new[] { (360, 640), (844, 390) })
        {
            await play.Page.SetViewportAsync(new() { Width = width, Height = height });
            await play.Page.EvaluateExpressionAsync("new Promise(requestAnimationFrame)");

            Assert.Equal(["n1", "n2", "n3", "n4"], await play.Page.EvaluateExpressionAsync<string[]>("""
                [...document.querySelectorAll('.server')].filter(server => {
                  const {x, width, bottom} = server.querySelector('.body').getBoundingClientRect();
                  return document.elementFromPoint(x + width / 2, bottom)?.closest('#stage');
                }).map(server => server.dataset.key)
                """));
        }
    }

    [BrowserFact]
    public async Task Only_the_calls_of_the_client_look_like_its_calls()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync(".flight", "commitIndex?");
        Assert.Empty(await play.TextsAsync(".flight.client"));

        await play.OpenLessonAsync("copies");
        while ((await play.TextsAsync("#exercise:not([hidden])")).Length == 0)
            await play.ContinueAsync();
        await play.ClickAsync("#crash");
        await play.Page.Keyboard.PressAsync("2");
        await play.ClickAsync("#crash");
        await play.StepUntilAsync("n3 is the leader");
        await play.Page.Keyboard.PressAsync("3");
        await play.ClickAsync("#read-there");
        await play.StepUntilAsync("c1 has its answer to get x");

        Assert.Single(await play.TextsAsync("#story span"), text => text.Contains("a read reached n3"));
    }

    [BrowserFact]
    public async Task A_call_without_an_answer_looks_like_a_failure_and_has_a_reason()
    {
        UserAction crash = new() { At = TimeSpan.FromSeconds(2), Kind = UserActionKind.Crash, Host = "n1" };
        UserAction write = new() { At = crash.At, Kind = UserActionKind.Write, Key = "x", Value = "1" };
        var saved = Playground.Empty.With([crash, crash with { Host = "n2" }, write], TimeSpan.FromSeconds(12));
        await using var play = await PlayPage.OpenAsync(browser, _problems, saved);

        await play.SlideToAsync(11_000_000);

        Assert.Equal("failed", await play.TextAsync(".outcome"));
        Assert.Equal("rgb(200, 32, 44)", await play.Page.EvaluateExpressionAsync<string>(
            "getComputedStyle(document.querySelector('.outcome')).fill"));
        Assert.Contains(
            "c1 gives up, without any effect: put x = \"1\". No answer came in time.",
            await play.TextsAsync("#story span"));
    }

    [BrowserFact]
    public async Task Keys_and_values_appear_exactly_as_they_are()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync("is the leader");
        foreach (var text in new[] { "a  b", "1.2  x", "a\" from b", "مفتاح" })
        {
            await FillAsync(play, text);
            await play.ClickAsync("#client .primary");
            await play.StepUntilAsync("c1 has its answer to put");
            await play.ClickAsync("#read");
            await play.StepUntilAsync("c1 has its answer to get");

            Assert.Contains(
                $"c1 has its answer to get {text}: \"{text}\".", await play.Page.RenderedAsync("#story span"));
            Assert.Contains($"{text} = {text}", await play.Page.RenderedAsync("#logs code"));
        }

        await play.Page.AssertLeftToRightAsync("#story, #logs code, .caller");
    }

    [BrowserFact]
    public async Task A_second_click_on_Continue_does_not_leave_the_lesson()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.OpenLessonAsync("election");
        while ((await play.TextsAsync("#exercise:not([hidden])")).Length == 0)
            await play.ContinueAsync();

        await play.ContinueAsync();
        Assert.Single(await play.TextsAsync("#exercise:not([hidden])"));

        await play.ClickAsync("#next-lesson");
        Assert.StartsWith("3. ", await play.TextAsync("#lesson-title"), StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task A_digit_without_a_server_chooses_none()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);

        await play.Page.Keyboard.TypeAsync("27");

        Assert.Equal("Server n2", await play.TextAsync("#chosen"));
    }

    [BrowserFact]
    public async Task The_indexes_of_eight_followers_do_not_wrap()
    {
        UserAction write = new() { At = TimeSpan.FromSeconds(3), Kind = UserActionKind.Write, Key = "x", Value = "1" };
        var nine = Playground.Empty with { Settings = Playground.Settings with { Nodes = 9 } };
        await using var play = await PlayPage.OpenAsync(
            browser, _problems, nine.With([.. Enumerable.Repeat(write, 10)], TimeSpan.FromSeconds(9)));

        await play.SlideToAsync(8_000_000);

        var heights = await play.Page.EvaluateExpressionAsync<int[]>(
            "[...document.querySelectorAll('#details th[scope=row]')].map(cell => cell.offsetHeight)");
        Assert.Equal(6, heights.Length);
        Assert.InRange(heights.Max(), heights.Min(), heights.Min() + 1);
    }

    [BrowserFact]
    public async Task Drop_keeps_the_focus_in_the_page_and_is_not_offered_for_a_message_on_a_cut_link()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.StepUntilAsync(".flight", "AppendEntries");
        await play.EnterAsync(".flight:has(.append)");
        await play.EnterAsync("#drop");
        Assert.Single(await play.TextsAsync(":focus"));

        await play.SlideToAsync(2_000_000);
        await play.ClickAsync("#cut-off");
        await play.ClickAsync("#client .primary");
        await play.StepUntilAsync(".flight", "AppendEntries");
        await play.EnterAsync(".flight:has(.append)");

        Assert.Contains("AppendEntries", await play.TextsAsync("#details h2"));
        Assert.Empty(await play.TextsAsync("#drop"));
    }

    [BrowserFact]
    public async Task A_learner_has_no_timeout_to_end()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.OpenLessonAsync("members");
        await play.ContinueAsync();

        await play.Page.Keyboard.PressAsync("4");
        Assert.Single(await play.TextsAsync("#time-out[aria-disabled=true]"));
        await play.Page.Keyboard.PressAsync("2");
        Assert.Single(await play.TextsAsync("#time-out[aria-disabled=false]"));
    }

    [BrowserFact]
    public async Task A_refused_write_keeps_its_value()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.Page.EvaluateExpressionAsync("document.querySelector('#key').value = ''");

        await play.ClickAsync("#client .primary");

        Assert.Equal("1", await play.Page.EvaluateExpressionAsync<string>("document.querySelector('#value').value"));
    }

    private static Task<double> ScrolledAsync(PlayPage play) =>
        play.Page.EvaluateExpressionAsync<double>("document.querySelector('main').scrollTop");

    private static Task FillAsync(PlayPage play, string text) => play.Page.EvaluateFunctionAsync(
        "text => document.querySelectorAll('#key, #value').forEach(input => input.value = text)", text);

    [GeneratedRegex("trace hash [0-9a-f]{32}")]
    private static partial Regex TraceHash();

    private async Task<string> SavedHashAsync(PlayPage play)
    {
        await SaveAsync(play);
        return Assert.Single(TraceHash().Matches(await play.TextAsync("#notice"))).Value;
    }

    private async Task<string> SaveAsync(PlayPage play)
    {
        var file = Path.Combine(_downloads.FullName, "play.json");
        File.Delete(file);
        await play.Page.Client.SendAsync(
            "Page.setDownloadBehavior", new { behavior = "allow", downloadPath = _downloads.FullName });
        await play.ClickAsync("#save");
        // The browser gives the file its name when it is complete.
        for (var waits = 0; waits < 1200 && new FileInfo(file) is not { Exists: true, Length: > 0 }; waits++)
            await Task.Delay(100);
        return file;
    }
}
