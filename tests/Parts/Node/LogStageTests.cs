using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>Copies, moves and rollbacks of a data directory and of the directory of its log.</summary>
public sealed class LogStageTests : IDisposable
{
    private const string Segment = "wal-0000000000000001.log";

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_log_that_a_move_has_left_behind_is_refused()
    {
        await RunAsync("data", "log");
        Copy("log", "new");
        await RunAsync("data", "new");

        await RefusesAsync("has an outdated log", "data", "log");

        Assert.Equal(3, await RunAsync("data", log: null));
    }

    [Theory]
    [InlineData("log", "has an outdated log")]
    [InlineData("data", "is older than its log")]
    public async Task A_rollback_of_one_directory_is_refused_even_to_the_middle_of_the_last_run(
        string directory, string cause)
    {
        await RunAsync("data", "log", meanwhile: () => Copy(directory, "before"));
        Copy("before", directory);

        await RefusesAsync(cause, "data", "log");
        await RefusesAsync(cause, "data", log: null);
    }

    [Fact]
    public async Task A_copy_of_both_starts_with_its_own_log_only()
    {
        await RunAsync("data", "log");
        Copy("data", "data2");
        Copy("log", "log2");

        await RefusesAsync("is a copy of", "data2", log: null);
        Assert.Equal(2, await RunAsync("data", "log"));
        Assert.Equal(2, await RunAsync("data2", "log2"));
        await RefusesAsync("has run with another copy", "data", "log2");
    }

    [Fact]
    public async Task A_copy_of_the_data_that_is_given_the_log_takes_it_from_the_original()
    {
        await RunAsync("data", "log");
        Copy("data", "new");

        Assert.Equal(2, await RunAsync("new", "log"));

        await RefusesAsync("is older than its log", "data", "log");
    }

    [LinuxFact]
    public async Task Another_path_of_the_data_is_no_copy()
    {
        await RunAsync("data", "log");
        Directory.Move(PathOf("data"), PathOf("moved"));
        await RunAsync("moved", log: null);
        Directory.CreateSymbolicLink(PathOf("link"), PathOf("moved"));

        Assert.Equal(3, await RunAsync("link", log: null));
    }

    [Fact]
    public async Task An_interrupted_copy_is_refused_and_the_original_still_starts()
    {
        await RunAsync("data", "log");
        Copy("log", "new");
        await File.WriteAllTextAsync(PathOf($"new/{Segment}"), "");

        await RefusesAsync("is no complete copy", "data", "new");

        Assert.Equal(2, await RunAsync("data", "log"));
    }

    [Fact]
    public async Task A_second_process_cannot_redirect_a_running_node() => await RunAsync("data", "log", () =>
    {
        Copy("log", "new");
        Assert.ThrowsAny<IOException>(() => DataPaths.Assign(PathOf("data"), PathOf("new")));
        Assert.Equal(PathOf("log"), DataPaths.Read(PathOf("data")).Log);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Crashes_after_any_write_of_a_move_leave_a_node_that_starts(int writes)
    {
        await RunAsync("data", "log");
        Copy("log", "new");
        for (var crash = 0; crash < 2; crash++)
        {
            DataPaths.Assign(PathOf("data"), PathOf("new"));
            foreach (var write in DataPaths.Open(PathOf("data")).Stage!.PlanAdvance()[..writes])
                write();
        }

        Assert.Equal(2, await RunAsync("data", "new"));
        await RefusesAsync("has an outdated log", "data", "log");
    }

    [Fact]
    public async Task A_start_that_has_written_nothing_leaves_the_way_back_open()
    {
        await RunAsync("data", "log");
        Copy("log", "new");
        DataPaths.Assign(PathOf("data"), PathOf("new"));
        new LocalMachine("node", PathOf("data")).Dispose();

        Assert.Equal(2, await RunAsync("data", "log"));
    }

    [Fact]
    public async Task A_start_that_has_only_recovered_its_log_outdates_no_copy()
    {
        await RecoverAsync("data", append: true);
        Copy("data", "copy");

        await RecoverAsync("copy", append: false);

        await RecoverAsync("data", append: false);
        await RecoverAsync("copy", append: true);
        await RefusesAsync("is older than its log", "data", "log");
    }

    [Fact]
    public async Task A_node_that_has_started_outdates_the_copies_although_it_writes_nothing()
    {
        var port = LoopbackPorts.First(1);
        var server = LabCluster.OptionsOf(new Member(new NodeId(1), $"127.0.0.1:{port}", MemberRole.Voter));
        server = server with { Replica = server.Replica with { FirstStart = FirstStart.Joins } };
        await ServeAsync();
        Copy("log", "before");

        await ServeAsync();

        await RefusesAsync("has an outdated log", "data", "before");

        async Task ServeAsync()
        {
            DataPaths.Assign(PathOf("data"), PathOf("log"));
            using var node = new HostedNode(server, PathOf("data"), null, NullLoggerFactory.Instance, _ => { });
            await node.Machine.RunAsync(async platform =>
            {
                var store = await node.StartAsync(new StoreNodeOptions(server, "data", _ => { }), platform);
                await store.StopAsync();
                return store;
            });
        }
    }

    /// <summary>Reads the log as a starting node does, and perhaps adds a group to it.</summary>
    private async Task RecoverAsync(string data, bool append)
    {
        DataPaths.Assign(PathOf(data), PathOf("log"));
        using var machine = new LocalMachine("node", PathOf(data));
        await machine.RunAsync(async platform =>
        {
            using var storage = await NodeStorage.OpenAsync(
                new MeteredDisk(platform.Disk), new() { SegmentBytes = 4096 }, new("c", new NodeId(1)), isNew: true);
            if (append)
                await storage.OpenGroupAsync(new GroupId(storage.Unopened.Count), FirstStart.Joins);
            return append;
        });
    }

    private string PathOf(string name) => _directory.File(name);

    private void Copy(string from, string to)
    {
        Directory.CreateDirectory(PathOf(to));
        foreach (var file in new DirectoryInfo(PathOf(from)).GetFiles().Where(file => file.Length > 0))
            file.CopyTo(Path.Combine(PathOf(to), file.Name), overwrite: true);
    }

    private async Task RefusesAsync(string cause, string data, string? log) =>
        Assert.Contains(cause, (await Assert.ThrowsAnyAsync<IOException>(() => RunAsync(data, log))).Message);

    /// <summary>Opens the directories as a node does, and adds a byte to the log.</summary>
    /// <returns>The length of the log.</returns>
    private async Task<long> RunAsync(string data, string? log, Action? meanwhile = null)
    {
        if (log is not null)
            DataPaths.Assign(PathOf(data), PathOf(log));
        using var machine = new LocalMachine("node", PathOf(data));
        return await machine.RunAsync(async platform =>
        {
            using var file = await platform.Disk.OpenAsync(Segment);
            file.Write(file.Length, new byte[] { 1 });
            await file.FlushAsync();
            meanwhile?.Invoke();
            return file.Length;
        });
    }
}
