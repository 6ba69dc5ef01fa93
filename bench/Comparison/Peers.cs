using System.Globalization;
using System.Net.Sockets;
using System.Text;
using RaftKv.Client;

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
/// <param name="Connect">Connects so many callers to the servers at these ports.</param>
internal sealed record Peer(string Name, Action<ServerGroup, int[]> Start, Func<int[], int, IPeerClient> Connect)
{
    private const int Heartbeat = 60;
    private const int Election = 300;

    /// <summary>Makes the servers' empty data directories, if they need that.</summary>
    public Func<ServerGroup, int[], Task> PrepareAsync { get; init; } = (_, _) => Task.CompletedTask;

    /// <summary>Whether another server takes over when one fails.</summary>
    public bool Replicates { get; init; } = true;

    /// <summary>Three nodes of RaftKv, with its own protocol.</summary>
    /// <param name="program">The program of a node.</param>
    public static Peer RaftKv(string program) => new(
        "RaftKv",
        (servers, ports) =>
        {
            for (var id = 1; id <= 3; id++)
                servers.Start(program, ["serve", .. NodeOptions(servers, ports, id)]);
        },
        (ports, _) => new RaftKvCallers(new ClerkOptions
        {
            Endpoints = [.. ports[..3].Select(At)],
            ClusterId = RaftKvClient.DefaultClusterId,
        }))
    {
        PrepareAsync = async (servers, ports) =>
        {
            for (var id = 1; id <= 3; id++)
                await servers.FinishAsync(program, ["init", .. NodeOptions(servers, ports, id)]);
        },
    };

    /// <summary>Three nodes of RaftKv, with etcd's protocol.</summary>
    /// <param name="program">The program of a node.</param>
    public static Peer RaftKvAsEtcd(string program) => RaftKv(program) with
    {
        Name = "RaftKv, etcd API",
        Start = (servers, ports) =>
        {
            for (var id = 1; id <= 3; id++)
                servers.Start(
                    program, ["serve", "--etcd-port", $"{ports[id + 5]}", .. NodeOptions(servers, ports, id)]);
        },
        Connect = (ports, _) => new EtcdCallers([.. ports[6..].Select(port => new Uri($"http://{At(port)}"))]),
    };

    /// <summary>Three members of etcd.</summary>
    public static Peer Etcd() => new(
        "etcd",
        (servers, ports) =>
        {
            // Clients use the second three ports, and find the metrics there, too.
            var members = string.Join(',', Enumerable.Range(0, 3).Select(id => $"n{id}=http://{At(ports[id])}"));
            for (var id = 0; id < 3; id++)
            {
                var (peers, clients) = ($"http://{At(ports[id])}", $"http://{At(ports[id + 3])}");
                servers.Start(
                    "etcd", "--name", $"n{id}", "--data-dir", Path.Combine(servers.Directory, $"{id}"),
                    "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
                    "--listen-client-urls", clients, "--advertise-client-urls", clients,
                    "--initial-cluster", members,
                    "--heartbeat-interval", $"{Heartbeat}", "--election-timeout", $"{Election}");
            }
        },
        (ports, _) => new EtcdCallers([.. ports[3..6].Select(port => new Uri($"http://{At(port)}"))]));

    /// <summary>One Redis that flushes each write. It does not replicate.</summary>
    public static Peer Redis() => new(
        "Redis",
        (servers, ports) => servers.Start(
            "redis-server", "--port", $"{ports[0]}", "--bind", "127.0.0.1", "--dir", servers.Directory,
            "--appendonly", "yes", "--appendfsync", "always", "--save", ""),
        (ports, callers) => new RedisCallers(ports[0], callers))
    {
        Replicates = false,
    };

    private static string[] NodeOptions(ServerGroup servers, int[] ports, int id) =>
    [
        "--id", $"{id}", "--data-directory", Path.Combine(servers.Directory, $"{id}"),
        .. Enumerable.Range(1, 3).SelectMany(member => new[] { "--member", $"{member}={At(ports[member - 1])}" }),
        "--http-port", $"{ports[id + 2]}", "--heartbeat-interval-ms", $"{Heartbeat}",
        "--election-timeout-ms", $"{Election}",
    ];

    private static string At(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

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
