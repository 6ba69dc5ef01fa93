using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The commands that make and replace a data directory, with a node in this process.</summary>
[Collection(nameof(RealProcesses))]
public sealed class DataDirectoryTests : IDisposable
{
    private const int Keys = 12;
    private const long RevisionBump = 1_000_000_000_000;

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);

    private string Address => $"127.0.0.1:{_port}";

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Inspect_refuses_a_folder_without_data() =>
        Assert.Contains("has no log and no snapshot", await RunAsync(ExitCode.Usage, ["inspect", _directory.Path]));

    [Fact]
    public async Task A_converted_store_has_its_long_values()
    {
        var (plain, sharded) = (_directory.File("plain.backup"), _directory.File("sharded.backup"));
        string[] values = [.. Enumerable.Range(0, Keys).Select(key => new string((char)('a' + key), 50_000))];
        await RunAsync(ExitCode.Good, ["init", .. Flags("old")]);
        await ServeAsync("old", async clerk =>
        {
            for (var key = 0; key < Keys; key++)
                await clerk.PutAsync($"key{key}", values[key]);
            await SaveAsync(plain);
        });

        var output = await RunAsync(ExitCode.Good, ["snapshot", "convert", plain, sharded, "--shards", "3"]);

        Assert.Contains("etcd's clients will not work", output);
        await RunAsync(ExitCode.Good, ["snapshot", "restore", sharded, .. Flags("new")]);
        await ServeAsync("new", async clerk =>
        {
            for (var key = 0; key < Keys; key++)
                Assert.Equal(values[key], await clerk.GetStringAsync($"key{key}"));
        });
    }

    [Fact]
    public async Task A_sharded_store_is_saved_restored_and_recovered_on_new_volumes()
    {
        var backups = Directory.CreateDirectory(_directory.File("backups")).FullName;
        Directory.CreateDirectory(_directory.File("old/lost+found"));
        Directory.CreateDirectory(_directory.File("new/lost+found"));
        await RunAsync(ExitCode.Good, ["init", "--shards", "3", .. Flags("old")]);
        await ServeAsync("old", async clerk =>
        {
            for (var key = 0; key < Keys; key++)
                await clerk.PutAsync($"key{key}", "saved");
            foreach (var group in (string[])["1", "2", "0"])
                await SaveAsync(backups, "--keep", "1", "--group", group);
        });
        Assert.Equal(3, Directory.GetFiles(backups).Length);
        var backup = Assert.Single(Directory.GetFiles(backups, "*Z.backup"));

        string[] restore = ["snapshot", "restore", backup, .. Flags("new")];
        Assert.Contains("has 3 shards", await RunAsync(ExitCode.Usage, [.. restore, "--shards", "2"]));
        string[] ofEtcd = ["snapshot", "restore", backup, "--data-dir", _directory.File("new")];
        Assert.Contains("`raftkv etcd` needs one group", await RunAsync(ExitCode.Usage, ofEtcd));
        await RunAsync(ExitCode.Usage, [.. ofEtcd, "--wal-dir", _directory.File("log")]);
        Assert.False(Directory.Exists(_directory.File("log")));
        Assert.Contains("--copies 2 needs", await RunAsync(ExitCode.Usage, [.. restore, "--copies", "2"]));
        Assert.Contains("one node can stop shards 1-3", await RunAsync(ExitCode.Good, restore));
        string[] toBackup = ["recover", "--to-backup", _directory.File("survived.backup"), .. Flags("old")];
        await RunAsync(ExitCode.Good, toBackup);
        Assert.Contains("exists already", await RunAsync(ExitCode.Usage, toBackup));
        await RunAsync(ExitCode.Good, ["snapshot", "restore", _directory.File("survived.backup"), .. Flags("third")]);
        Assert.Contains("shard 3 ", await RunAsync(ExitCode.Good, ["recover", .. Flags("old")]));
        Assert.Contains(
            "another cluster",
            await RunAsync(ExitCode.Failed, ["recover", "--from", _directory.File("new"), .. Flags("old")]));
        var survivor = Directory.CreateDirectory(_directory.File("survivor")).FullName;
        foreach (var file in Directory.GetFiles(_directory.File("old")))
            File.Copy(file, Path.Combine(survivor, Path.GetFileName(file)));
        await RunAsync(ExitCode.Good, ["recover", "--accept-data-loss", "--from", survivor, .. Flags("old")])
            .WaitAsync(TimeSpan.FromMinutes(2));
        foreach (var data in (string[])["old", "new", "third"])
        {
            await ServeAsync(data, async clerk =>
            {
                Assert.Equal(Keys, (await clerk.ScanAsync("key")).Items.Count);
                Assert.True(await clerk.PutAsync("key0", "") > RevisionBump);
            });
        }
    }

    [Fact]
    public async Task Clients_of_etcd_see_another_cluster_id_after_a_restore_and_a_recovery()
    {
        var backup = _directory.File("backup");
        await RunAsync(ExitCode.Good, ["init", .. Flags("old")]);
        var founded = await HeaderAsync("old", () => SaveAsync(backup));
        // The id of release 779ffae for this name.
        Assert.Equal(9909745244429938967UL, founded.ClusterId);

        await RunAsync(ExitCode.Good, ["snapshot", "restore", backup, "--bump-revision", "0", .. Flags("new")]);
        var restored = await HeaderAsync("new", () => Task.CompletedTask);
        await RunAsync(ExitCode.Good, ["recover", "--accept-data-loss", .. Flags("old")]);
        var recovered = await HeaderAsync("old", () => Task.CompletedTask);

        Assert.Distinct((ulong[])[founded.ClusterId, restored.ClusterId, recovered.ClusterId]);
        Assert.Equal(founded.Revision + 1, restored.Revision);
        Assert.True(recovered.Revision > founded.Revision + RevisionBump);
    }

    [Fact]
    public async Task A_recovery_that_cannot_know_the_members_refuses_and_advises_a_backup()
    {
        const int SectorBytes = 512;
        await RunAsync(ExitCode.Good, ["init", .. Flags("data")]);
        await ServeAsync("data", async clerk =>
        {
            for (var key = 0; key < 20; key++)
                await clerk.PutAsync($"key{key}", new string('v', 100));
        });
        var file = Directory.GetFiles(_directory.File("data"), "wal-*.log").Single();
        var damaged = await File.ReadAllBytesAsync(file);
        damaged.AsSpan(SectorBytes, SectorBytes).Clear();
        await File.WriteAllBytesAsync(file, damaged);

        var refusal = await RunAsync(ExitCode.Failed, ["recover", "--accept-data-loss", .. Flags("data")]);

        Assert.Contains("restore a backup", refusal, StringComparison.Ordinal);
        Assert.Equal(damaged, await File.ReadAllBytesAsync(file));
    }

    [Fact]
    public async Task A_command_that_fails_leaves_no_directory()
    {
        var path = _directory.File("data");
        await Assert.ThrowsAsync<IOException>(
            () => DataDirectory.CreateAsync(path, "", (_, _) => throw new IOException("No space left on device")));
        Assert.False(Directory.Exists(path));
    }

    [Fact]
    public async Task The_remains_of_an_interrupted_command_do_not_start_and_are_replaced()
    {
        await RunAsync(ExitCode.Good, ["init", .. Flags("data")]);
        await File.WriteAllTextAsync(_directory.File($"data/{RaftKv.Storage.NewStorage.Marker}"), "");
        await RunAsync(ExitCode.Usage, ["serve", .. Flags("data")]);
        await RunAsync(ExitCode.Good, ["init", .. Flags("data")]);
        await ServeAsync("data", async clerk => Assert.Equal(2, await clerk.PutAsync("key", "")));
    }

    private static async Task<string> RunAsync(int expected, string[] arguments)
    {
        var output = new StringWriter();
        var code = await NodeCommandLine.RunAsync(arguments, output, output);
        Assert.True(code == expected, $"exit code {code}: {output}");
        return output.ToString();
    }

    private string[] Flags(string data) =>
        ["--id", "1", "--member", $"1={Address}", "--data-directory", _directory.File(data)];

    private Task<string> SaveAsync(params string[] arguments) =>
        RunAsync(ExitCode.Good, ["snapshot", "save", .. arguments, "--endpoints", Address, "--timeout", "120"]);

    /// <summary>Starts a node, writes once through the etcd API, and runs an action.</summary>
    private async Task<ResponseHeader> HeaderAsync(string data, Func<Task> then)
    {
        PutResponse? response = null;
        await ServeAsync(data, etcdPort: _port + 1, work: async clerk =>
        {
            await clerk.GetAsync("key");
            using var etcd = new GrpcClient($"127.0.0.1:{_port + 1}");
            await Eventually.HoldsAsync("the node serves the etcd API", async () => await Record.ExceptionAsync(
                () => etcd.CallAsync(
                    "/etcdserverpb.KV/Range", new RangeRequest { Key = EtcdNode.Bytes("key") }, RangeResponse.Parser))
                is null);
            response = await etcd.CallAsync(
                "/etcdserverpb.KV/Put", new PutRequest { Key = EtcdNode.Bytes("key") }, PutResponse.Parser);
            await then();
        });
        return response!.Header;
    }

    private async Task ServeAsync(string data, Func<Clerk, Task> work, int etcdPort = 0)
    {
        var options = new NodeOptions
        {
            Id = 1,
            Members = { ["1"] = Address },
            DataDirectory = _directory.File(data),
            EtcdPort = etcdPort,
        };
        using var stop = new CancellationTokenSource();
        var running = NodeHost.RunAsync(options, joins: false, stop.Token);
        try
        {
            await using var clerk = RaftKvClient.Connect(
                RaftKvClient.Options(Address) with { OperationTimeout = TimeSpan.FromMinutes(2) });
            await work(clerk);
        }
        finally
        {
            await stop.CancelAsync();
            Assert.Null(await running);
        }
    }
}
