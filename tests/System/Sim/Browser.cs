using System.Runtime.CompilerServices;
using PuppeteerSharp;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>An installed Chromium or Firefox without a window. It starts with the first page.</summary>
public sealed class Browser : IAsyncLifetime
{
    private const int PatienceMs = 120_000;

    private IBrowser? _browser;

    /// <summary>Whether RAFTKV_FIREFOX asks for Firefox in place of Chromium.</summary>
    public static bool IsFirefox { get; } = Environment.GetEnvironmentVariable("RAFTKV_FIREFOX") == "1";

    /// <summary>The browser's program; null if none is installed.</summary>
    public static string? Program { get; } = (
        from name in IsFirefox ? ["firefox-esr", "firefox"] : (string[])["google-chrome", "chromium"]
        from directory in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        select Path.Combine(directory, name)).FirstOrDefault(File.Exists);

    /// <summary>Shows a page, without a network.</summary>
    /// <param name="html">The page.</param>
    /// <param name="problems">Receives each error of its scripts, and each address that it requests.</param>
    public async Task<IPage> ShowAsync(string html, IList<string> problems)
    {
        var page = await NewPageAsync(problems);
        page.Request += (_, sent) => problems.Add($"requests {sent.Request.Url}");
        await page.SetOfflineModeAsync(true);
        await page.SetContentAsync(html);
        return page;
    }

    /// <summary>Opens an empty page.</summary>
    /// <param name="problems">Receives each error of its scripts.</param>
    public async Task<IPage> NewPageAsync(IList<string> problems)
    {
        _browser ??= await Puppeteer.LaunchAsync(new LaunchOptions
        {
            Browser = IsFirefox ? SupportedBrowser.Firefox : SupportedBrowser.Chrome,
            ExecutablePath = Program,
            Timeout = PatienceMs,
            // Chromium refuses to start its sandbox as root.
            Args = IsFirefox ? []
                : Environment.IsPrivilegedProcess ? ["--disable-gpu", "--no-sandbox"] : ["--disable-gpu"],
            // Firefox cannot emulate this for a single page.
            ExtraPrefsFirefox = new() { ["ui.prefersReducedMotion"] = 1 },
        });
        var page = await _browser.NewPageAsync();
        page.DefaultTimeout = page.DefaultNavigationTimeout = PatienceMs;
        page.PageError += (_, error) => problems.Add(error.Message);
        return page;
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _browser?.DisposeAsync() ?? ValueTask.CompletedTask;
}

/// <summary>A test that needs a <see cref="Browser"/>; skipped where none is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserFactAttribute : FactAttribute
{
    /// <param name="needsChromium">Whether the test emulates touch or a preference, or receives a download.</param>
    /// <param name="file">The file of the test.</param>
    /// <param name="line">Its line.</param>
    public BrowserFactAttribute(
        bool needsChromium = false, [CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip =
        Browser.Program is null ? "The browser is not installed. Debian has the packages chromium and firefox-esr."
        : needsChromium && Browser.IsFirefox ? "This test needs Chromium's DevTools protocol."
        : null;
}
