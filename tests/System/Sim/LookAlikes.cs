using PuppeteerSharp;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>A text whose words resemble others. Each page keeps it readable, and marks what is not seen.</summary>
internal static class LookAlikes
{
    public const string Text = "p\u0430y \u041C\u0410\u041C\u0410 \u03BFk cafe\u0301 caf\u00E9 x\u200Dy";

    public static async Task AssertMarkedAsync(IPage page, string selector)
    {
        var shown = Assert.Single(await page.RenderedAsync(selector));
        var marks = await page.EvaluateFunctionAsync<string[]>(
            """
            selector => [...document.querySelectorAll(`${selector} u`)]
              .map(mark => `${mark.textContent} ${getComputedStyle(mark).textDecorationStyle}`)
            """,
            selector);

        Assert.Contains(Text.Replace("\u200D", @"\u200D", StringComparison.Ordinal), shown, StringComparison.Ordinal);
        Assert.Equal(
            ["\u0430 dotted", "\u041C\u0410\u041C\u0410 dotted", "\u03BF dashed", "e\u0301 wavy"], marks.Distinct());
    }
}
