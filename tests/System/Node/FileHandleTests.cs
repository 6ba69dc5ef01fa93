using System.Runtime.InteropServices;
using RaftKv.Client;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>
/// A process that cannot open more files. If the node did not stop by itself, the runtime would crash or hang.
/// </summary>
[Collection(nameof(RealProcesses))]
public sealed partial class FileHandleTests : IDisposable
{
    private const int NumberOfFiles = 7;
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [LinuxFact]
    public async Task A_node_without_free_file_handles_stops_with_an_explanation()
    {
        var address = $"127.0.0.1:{LoopbackPorts.First(1)}";
        string[] options = ["--id", "1", "--member", $"1={address}", "--data-directory", _directory.File("data")];
        Assert.Equal(0, await NodeCommandLine.RunAsync(["init", .. options], TextWriter.Null, TextWriter.Null));
        using var node = new ProgramProcess(["serve", .. options]);
        await node.PrintsAsync("n1 is Leader");
        // The runtime aborts a process that has no handle left for its next library. A node that works has loaded them.
        await using (var clerk = RaftKvClient.Connect(address))
            await clerk.PutAsync("key", "value");

        Assert.Equal(0, GetLimit(node.Id, NumberOfFiles, 0, out var limit));
        Assert.Equal(0, SetLimit(node.Id, NumberOfFiles, limit with { Soft = 50 }, 0));

        Assert.Equal(1, await node.ExitCodeAsync());
        await node.PrintsAsync("files that this process may open are in use; raise the limit");
    }

    [LibraryImport("libc", EntryPoint = "prlimit")]
    private static partial int GetLimit(int process, int resource, nint next, out Limits limits);

    [LibraryImport("libc", EntryPoint = "prlimit")]
    private static partial int SetLimit(int process, int resource, in Limits limits, nint former);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limits(ulong Soft, ulong Hard);
}
