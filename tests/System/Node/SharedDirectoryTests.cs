using System.Runtime.Versioning;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>An operator works in the data directory of a node.</summary>
[Collection(nameof(RealProcesses))]
[UnsupportedOSPlatform("windows")]
public sealed class SharedDirectoryTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);

    private string Data => _directory.File("data");

    private string Log => _directory.File("log");

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    public async Task A_start_leaves_the_files_of_others_as_they_are()
    {
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.OtherRead;
        string[] names = ["snapshot-monday.db", "backup.db.tmp", "wal-notes.log", "../outside"];
        var paths = Array.ConvertAll(names, name => Path.Combine(Data, name));
        Directory.CreateDirectory(Data);
        foreach (var path in paths)
        {
            await File.WriteAllTextAsync(path, "theirs");
            File.SetUnixFileMode(path, Mode);
        }

        File.CreateSymbolicLink(Path.Combine(Data, "link"), "../outside");
        File.CreateSymbolicLink(Path.Combine(Data, "dangling"), "../nowhere");

        using var member = await StartAsync();

        Assert.All(paths, path => Assert.Equal(Mode, File.GetUnixFileMode(path)));
        Assert.False(File.Exists(_directory.File("nowhere")));
    }

    [UnixFact]
    public Task A_stop_writes_nothing_into_emptied_directories() =>
        RequireEmptyAfterStopAsync(path => Array.ForEach(Directory.GetFiles(path), File.Delete));

    [LinuxFact]
    public Task A_stop_writes_nothing_into_replaced_directories() => RequireEmptyAfterStopAsync(path =>
    {
        Directory.Move(path, $"{path}.old");
        Directory.CreateDirectory(path);
    });

    private async Task RequireEmptyAfterStopAsync(Action<string> change)
    {
        using var member = await StartAsync();
        change(Data);
        change(Log);

        await member.EndAsync();

        Assert.Empty(Directory.GetFiles(Data).Concat(Directory.GetFiles(Log)));
    }

    private async Task<ProgramProcess> StartAsync()
    {
        var client = $"http://127.0.0.1:{_port}";
        var peer = $"http://127.0.0.1:{_port + 1}";
        var member = new ProgramProcess(
            "etcd", $"--data-dir={Data}", $"--wal-dir={Log}", $"--listen-client-urls={client}",
            $"--advertise-client-urls={client}", $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
            $"--initial-cluster=default={peer}");
        await member.PrintsAsync("serves at");
        return member;
    }
}
