using RaftKv.Rigs;
using RaftKv.SystemTests.Sim;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Takes the picture of the status page for <c>docs/operate/monitoring.md</c>, on request.</summary>
[Collection(nameof(RealProcesses))]
public sealed class StatusPictures(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const int Nodes = 3;

    /// <summary>The page adds a point to each chart every two seconds.</summary>
    private const int PointsInChart = 25;

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2 * Nodes);
    private readonly List<string> _problems = [];

    public void Dispose() => _directory.Dispose();

    [RewritingFact]
    public async Task The_status_page_gets_a_picture_in_which_a_node_is_down()
    {
        var httpPort = _port + Nodes;
        using var cluster = new ProgramProcess(
            "cluster", "--data", _directory.Path, "--port", $"{_port}", "--http-port", $"{httpPort}");
        await cluster.PrintsAsync("ready after");
        await RunAsync("cluster", "kill", "3");
        await RunAsync("client", "transfer", "1");
        using var demo = new ProgramProcess("client", "demo", "--data", _directory.Path);

        await using var page = await browser.NewPageAsync(_problems);
        await page.SetViewportAsync(new() { Width = 1000, Height = 900 });
        await page.GoToAsync($"http://127.0.0.1:{httpPort}/");
        await page.WaitForFunctionAsync($"() => document.querySelector('polyline').points.length >= {PointsInChart}");

        Assert.Empty(_problems);
        await page.ScreenshotAsync(Path.Combine(Repository.Root, "docs", "images", "status-page.png"));
    }

    private async Task RunAsync(params string[] arguments)
    {
        using var command = new ProgramProcess([.. arguments, "--data", _directory.Path]);
        var exitCode = await command.ExitCodeAsync();
        Assert.True(exitCode == 0, command.Output);
    }
}
