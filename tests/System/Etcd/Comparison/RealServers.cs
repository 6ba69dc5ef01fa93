using Microsoft.Extensions.Logging;
using RaftKv.Etcd.Protocol;
using RaftKv.Node.Startup;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>An empty etcd and an empty RaftKv, each with one member, on loopback.</summary>
internal sealed class RealServers : IAsyncDisposable
{
    private const string Memory = "/dev/shm";

    private readonly CancellationTokenSource _stop = new();

    // Flushes would take most of the time.
    private readonly DirectoryInfo _directory = Directory.Exists(Memory)
        ? Directory.CreateDirectory(Path.Combine(Memory, $"raftkv-{Guid.NewGuid():N}"))
        : Directory.CreateTempSubdirectory("raftkv-");

    private readonly LoopbackMember _etcd;
    private readonly LoopbackMember _raftKv;
    private Task? _node;

    public RealServers()
    {
        _etcd = new("default", _directory.CreateSubdirectory("etcd").FullName);
        _raftKv = new("default", _directory.CreateSubdirectory("raftkv").FullName);
    }

    /// <summary>Why tests with etcd are skipped; <see langword="null"/> if it is installed.</summary>
    public static string? Missing { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(directory => File.Exists(Path.Combine(directory, "etcd")))
            ? null : "etcd is not installed. Debian and Ubuntu have it in the package etcd-server.";

    public async Task<string> StartEtcdAsync()
    {
        _etcd.Start([
            "etcd", .. _etcd.EtcdFlags([_etcd]), "--unsafe-no-fsync", "--bcrypt-cost", "4",
            "--auth-token-ttl", "100000", "--logger", "zap", "--log-level", "error"]);
        return await ReadyAsync(_etcd.ClientAddress, () => _etcd.Process.HasExited);
    }

    public async Task<string> StartRaftKvAsync()
    {
        var options = new NodeOptions
        {
            Id = 1,
            Members = new Dictionary<string, string> { ["1"] = _raftKv.PeerAddress },
            DataDirectory = _raftKv.DataDirectory,
            EtcdPort = _raftKv.ClientPort,
            LogLevel = LogLevel.Error,
        };
        await NodeHost.InitAsync(options);
        _node = NodeHost.RunAsync(options, joins: false, _stop.Token);
        return await ReadyAsync(_raftKv.ClientAddress, () => _node.IsCompleted);
    }

    /// <summary>Starts RaftKv as <c>raftkv etcd</c> does.</summary>
    public async Task<string> StartRaftKvWithFlagsAsync()
    {
        string[] flags = [.. _raftKv.EtcdFlags([_raftKv]), "--log-level", "error"];
        var settings = new EtcdSettings(EtcdArguments.Parse(flags, new Dictionary<string, string>()));
        _node = NodeHost.RunAsync(settings, _stop.Token);
        return await ReadyAsync(_raftKv.ClientAddress, () => _node.IsCompleted);
    }

    public async ValueTask DisposeAsync()
    {
        _etcd.Dispose();
        await _stop.CancelAsync();
        await (_node ?? Task.CompletedTask);
        _raftKv.Dispose();
        _stop.Dispose();
        _directory.Delete(recursive: true);
    }

    private static async Task<string> ReadyAsync(string endpoint, Func<bool> hasEnded)
    {
        using var connection = new Connection(endpoint);
        var read = new RangeRequest { Key = FieldValues.Bytes("ready") };
        await Eventually.HoldsAsync($"{endpoint} answers", async () =>
        {
            try
            {
                return (await connection.CallAsync(read, token: null)).Error is null;
            }
            catch (HttpRequestException) when (!hasEnded())
            {
                await Task.Delay(50);
                return false;
            }
        });
        return endpoint;
    }
}
