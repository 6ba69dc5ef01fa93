using System.Globalization;
using System.Runtime.Versioning;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class PrivacyTests : IDisposable
{
    private const UnixFileMode Readable = UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(1);

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public async Task Other_users_cannot_read_what_nodes_and_clients_write()
    {
        var data = _directory.File("data");
        await RunAsync(data);
        Assert.Empty(ReadableByOthers(data));

        // Earlier versions created readable files.
        string[] old = [_directory.File("data/node1"), _directory.File("data/node1/data")];
        foreach (var file in old.Concat(old.SelectMany(Directory.GetFiles)))
            File.SetUnixFileMode(file, File.GetUnixFileMode(file) | Readable);
        Assert.NotEmpty(ReadableByOthers(data));
        await RunAsync(data);
        Assert.Empty(ReadableByOthers(data));
    }

    /// <summary>Starts a cluster of one node, and a client that records what it does.</summary>
    private async Task RunAsync(string data)
    {
        var port = _port.ToString(CultureInfo.InvariantCulture);
        using var launcher = new ProgramProcess("cluster", "--nodes", "1", "--data", data, "--port", port);
        await launcher.PrintsAsync("ready after");
        var history = Path.Combine(data, "history.jsonl");
        using var client = new ProgramProcess(
            "client", "--endpoints", $"127.0.0.1:{port}", "demo", "--count", "1", "--history", history);
        Assert.Equal(0, await client.ExitCodeAsync());
        Assert.True(File.Exists(history));
        Assert.Equal(0, await launcher.EndAsync());
    }

    private static IEnumerable<string> ReadableByOthers(string directory) =>
        Directory.EnumerateFileSystemEntries(directory, "*", SearchOption.AllDirectories).Prepend(directory)
            .Where(path => !OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & Readable) != 0);
}
