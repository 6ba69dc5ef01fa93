using System.Globalization;
using System.Net.Sockets;
using System.Text;
using RaftKv.Client;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>A client of one system. Callers use it at the same time.</summary>
internal interface IPeerClient : IAsyncDisposable
{
    Task PutAsync(int caller, byte[] value);

    Task GetAsync(int caller);
}

/// <summary>A system to measure: three servers, or one if it does not replicate.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Start">Starts the servers.</param>
/// <param name="Connect">Connects so many callers to the servers.</param>
internal sealed record Peer(
    string Name, Action<LoopbackCluster> Start, Func<LoopbackMember[], int, IPeerClient> Connect)
{
    private const int Heartbeat = 60;
    private const int Election = 300;

    private static readonly string[] _timeouts =
        ["--heartbeat-interval-ms", $"{Heartbeat}", "--election-timeout-ms", $"{Election}"];

    /// <summary>Makes the servers' empty data directories, if they need that.</summary>
    public Func<LoopbackCluster, Task> PrepareAsync { get; init; } = _ => Task.CompletedTask;

    /// <summary>Whether another server takes over when one fails.</summary>
    public bool Replicates { get; init; } = true;

    /// <summary>Whether the clients call the etcd API.</summary>
    public bool HasEtcdApi => EtcdCommand is not null;

    /// <summary>The command that takes etcd's flags; <see langword="null"/> without the etcd API.</summary>
    public string[]? EtcdCommand { get; init; }

    /// <summary>Three nodes of RaftKv, with its own protocol.</summary>
    /// <param name="program">The program of a node.</param>
    public static Peer RaftKv(string program) => new(
        "RaftKv",
        servers => servers.Serve(program, hasEtcdApi: false, _timeouts),
        (members, _) => new RaftKvCallers(new ClerkOptions
        {
            Endpoints = [.. members.Select(member => member.PeerAddress)],
            ClusterId = RaftKvClient.DefaultClusterId,
        }))
    {
        PrepareAsync = servers => servers.InitAsync(program),
    };

    /// <summary>Three nodes of RaftKv, with etcd's protocol.</summary>
    /// <param name="program">The program of a node.</param>
    public static Peer RaftKvAsEtcd(string program) => RaftKv(program) with
    {
        Name = "RaftKv, etcd API",
        Start = servers => servers.Serve(program, hasEtcdApi: true, _timeouts),
        Connect = (members, _) => ConnectToEtcdApi(members),
        EtcdCommand = [program, "etcd"],
    };

    /// <summary>Three members of etcd.</summary>
    public static Peer Etcd() => new(
        "etcd",
        servers => servers.StartEtcd("--heartbeat-interval", $"{Heartbeat}", "--election-timeout", $"{Election}"),
        (members, _) => ConnectToEtcdApi(members))
    {
        EtcdCommand = ["etcd"],
    };

    /// <summary>One Redis that flushes each write. It does not replicate.</summary>
    public static Peer Redis() => new(
        "Redis",
        servers => servers.Members[0].Start([
            "redis-server", "--port", $"{servers.Members[0].ClientPort}", "--bind", "127.0.0.1",
            "--dir", servers.Directory, "--appendonly", "yes", "--appendfsync", "always", "--save", ""]),
        (members, callers) => new RedisCallers(members[0].ClientPort, callers))
    {
        Replicates = false,
    };

    private static EtcdCallers ConnectToEtcdApi(LoopbackMember[] members) =>
        new([.. members.Select(member => new Uri($"http://{member.ClientAddress}"))]);

    private sealed class RaftKvCallers(ClerkOptions options) : IPeerClient
    {
        private readonly Clerk _clerk = RaftKvClient.Connect(options);

        public async Task PutAsync(int caller, byte[] value) => await _clerk.PutAsync($"key{caller}", value);

        public async Task GetAsync(int caller) => await _clerk.GetAsync($"key{caller}");

        public ValueTask DisposeAsync() => _clerk.DisposeAsync();
    }

    private sealed class RedisCallers(int port, int callers) : IPeerClient
    {
        private readonly NetworkStream[] _connections =
        [
            .. Enumerable.Range(0, callers).Select(
                _ => new TcpClient("127.0.0.1", port) { NoDelay = true }.GetStream()),
        ];

        public Task PutAsync(int caller, byte[] value)
        {
            var beginning = $"*3\r\n$3\r\nSET\r\n{Key(caller)}${value.Length}\r\n";
            return CallAsync(caller, [.. Encoding.ASCII.GetBytes(beginning), .. value, .. "\r\n"u8]);
        }

        public Task GetAsync(int caller) => CallAsync(
            caller, Encoding.ASCII.GetBytes($"*2\r\n$3\r\nGET\r\n{Key(caller)}"));

        public ValueTask DisposeAsync()
        {
            Array.ForEach(_connections, connection => connection.Dispose());
            return ValueTask.CompletedTask;
        }

        private static string Key(int caller) =>
            string.Create(CultureInfo.InvariantCulture, $"${3 + $"{caller}".Length}\r\nkey{caller}\r\n");

        /// <summary>Sends a request. The answer is a line; after a $, it has the length of the value.</summary>
        private async Task CallAsync(int caller, byte[] request)
        {
            var connection = _connections[caller];
            await connection.WriteAsync(request);
            var (answer, read, expected) = (new byte[4096], 0, -1);
            while (read != expected)
            {
                var more = await connection.ReadAsync(answer.AsMemory(read));
                if (more == 0 || answer[0] == (byte)'-')
                    throw new IOException($"Redis refuses: {Encoding.ASCII.GetString(answer, 0, read + more)}");
                read += more;
                if (expected < 0 && answer.AsSpan(0, read).IndexOf("\r\n"u8) is >= 0 and var end)
                    expected = end + 2 + (answer[0] == (byte)'$' && answer[1] != (byte)'-'
                        ? int.Parse(answer.AsSpan(1, end - 1), CultureInfo.InvariantCulture) + 2 : 0);
            }
        }
    }
}
