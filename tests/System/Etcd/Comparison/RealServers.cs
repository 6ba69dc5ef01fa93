using System.Diagnostics;
using Microsoft.Extensions.Logging;
using RaftKv.Etcd.Protocol;
using RaftKv.Node.Startup;

namespace RaftKv.Scenarios.Etcd.Comparison;

/// <summary>An empty etcd and an empty RaftKv, each with one member, on loopback.</summary>
internal sealed class RealServers : IAsyncDisposable
{
    private const string Memory = "/dev/shm";

    private readonly int _port = LoopbackPorts.First(4);
    private readonly CancellationTokenSource _stop = new();

    // Flushes would take most of the time.
    private readonly DirectoryInfo _directory = Directory.Exists(Memory)
        ? Directory.CreateDirectory(Path.Combine(Memory, $"raftkv-{Guid.NewGuid():N}"))
        : Directory.CreateTempSubdirectory("raftkv-");

    private Process? _etcd;
    private Task? _node;

    /// <summary>Why tests with etcd are skipped; <see langword="null"/> if it is installed.</summary>
    public static string? Missing { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(directory => File.Exists(Path.Combine(directory, "etcd")))
            ? null : "etcd is not installed. Debian and Ubuntu have it in the package etcd-server.";

    public async Task<string> StartEtcdAsync()
    {
        var (clients, peers) = ($"http://127.0.0.1:{_port}", $"http://127.0.0.1:{_port + 1}");
        var log = Path.Combine(_directory.FullName, "etcd.log");
        _etcd = Process.Start("etcd", [
            "--data-dir", Path.Combine(_directory.FullName, "etcd"), "--unsafe-no-fsync", "--bcrypt-cost", "4",
            "--auth-token-ttl", "100000", "--logger", "zap", "--log-level", "error", "--log-outputs", log,
            "--listen-client-urls", clients, "--advertise-client-urls", clients, "--listen-peer-urls", peers,
            "--initial-advertise-peer-urls", peers, "--initial-cluster", $"default={peers}"]);
        return await ReadyAsync(_port, () => _etcd.HasExited);
    }

    public async Task<string> StartRaftKvAsync()
    {
        var options = new NodeOptions
        {
            Id = 1,
            Members = new Dictionary<string, string> { ["1"] = $"127.0.0.1:{_port + 2}" },
            DataDirectory = Path.Combine(_directory.FullName, "raftkv"),
            EtcdPort = _port + 3,
            LogLevel = LogLevel.Error,
        };
        await NodeHost.InitAsync(options);
        _node = NodeHost.RunAsync(options, joins: false, _stop.Token);
        return await ReadyAsync(_port + 3, () => _node.IsCompleted);
    }

    /// <summary>Starts RaftKv as <c>raftkv etcd</c> does.</summary>
    public async Task<string> StartRaftKvWithFlagsAsync()
    {
        var (clients, peers) = ($"http://127.0.0.1:{_port + 3}", $"http://127.0.0.1:{_port + 2}");
        string[] flags =
        [
            "--data-dir", Path.Combine(_directory.FullName, "raftkv"), "--log-level", "error",
            "--listen-client-urls", clients, "--advertise-client-urls", clients, "--listen-peer-urls", peers,
            "--initial-advertise-peer-urls", peers,
        ];
        var settings = new EtcdSettings(EtcdArguments.Parse(flags, new Dictionary<string, string>()));
        _node = NodeHost.RunAsync(settings, _stop.Token);
        return await ReadyAsync(_port + 3, () => _node.IsCompleted);
    }

    public async ValueTask DisposeAsync()
    {
        _etcd?.Kill();
        await _stop.CancelAsync();
        await Task.WhenAll(_node ?? Task.CompletedTask, _etcd?.WaitForExitAsync() ?? Task.CompletedTask);
        _etcd?.Dispose();
        _stop.Dispose();
        _directory.Delete(recursive: true);
    }

    private static async Task<string> ReadyAsync(int port, Func<bool> hasEnded)
    {
        var endpoint = $"127.0.0.1:{port}";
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
