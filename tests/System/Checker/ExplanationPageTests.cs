using System.Text.Json;
using System.Text.RegularExpressions;
using RaftKv.HistoryChecker.Commands;
using RaftKv.SystemTests.Sim;
using Xunit;

namespace RaftKv.SystemTests.Checker;

/// <summary>The page of <c>historychecker explain</c>, as a browser lays it out.</summary>
public sealed partial class ExplanationPageTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const string Boxes = """
        [...document.querySelectorAll('#lanes .op')].map(op => {
          const box = op.getBoundingClientRect();
          return { title: op.title, left: box.left, right: box.right, top: box.top };
        })
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("historychecker").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [BrowserFact]
    public async Task Boxes_overlap_if_and_only_if_their_operations_do()
    {
        var (small, large) = (Path.Combine(_folder, "small.jsonl"), Path.Combine(_folder, "large.jsonl"));
        await File.WriteAllTextAsync(small, """
            {"format":"kv-history-1","model":"kv","ops":5}
            {"c":1,"f":"put","k":"x","v":"old","t":[0,10]}
            {"c":1,"f":"put","k":"x","v":"a value that is much too long for its box","t":[11,20]}
            {"c":1,"f":"put","k":"y","v":"1","t":[15,null]}
            {"c":3,"f":"get","k":"z","o":null,"t":[20,20]}
            {"c":2,"f":"get","k":"x","o":"old","t":[21,30]}
            """);
        Assert.Equal(0, Run("generate", large, "--clients", "12", "--tick", "200", "--fault", "Stale"));
        foreach (var file in new[] { small, large })
        {
            Assert.Equal(1, Run("explain", file, "-o", file + ".html"));
            var problems = new List<string>();
            await using var page = await browser.ShowAsync(await File.ReadAllTextAsync(file + ".html"), problems);
            await page.FocusAsync("#lanes .core");
            var boxes = JsonSerializer.Deserialize<Box[]>(
                await page.EvaluateExpressionAsync<string>($"JSON.stringify({Boxes})"), JsonSerializerOptions.Web)!;
            Assert.True(boxes.Length >= 4);
            foreach (var (one, other) in boxes.SelectMany((one, i) => boxes.Take(i).Select(other => (one, other))))
            {
                var overlap = one.Left < other.Right && other.Left < one.Right;
                var areConcurrent = Time(one, 1) <= Time(other, 2) && Time(other, 1) <= Time(one, 2);
                Assert.True(overlap == areConcurrent && !(overlap && one.Top == other.Top), $"{one}, {other}");
            }

            Assert.Empty(problems);
        }
    }

    [BrowserFact]
    public async Task Blanks_and_invisible_characters_are_shown()
    {
        await using var page = await ShowStaleReadAsync("k", "a  b", @"a\u202e b\n");

        foreach (var part in new[] { ".why", "ol", "#lanes" })
        {
            var text = Assert.Single(await page.RenderedAsync(part));
            Assert.Contains("\"a  b\"", text, StringComparison.Ordinal);
            Assert.Contains(@"""a\u202E b\x0A""", text, StringComparison.Ordinal);
        }
    }

    [BrowserFact]
    public async Task Different_keys_and_values_do_not_look_the_same()
    {
        await using var page = await ShowStaleReadAsync("k ", @"a\u00a0b\u3164\udb40\udc41", @"a\\x09b\t");

        var text = Assert.Single(await page.RenderedAsync(".why"));
        Assert.All(
            [@"""a\xA0b\u3164\U000E0041""", @"""a\x5Cx09b\x09""", "\"k \""],
            shown => Assert.Contains(shown, text, StringComparison.Ordinal));
    }

    [BrowserFact]
    public async Task Letters_that_look_like_Latin_ones_are_underlined()
    {
        await using var page = await ShowStaleReadAsync("k", LookAlikes.Text, "b");

        await LookAlikes.AssertMarkedAsync(page, ".why");
    }

    [BrowserFact]
    public async Task The_parts_of_a_value_from_right_to_left_keep_their_order()
    {
        await using var page = await ShowStaleReadAsync("תל-אביב", "ג'ירפה", "مرحبا 123 بالعالم");

        foreach (var (first, last) in new[] { ("תל", "אביב"), ("ג", "ירפה"), ("مرحبا", "بالعالم") })
            Assert.True(await LeftOfAsync(first) > await LeftOfAsync(last), $"{first} stands left of {last}");

        Task<double> LeftOfAsync(string word) => page.EvaluateFunctionAsync<double>(
            """
            word => {
              const text = [...document.querySelectorAll('ol bdi')].map(each => each.firstChild)
                .find(each => each.data.includes(word));
              const range = new Range();
              range.setStart(text, text.data.indexOf(word));
              range.setEnd(text, text.data.indexOf(word) + word.length);
              return range.getBoundingClientRect().left;
            }
            """,
            word);
    }

    [BrowserFact]
    public async Task An_Arabic_key_does_not_reverse_the_times()
    {
        await using var page = await ShowStaleReadAsync("مفتاح", "1", "2");

        await page.AssertLeftToRightAsync("p, li, .op");
    }

    [BrowserFact]
    public async Task Long_values_are_whole_and_fit_on_a_phone()
    {
        var (old, recent) = (new string('x', 2500) + "1", new string('x', 2500) + "2");
        await using var page = await ShowStaleReadAsync("k", old, recent);

        await page.SetViewportAsync(new() { Width = 360, Height = 640 });

        Assert.InRange(await page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth"), 0, 360);
        var sentence = Assert.Single(await page.RenderedAsync(".why"));
        Assert.All([old, recent], value => Assert.Contains(value, sentence, StringComparison.Ordinal));
    }

    private async Task<PuppeteerSharp.IPage> ShowStaleReadAsync(string key, string old, string recent)
    {
        var file = Path.Combine(_folder, "stale.jsonl");
        await File.WriteAllTextAsync(file, $$"""
            {"format":"kv-history-1","model":"kv","ops":3}
            {"c":1,"f":"put","k":"{{key}}","v":"{{old}}","t":[0,5]}
            {"c":1,"f":"put","k":"{{key}}","v":"{{recent}}","t":[10,15]}
            {"c":2,"f":"get","k":"{{key}}","o":"{{old}}","t":[20,30]}
            """);
        Assert.Equal(1, Run("explain", file, "-o", file + ".html"));
        return await browser.ShowAsync(await File.ReadAllTextAsync(file + ".html"), []);
    }

    private static int Run(params string[] arguments) => CommandLine.Run(arguments, TextWriter.Null, TextWriter.Null);

    private static long Time(Box box, int group) =>
        long.TryParse(Interval().Match(box.Title).Groups[group].Value.Replace(",", ""), out var time)
            ? time
            : long.MaxValue;

    [GeneratedRegex(@"\[([\d,]+), ([\d,]+|unknown)\]$")]
    private static partial Regex Interval();

    private sealed record Box(string Title, double Left, double Right, double Top);
}
