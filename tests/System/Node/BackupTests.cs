using RaftKv.Client;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The steps of docs/operate/backups.md: back up a running cluster, and found a new one from it.</summary>
[Collection(nameof(RealProcesses))]
public sealed class BackupTests : IDisposable
{
    private const int Keys = 50;

    private readonly NodeProcesses _nodes = new(electionTimeoutMs: 1000);
    private readonly TemporaryDirectory _directory = new();

    public void Dispose()
    {
        _nodes.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_backup_of_a_running_cluster_founds_a_new_one()
    {
        _nodes.StartAll();
        await using var clerk = _nodes.Connect();
        for (var key = 0; key < Keys; key++)
            await clerk.PutAsync($"key{key}", $"{key}");
        var backups = Directory.CreateDirectory(_directory.File("backups")).FullName;
        // Another cluster's backups must stay.
        var foreign = Path.Combine(backups, "raftkv-two-20200101T000000Z.backup");
        await File.WriteAllTextAsync(foreign, "");
        var old = Path.Combine(backups, "raftkv-20200101T000000Z.backup");
        await SucceedAsync("snapshot", "save", old, "--endpoints", _nodes.Endpoints, "--timeout", "180");
        await SucceedAsync(
            "snapshot", "save", backups, "--keep", "1", "--endpoints", _nodes.Endpoints, "--timeout", "180");
        var backup = Assert.Single(Directory.GetFiles(backups), file => file != foreign);
        await clerk.PutAsync("key0", "after the backup");
        Assert.Contains($"{Keys} keys at revision ", await SucceedAsync("snapshot", "verify", backup));

        // The old cluster still runs, and both have the same name.
        var port = LoopbackPorts.First(3);
        var members = NodeProcesses.Ids.ToDictionary(id => $"{id}", id => $"127.0.0.1:{port + id - 1}");
        var restored = new List<NodeProcess>();
        try
        {
            foreach (var id in NodeProcesses.Ids)
            {
                var config = _directory.File($"new{id}.json");
                await File.WriteAllTextAsync(config, NodeOptionsLoader.ToJson(new NodeOptions
                {
                    Id = id,
                    Members = members,
                    DataDirectory = _directory.File($"new{id}"),
                    ElectionTimeoutMs = 1000,
                }));
                await SucceedAsync("snapshot", "restore", backup, "--config", config);
                var (code, output) = await RunAsync("snapshot", "restore", backup, "--config", config);
                Assert.Equal(ExitCode.Usage, code);
                Assert.Contains("is not empty", output, StringComparison.Ordinal);
                restored.Add(NodeProcess.Start(config, _ => { }));
            }

            await using var survivors = RaftKvClient.Connect(
                RaftKvClient.Options(string.Join(',', members.Values)) with
                {
                    OperationTimeout = TimeSpan.FromMinutes(3),
                });
            for (var key = 0; key < Keys; key++)
                Assert.Equal($"{key}", await survivors.GetStringAsync($"key{key}"));
            await survivors.PutAsync("key1", "in the new cluster");
            Assert.Equal("1", await clerk.GetStringAsync("key1"));
            Assert.Equal("after the backup", await clerk.GetStringAsync("key0"));
        }
        finally
        {
            restored.ForEach(node => node.Dispose());
        }
    }

    private static async Task<string> SucceedAsync(params string[] arguments)
    {
        var (code, output) = await RunAsync(arguments);
        Assert.True(code == ExitCode.Good, output);
        return output;
    }

    private static async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        var output = new StringWriter();
        return (await NodeCommandLine.RunAsync(arguments, output, output), output.ToString());
    }
}
