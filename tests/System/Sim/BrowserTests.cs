using System.Globalization;
using System.Text.RegularExpressions;
using PuppeteerSharp;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>The page of a run, in a real browser.</summary>
public sealed class BrowserTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const string Violation = "</script><b>{data}</b> is no markup";

    private static readonly Timeline _timeline =
        Timeline.Of(Simulation.Run(Clusters.Small(3), TextWriter.Null)) with { Violation = Violation };

    private readonly List<string> _problems = [];

    public void Dispose() => Assert.Empty(_problems);

    [BrowserFact]
    public async Task The_page_opens_at_the_failure_and_has_a_lane_for_each_host()
    {
        await using var page = await ShowAsync(_timeline);

        Assert.Equal([$"Violated: {Violation}"], await TextsAsync(page, "#violation"));
        Assert.EndsWith(Violation, await ChosenAsync(page), StringComparison.Ordinal);
        Assert.Single(await TextsAsync(page, "#view .end"));
        Assert.Equal(_timeline.Lanes, await TextsAsync(page, "#view .name"));
    }

    [BrowserFact]
    public async Task The_keyboard_steps_through_the_events_and_returns_to_the_failure()
    {
        await using var page = await ShowAsync(_timeline);

        await page.Keyboard.PressAsync("ArrowLeft");
        var last = await ChosenAsync(page);
        await page.Keyboard.PressAsync("ArrowLeft");
        Assert.NotEqual(last, await ChosenAsync(page));
        await page.Keyboard.PressAsync("ArrowRight");
        Assert.Equal(last, await ChosenAsync(page));
        await page.Keyboard.PressAsync("f");
        Assert.EndsWith(Violation, await ChosenAsync(page), StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task The_whole_run_shows_leaders_votes_flushes_and_the_operations_that_contradict_each_other()
    {
        await using var page = await ShowAsync(_timeline with
        {
            Operations = [.. _timeline.Operations.Select((each, number) => each with { IsWrong = number < 2 })],
        });

        await page.Keyboard.PressAsync("a");

        Assert.NotEmpty(await TextsAsync(page, "#view .Leader"));
        Assert.NotEmpty(await TextsAsync(page, "#view .message.vote"));
        Assert.NotEmpty(await TextsAsync(page, "#view .flush"));
        Assert.Equal(2, (await TextsAsync(page, "#view .operation.wrong")).Length);
    }

    [BrowserFact]
    public async Task The_page_opens_with_the_first_incident_and_the_failure_in_view()
    {
        await using var page = await ShowAsync(_timeline with { OpensAt = 100, Spans = [new(0, 100, 200, "x", "")] });

        Assert.Single(await TextsAsync(page, "#view .span"));
        Assert.Single(await TextsAsync(page, "#view .end"));
    }

    [BrowserFact]
    public async Task Labels_are_whole_and_lie_on_top_of_their_boxes_on_wide_and_narrow_screens()
    {
        await using var page = await ShowAsync(_timeline);

        foreach (var width in (int[])[1400, 360])
        {
            await page.SetViewportAsync(new ViewPortOptions { Width = width, Height = 1600 });
            await page.Keyboard.PressAsync("a");

            Assert.NotEmpty(await TextsAsync(page, "#view .label"));
            // From end to end, the topmost shape below a label is the same box: no arrow, and no neighbour.
            Assert.Empty(await page.EvaluateExpressionAsync<string[]>("""
                [...document.querySelectorAll('#view .label')].filter(label => {
                  const {left, right, top, bottom} = label.getBoundingClientRect(), below = new Set();
                  for (let x = left; x < right; x += 4) below.add(document.elementFromPoint(x, (top + bottom) / 2));
                  return below.size !== 1 || [...below][0].tagName !== 'rect';
                }).map(label => label.textContent)
                """));
            Assert.InRange(await page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth"), 0, width);
        }
    }

    [BrowserFact]
    public async Task An_operation_does_not_hide_the_state_of_its_host()
    {
        var operation = _timeline.Operations[0] with { From = 0, To = _timeline.End };
        await using var page = await ShowAsync(_timeline with
        {
            States = [new(operation.Lane, 0, "Holding", 0, 0, "", [])],
            Operations = [operation],
            Spans = [],
        });

        await page.Keyboard.PressAsync("a");

        Assert.Contains("Holding", await TextsAsync(page, "#view .label"));
        Assert.Single(await TextsAsync(page, "#view .operation"));
    }

    [BrowserFact]
    public async Task The_logs_show_the_chosen_moment_and_their_texts_stay_text()
    {
        NodeLogEntry first = new(1, 1, "first"), lost = new(2, 1, "<i>lost</i>"), kept = new(2, 2, "kept");
        await using var page = await ShowAsync(_timeline with
        {
            States =
            [
                new(0, 0, "Leader", 1, 1, "", [first, lost]),
                new(0, _timeline.End * 3 / 4, "Follower", 2, 2, "", [first, kept]),
            ],
            Spans = [],
        });
        Assert.Equal(["1", "2"], await TextsAsync(page, "#logs td.committed"));

        await page.Keyboard.PressAsync("a");
        await page.ClickAsync("#view .Leader");
        await page.HoverAsync("#logs td.entry:not(.committed)");

        Assert.Equal(["1", "1", "leader, term 1"], await TextsAsync(page, "#logs td"));
        Assert.Equal(["entry 2 of term 1: <i>lost</i>"], await TextsAsync(page, "#tip"));
        Assert.Contains("entry 2 of term 1: <i>lost</i>", await TextsAsync(page, "#contents li"));
        Assert.Equal(["entry 1 of term 1: first"], await TextsAsync(page, "#contents li:has(.committed)"));
    }

    [BrowserFact]
    public async Task The_keyboard_still_works_after_it_has_switched_a_checkbox()
    {
        await using var page = await ShowAsync(_timeline);
        await page.FocusAsync("#flushes");

        await page.Keyboard.PressAsync("Space");
        await page.Keyboard.PressAsync("a");

        Assert.Empty(await TextsAsync(page, "#view .flush"));
        Assert.Equal(_timeline.Operations.Count, (await TextsAsync(page, "#view .operation")).Length);
    }

    [BrowserFact(needsChromium: true)]
    public async Task The_page_follows_the_light_or_dark_setting_of_the_system()
    {
        await using var page = await ShowAsync(_timeline);

        foreach (var (scheme, bright, dark) in
            new[] { ("light", "backgroundColor", "color"), ("dark", "color", "backgroundColor") })
        {
            await page.EmulateMediaFeaturesAsync(
                [new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = scheme }]);
            Assert.InRange(await BrightnessAsync(bright), 200, 255);
            Assert.InRange(await BrightnessAsync(dark), 0, 55);
        }

        async Task<double> BrightnessAsync(string style) => Regex
            .Matches(await page.EvaluateExpressionAsync<string>($"getComputedStyle(document.body).{style}"), @"\d+")
            .Average(part => int.Parse(part.Value, CultureInfo.InvariantCulture));
    }

    [BrowserFact]
    public async Task A_lost_message_and_one_in_flight_have_arrows_that_nothing_covers()
    {
        await using var page = await ShowAsync(Timeline.Of(new Letters().ScheduleOf(1).Run(TextWriter.Null)));
        await page.Keyboard.PressAsync("a");

        Assert.Single(await TextsAsync(page, "#view .message.lost"));
        Assert.Single(await TextsAsync(page, "#view .message.underway"));
        var tips = await page.EvaluateExpressionAsync<string[]>("""
            [...document.querySelectorAll('#view .message:is(.lost, .underway)')].map(arrow => {
              const {x, y} = arrow.getPointAtLength(arrow.getTotalLength() - 1).matrixTransform(arrow.getScreenCTM());
              return document.elementFromPoint(x - 3, y).event.text;
            })
            """);
        Assert.Equal(["a → b  lost letter  (lost)", "a → b  last letter  (in flight at the failure)"], tips);
    }

    [BrowserFact]
    public async Task A_heartbeat_is_drawn_if_an_incident_hits_it()
    {
        var result = new Letters().ScheduleOf(1).Run(TextWriter.Null) with { Servers = ["a", "b"] };
        await using var page = await ShowAsync(Timeline.Of(result, [new(default, TimeSpan.TicksPerSecond)]));

        await page.Keyboard.PressAsync("a");

        Assert.Single(await TextsAsync(page, "#view .message.beat"));
    }

    [BrowserFact]
    public async Task Keys_and_values_appear_exactly_as_they_are()
    {
        const string Text = "put مفتاح = \"1  2\0\" [20, 30]";
        const string Shown = "put مفتاح = \"1  2\\x00\" [20, 30]";
        await using var page = await ShowAsync(_timeline with
        {
            Violation = Text,
            Sections = [new("Section", Text, [Text])],
            States = [new(0, 0, "Leader", 1, 1, "", [new(1, 1, Text)])],
            Operations = [new(1, 0, _timeline.End, Text, "done", IsWrong: true)],
        });
        await page.HoverAsync("#logs td.entry");

        foreach (var part in new[] { "#violation", ".sections p", ".sections pre", "#detail", "#contents", "#tip" })
            Assert.EndsWith(Shown, Assert.Single(await page.RenderedAsync(part)), StringComparison.Ordinal);
        Assert.Equal([Shown], await TextsAsync(page, "#view .label.wrong"));
        await page.AssertLeftToRightAsync("p, pre, li, #tip, #view .label");
    }

    [BrowserFact]
    public async Task Letters_that_look_like_Latin_ones_are_underlined()
    {
        await using var page = await ShowAsync(_timeline with { Violation = LookAlikes.Text });

        await LookAlikes.AssertMarkedAsync(page, "#violation");
        await LookAlikes.AssertMarkedAsync(page, "#detail");
    }

    [BrowserFact]
    public async Task A_report_begins_with_the_violation_and_what_it_takes_and_fits_a_phone()
    {
        var folder = Directory.CreateTempSubdirectory();
        var file = Path.Combine(folder.FullName, "report.html");
        Assert.True(FailureReport.Write(Clusters.Small(3) with { Until = "is Leader" }, file));
        await using var page = await browser.ShowAsync(await File.ReadAllTextAsync(file), _problems);
        folder.Delete(recursive: true);

        foreach (var width in new[] { 1280, 390 })
        {
            await page.SetViewportAsync(new() { Width = width, Height = 800 });
            var tops = await page.EvaluateExpressionAsync<double[]>("""
                ['Violated', 'What it takes', 'Go on'].map(start => [...document.querySelectorAll('#violation, h2')]
                  .find(each => each.textContent.startsWith(start)).getBoundingClientRect().top)
                """);
            Assert.InRange(tops[0], 0, 400);
            Assert.Equal(tops.Order().Distinct(), tops);
            Assert.InRange(await page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth"), 1, width);
        }
    }

    private static Task<string[]> TextsAsync(IPage page, string selector) => page.EvaluateFunctionAsync<string[]>(
        "selector => [...document.querySelectorAll(selector)].map(each => each.textContent)", selector);

    private static async Task<string> ChosenAsync(IPage page) => (await TextsAsync(page, "#detail")).Single();

    private Task<IPage> ShowAsync(Timeline timeline) => browser.ShowAsync(TimelinePage.Of(timeline), _problems);

    private sealed record LettersSettings : ScenarioSettings;

    /// <summary>Sends two heartbeats, loses a letter, and fails while another one travels.</summary>
    private sealed class Letters : Scenario<LettersSettings>
    {
        protected override LettersSettings Draw(IDecisions choose) => new() { Faults = new() };

        protected override void Run(ScenarioRun run, LettersSettings settings)
        {
            var (sender, receiver) = (run.World.AddNode("a", _ => { }), run.World.AddNode("b", _ => { }));
            receiver.MessageHandler = (_, _) => { };
            sender.Start();
            receiver.Start();
            run.World.After(TimeSpan.FromSeconds(3) + TimeSpan.FromTicks(10), () => run.Fail("letters arrive", "no"));
            foreach (var text in (string[])["beat", "beat", "lost letter", "last letter"])
            {
                run.World.Network.Link(sender.Index, receiver.Index).IsUp = text != "lost letter";
                sender.Post(() => sender.Send(receiver, text, isHeartbeat: text == "beat"));
                run.World.RunFor(TimeSpan.FromSeconds(1));
            }
        }
    }
}
