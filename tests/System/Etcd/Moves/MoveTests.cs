using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.SystemTests.Etcd.Comparison;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd.Moves;

/// <summary>Stores move between a real etcd and RaftKv, with the commands that an operator uses.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class MoveTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);
    private Func<Task>? _stop;
    private int _moves;

    private string Peer => $"127.0.0.1:{_port}";

    private string Endpoint => $"127.0.0.1:{_port + 1}";

    private string Data => _directory.File($"data{_moves}");

    private string[] EtcdFlags =>
    [
        "--name", "one", "--data-dir", Data, "--initial-advertise-peer-urls", $"http://{Peer}",
        "--initial-cluster", $"one=http://{Peer}",
    ];

    private string[] NodeFlags => ["--id", "1", "--member", $"1={Peer}", "--data-directory", Data];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _directory.Dispose();
    }

    [EtcdFact]
    public async Task A_store_of_etcd_moves_in_and_out_with_its_history_leases_and_users()
    {
        using var store = new GeneratedStore(seed: 1);
        await store.ConnectAsync(StartEtcd());
        await store.EnableAuthenticationAsync();
        await store.AddUserAsync("machine", hasPassword: false);
        await store.WriteAsync(300, compacts: true);

        await MoveAsync(store, ToRaftKvAsync, "--user", "root:root");
        Assert.NotNull(await store.LogInAsync("admin", "admin"));
        Assert.Null(await store.LogInAsync("admin", ""));
        Assert.Null(await store.LogInAsync("machine", ""));
        Assert.Contains(
            "permission denied", await EtcdctlAsync("snapshot", "save", Data + ".db", "--user", "admin:admin"));
        await store.WriteAsync(100, compacts: false);
        // Now the revision is ahead of the last key.
        await store.AddUserAsync("new");

        await MoveAsync(store, ToEtcdAsync, "--user", "root:root");
        Assert.NotNull(await store.LogInAsync("admin", "admin"));
        Assert.NotNull(await store.LogInAsync("new", "new"));
        Assert.Null(await store.LogInAsync("new", ""));
        Assert.Null(await store.LogInAsync("machine", "machine") ?? await store.LogInAsync("machine", ""));
        await store.WriteAsync(50, compacts: false);

        await MoveAsync(store, ToRaftKvAsync, "--user", "root:root");
        Assert.NotNull(await store.LogInAsync("new", "new"));
        Assert.Null(await store.LogInAsync("new", ""));
    }

    [EtcdFact]
    public async Task A_store_of_RaftKv_moves_out_and_in_and_etcd_can_change_it()
    {
        using var store = new GeneratedStore(seed: 2);
        await RaftKvAsync(ExitCode.Good, ["init", .. NodeFlags]);
        await store.ConnectAsync(StartRaftKv());
        await store.WriteAsync(300, compacts: true);
        await store.AddUserAsync("app");

        await MoveAsync(store, ToEtcdAsync);
        // The compaction deletes from every part of the tree that RaftKv has written.
        await store.WriteAsync(100, compacts: true);

        await MoveAsync(store, ToRaftKvAsync);
    }

    [EtcdFact]
    public async Task The_database_of_a_stopped_member_needs_a_flag_and_a_bump_moves_the_revision()
    {
        using var store = new GeneratedStore(seed: 3);
        await store.ConnectAsync(StartEtcd());
        await store.WriteAsync(40, compacts: true);
        var (before, database) = (await store.ListAsync(), Path.Combine(Data, "member", "snap", "db"));
        // A snapshot makes etcd commit its database, which it otherwise does a little later.
        await EtcdctlAsync("snapshot", "save", Data + ".db");
        await StopAsync();
        _moves++;

        string[] restore = ["snapshot", "restore", database];
        Assert.Contains("--skip-hash-check", await RaftKvAsync(ExitCode.Failed, [.. restore, .. NodeFlags]));
        Assert.Contains("one kind", await RaftKvAsync(ExitCode.Usage, [.. restore, "--name", "a", .. NodeFlags]));
        Assert.False(Directory.Exists(Data));
        await RaftKvAsync(ExitCode.Good, [.. restore, "--skip-hash-check", .. NodeFlags]);
        await store.ConnectAsync(StartRaftKv());
        Assert.Equal(before, await store.ListAsync());
        await StopAsync();
        _moves++;

        await RaftKvAsync(ExitCode.Good, [.. restore, "--skip-hash-check", "--bump-revision", "1000", .. NodeFlags]);
        await store.ConnectAsync(StartRaftKv());
        Assert.Contains("compacted", await EtcdctlAsync("get", "k", "--rev", "1000"));
        await EtcdctlAsync("snapshot", "save", Data + ".db");
        await StopAsync();
        var saved = Data + ".db";
        _moves++;
        await store.ConnectAsync(await ToEtcdAsync(saved));
        var revision = long.Parse(before[0].Split(' ')[1], CultureInfo.InvariantCulture);
        Assert.Contains($"\"revision\":{revision + 1000},", await EtcdctlAsync("get", "k", "-w", "json"));
    }

    [EtcdFact]
    public async Task Verify_tells_the_size_that_the_quota_will_count()
    {
        using var store = new GeneratedStore(seed: 4);
        await store.ConnectAsync(StartEtcd());
        await store.WriteAsync(100, compacts: true);
        var file = Data + ".db";
        await EtcdctlAsync("snapshot", "save", file);
        await StopAsync();
        _moves++;

        var told = await RaftKvAsync(ExitCode.Good, ["snapshot", "verify", file, "--json"]);

        await RaftKvAsync(ExitCode.Good, ["snapshot", "restore", file, .. EtcdFlags]);
        using var member = new ProgramProcess(
        [
            "etcd", .. EtcdFlags, $"--listen-peer-urls=http://{Peer}", $"--listen-client-urls=http://{Endpoint}",
            $"--advertise-client-urls=http://{Endpoint}",
        ]);
        await member.PrintsAsync("serves at");
        var status = JsonNode.Parse(await EtcdctlAsync("endpoint", "status", "-w", "json"))![0]!["Status"]!;
        Assert.Contains($"\"quotaBytes\":{status["dbSize"]},", told);
        Assert.Contains($"quota     more than {status["dbSize"]} bytes", told);
        Assert.Contains("memory    at least 300 MiB", told);
    }

    private static async Task<string> RaftKvAsync(int expected, string[] arguments)
    {
        var output = new StringWriter();
        var code = await NodeCommandLine.RunAsync(arguments, output, output);
        Assert.True(code == expected, $"exit code {code}: {output}");
        return output.ToString();
    }

    private Task<string> EtcdctlAsync(params string[] arguments) => Etcdctl.RunAsync(Endpoint, "", arguments);

    private async Task MoveAsync(GeneratedStore store, Func<string, Task<string>> restore, params string[] login)
    {
        var (before, file) = (await store.ListAsync(), Data + ".db");
        Assert.Contains("Snapshot saved", await EtcdctlAsync(["snapshot", "save", file, .. login]));
        Assert.Contains(
            $"\"revision\":{before[0].Split(' ')[1]},", await EtcdctlAsync("snapshot", "status", file, "-w", "json"));
        await StopAsync();
        _moves++;
        await store.ConnectAsync(await restore(file));
        Assert.Equal(before, await store.ListAsync());
    }

    private async Task<string> ToEtcdAsync(string file)
    {
        Assert.DoesNotContain("Error", await EtcdctlAsync(["snapshot", "restore", file, .. EtcdFlags]));
        return StartEtcd();
    }

    private async Task<string> ToRaftKvAsync(string file)
    {
        await RaftKvAsync(ExitCode.Good, ["snapshot", "restore", file, .. EtcdFlags]);
        return StartRaftKv();
    }

    private string StartEtcd()
    {
        var etcd = Process.Start("etcd", [
            .. EtcdFlags, "--unsafe-no-fsync", "--bcrypt-cost", "4", "--logger", "zap", "--log-outputs", Data + ".log",
            "--listen-client-urls", $"http://{Endpoint}", "--advertise-client-urls", $"http://{Endpoint}",
            "--listen-peer-urls", $"http://{Peer}"]);
        _stop = async () =>
        {
            etcd.Kill();
            await etcd.WaitForExitAsync();
            etcd.Dispose();
        };
        return Endpoint;
    }

    private string StartRaftKv()
    {
        var options = new NodeOptions
        {
            Id = 1,
            Members = { ["1"] = Peer },
            DataDirectory = Data,
            EtcdPort = _port + 1,
            LogLevel = LogLevel.Error,
        };
        var stop = new CancellationTokenSource();
        var running = NodeHost.RunAsync(options, joins: false, stop.Token);
        _stop = async () =>
        {
            await stop.CancelAsync();
            Assert.Null(await running);
            stop.Dispose();
        };
        return Endpoint;
    }

    private Task StopAsync() => Interlocked.Exchange(ref _stop, null)?.Invoke() ?? Task.CompletedTask;
}
