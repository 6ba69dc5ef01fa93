using System.Globalization;
using System.Text.RegularExpressions;
using PuppeteerSharp;
using RaftKv.Sim;
using RaftKv.Sim.Timelines;
using Xunit;

namespace RaftKv.Scenarios.Sim;

/// <summary>The page of a run, in a real browser.</summary>
public sealed class BrowserTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const string Violation = "</script><b>{data}</b> is no markup";

    private static readonly Timeline _timeline =
        Timeline.Of(Simulation.Run(Schedule.Of(3), TextWriter.Null)) with { Violation = Violation };

    private readonly List<string> _problems = [];

    public void Dispose() => Assert.Empty(_problems);

    [BrowserFact]
    public async Task The_page_opens_at_the_failure_and_has_a_lane_for_each_host()
    {
        await using var page = await ShowAsync(_timeline);

        Assert.Equal([Violation], await TextsAsync(page, "#violation"));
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
    public async Task The_keyboard_still_works_after_it_has_switched_a_checkbox()
    {
        await using var page = await ShowAsync(_timeline);
        await page.FocusAsync("#flushes");

        await page.Keyboard.PressAsync("Space");
        await page.Keyboard.PressAsync("a");

        Assert.Empty(await TextsAsync(page, "#view .flush"));
        Assert.Equal(_timeline.Operations.Count, (await TextsAsync(page, "#view .operation")).Length);
    }

    [BrowserFact]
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

    private static Task<string[]> TextsAsync(IPage page, string selector) => page.EvaluateFunctionAsync<string[]>(
        "selector => [...document.querySelectorAll(selector)].map(each => each.textContent)", selector);

    private static async Task<string> ChosenAsync(IPage page) => (await TextsAsync(page, "#detail")).Single();

    private Task<IPage> ShowAsync(Timeline timeline) => browser.ShowAsync(TimelinePage.Of(timeline), _problems);
}
