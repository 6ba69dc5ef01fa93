using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Http;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.SystemTests.Faults;
using Xunit;

namespace RaftKv.SystemTests.Disks;

/// <summary>Disk faults that need real files and processes.</summary>
public sealed class FileDiskFaultTests : IDisposable
{
    private const int EntryBytes = 700;
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [DiskFaultTheory]
    [InlineData("open KILL after 5")]
    [InlineData("write KILL after 30")]
    [InlineData("fsync KILL after 7")]
    [InlineData("fsync KILL after 20")]
    [InlineData("rename KILL after 1")]
    [InlineData("fsyncdir KILL after 3")]
    public async Task A_process_killed_at_any_disk_call_keeps_acknowledged_data(string rule)
    {
        var data = _directory.File("data");
        await FaultyProcess.RunAsync(WriteUntilKilledAsync, data, exitCode: 128 + 9, rule);
        await FaultyProcess.RunAsync(RecoverAsync, data);
    }

    [DiskFaultFact]
    public Task A_node_does_not_use_a_directory_that_it_cannot_lock() =>
        FaultyProcess.RunAsync(LockAsync, _directory.Path, rule: "lock ENOLCK");

    [DiskFaultFact]
    public Task Missing_permission_is_not_reported_as_lost_data() =>
        FaultyProcess.RunAsync(ServeAsync, _directory.Path);

    [DiskFaultFact]
    public Task A_file_keeps_its_text_if_replacing_it_fails() =>
        FaultyProcess.RunAsync(ReplaceAsync, _directory.Path);

    [DiskFaultFact]
    public Task A_log_file_that_cannot_be_written_is_reported_on_the_console() =>
        FaultyProcess.RunAsync(LogAsync, _directory.Path);

    private static async Task WriteUntilKilledAsync(string data)
    {
        using var world = new RealDiskWorld(data);
        await world.RunAsync(async () =>
        {
            var bench = new StorageBench { OpenDisk = world.Start };
            await bench.OpenAsync();
            bench.WriteTerm(1);
            for (var index = 1; index <= 100; index++)
            {
                bench.WriteEntries(index, EntryBytes);
                await bench.FlushAsync();
                await File.WriteAllTextAsync(Acknowledged(data), $"{index}");
            }
        });
    }

    private static async Task RecoverAsync(string data)
    {
        using var world = new RealDiskWorld(data);
        await world.RunAsync(async () =>
        {
            var acknowledged = File.Exists(Acknowledged(data)) ? int.Parse(File.ReadAllText(Acknowledged(data))) : 0;
            var recovered = await RaftKv.Storage.Persister.OpenAsync(
                world.Start(), new StorageBench().Options, StorageBench.Identity, RaftKv.Storage.FirstStart.Joins);
            var entries = recovered.State.Entries;
            // The last write may have been stored without an acknowledgement.
            Assert.InRange(entries.Count, acknowledged, acknowledged + 1);
            Assert.All(entries, (entry, i) => Assert.Equal(
                StorageBench.Entry(i + 1, new(1), EntryBytes).Data.ToArray(), entry.Data.ToArray()));
        });
    }

    private static string Acknowledged(string data) => data + ".acknowledged";

    private static async Task LockAsync(string data)
    {
        using var world = new RealDiskWorld(data);
        var refusal = Assert.Throws<IOException>(() => world.Start());
        Assert.Contains("Cannot lock", refusal.Message, StringComparison.Ordinal);
        world.Repair();
        await world.RunAsync(async () => Assert.Empty(await world.Start().ListAsync()));
    }

    private static async Task ServeAsync(string data)
    {
        await File.WriteAllTextAsync(Path.Combine(data, "file"), "");
        DiskFaultLibrary.SetHere("stat EACCES", "list EACCES");
        var options = new NodeOptions { Id = 1, Members = { ["1"] = "127.0.0.1:1" }, DataDirectory = data };
        var serving = NodeHost.RunAsync(options, joins: false, CancellationToken.None);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => serving);
    }

    private static Task ReplaceAsync(string folder)
    {
        var file = Path.Combine(folder, "node.json");
        PrivateFiles.Replace(file, "old");
        foreach (var rule in (string[])["write ENOSPC", "fsync EIO", "rename EIO", "open EROFS"])
        {
            DiskFaultLibrary.SetHere(rule);
            Assert.Throws<IOException>(() => PrivateFiles.Replace(file, "new"));
            DiskFaultLibrary.SetHere();
            Assert.Equal("old", File.ReadAllText(file));
        }

        PrivateFiles.Replace(file, "new");
        Assert.Equal("new", File.ReadAllText(file));
        return Task.CompletedTask;
    }

    private static Task LogAsync(string folder)
    {
        var console = new StringWriter();
        Console.SetOut(console);
        using var logging = NodeLogging.Create(
            new NodeOptions { Id = 1, LogDirectory = folder }, new RecentEvents());
        var log = logging.CreateLogger("test");
        log.Log(LogLevel.Information, default, "first", null, static (text, _) => text);
        DiskFaultLibrary.SetHere("write ENOSPC");
        log.Log(LogLevel.Information, default, "second", null, static (text, _) => text);
        logging.Dispose();
        DiskFaultLibrary.SetHere();
        Assert.Contains("No space left on device", console.ToString(), StringComparison.Ordinal);
        return Task.CompletedTask;
    }
}
