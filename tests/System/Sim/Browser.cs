using PuppeteerSharp;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>An installed Chromium without a window. It starts with the first page.</summary>
public sealed class Browser : IAsyncLifetime
{
    private const int PatienceMs = 120_000;

    private IBrowser? _browser;

    /// <summary>The browser's program; null if none is installed.</summary>
    public static string? Program { get; } = (
        from name in (string[])["google-chrome", "chromium"]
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
            ExecutablePath = Program,
            Timeout = PatienceMs,
            // Chromium refuses to start its sandbox as root.
            Args = Environment.IsPrivilegedProcess ? ["--disable-gpu", "--no-sandbox"] : ["--disable-gpu"],
        });
        var page = await _browser.NewPageAsync();
        page.DefaultTimeout = page.DefaultNavigationTimeout = PatienceMs;
        page.PageError += (_, error) => problems.Add(error.Message);
        return page;
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _browser?.DisposeAsync().AsTask() ?? Task.CompletedTask;
}

/// <summary>A test that needs a <see cref="Browser"/>; skipped where none is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() =>
        Skip = Browser.Program is null ? "Chromium is not installed. Debian has it in the package chromium." : null;
}
