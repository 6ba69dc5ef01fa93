using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Hosting.Sockets;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The etcd port with many clients, with too many, and with silent ones.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class ConnectionTests : IDisposable
{
    private const string Watch = """{"create_request":{"key":"aw=="}}""";

    private readonly List<Socket> _sockets = [];
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(3));

    public void Dispose()
    {
        _sockets.ForEach(socket => socket.Dispose());
        _timeout.Dispose();
    }

    [Fact]
    public Task Thousands_of_watchers_are_served_while_the_health_check_answers() => RunAsync(0, async node =>
    {
        // Both ends of each connection are in this process.
        var count = Math.Min(5_000, Math.Min(FileHandles.ForClients / 3, EtcdOptions.ConnectionsInMemory / 2));
        for (var i = 0; i < count; i++)
            await WatchAsync(node);

        await Eventually.EqualsAsync(HttpStatusCode.OK, () => HealthAsync(node));
        await node.PutAsync("k", "v");
        foreach (var socket in _sockets)
            await ReadUntilAsync(socket, "events");
    });

    [Fact]
    public Task A_full_port_serves_administrators_and_tells_clients_why_it_refuses_them() => RunAsync(2, async node =>
    {
        // The node's own client has the other place.
        var watcher = await WatchAsync(node);
        for (var silent = 0; silent < 100; silent++)
            await ConnectAsync(node);
        using var late = new GrpcClient(node.Endpoint);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, await HealthAsync(node));
        var status = await late.CallAsync(
            "/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser);
        Assert.NotEqual(0UL, status.Leader);
        var refusal = await Assert.ThrowsAsync<GrpcFailure>(() => PutAsync(late));
        Assert.Matches("^14 .* all 2 are in use", refusal.Message);
        await node.PutAsync("k", "v");
        await ReadUntilAsync(watcher, "events");
    });

    [Fact]
    public Task A_spare_connection_gets_a_place_that_becomes_free() => RunAsync(2, async node =>
    {
        var watcher = await WatchAsync(node);
        using var late = new GrpcClient(node.Endpoint);
        await late.CallAsync("/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser);
        watcher.Dispose();
        await Eventually.HoldsAsync("the place is free", async () =>
            (await node.Clerk.GetStatusAsync(node.Address)).Faults.Count == 0);

        await PutAsync(late);

        Assert.Contains("all 2 are in use", Assert.Single((await node.Clerk.GetStatusAsync(node.Address)).Faults));
    });

    [LinuxFact]
    public Task Every_port_probes_its_silent_clients() => RunAsync(0, async node =>
    {
        foreach (var address in (string[])[node.Address, node.Endpoint, $"127.0.0.1:{node.HttpPort}"])
        {
            var server = IPEndPoint.Parse(address);
            using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await client.ConnectAsync(server);
            var ends = $"0100007F:{server.Port:X4} 0100007F:{((IPEndPoint)client.LocalEndPoint!).Port:X4}";
            await Eventually.HoldsAsync($"{address} has a keep-alive timer", async () =>
            {
                var rows = await File.ReadAllLinesAsync("/proc/net/tcp");
                var row = rows.FirstOrDefault(each => each.Contains(ends, StringComparison.Ordinal));
                var timer = row?.Split(' ', StringSplitOptions.RemoveEmptyEntries)[5];
                return timer?.StartsWith("02:", StringComparison.Ordinal) == true;
            });
        }
    });

    private static async Task RunAsync(int maxConnections, Func<EtcdNode, Task> test)
    {
        var node = new EtcdNode
        {
            HttpPort = LoopbackPorts.First(1),
            Configure = options => options.EtcdMaxConnections = maxConnections,
        };
        await node.InitializeAsync();
        try
        {
            await test(node);
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    private static Task<PutResponse> PutAsync(GrpcClient client) =>
        client.CallAsync("/etcdserverpb.KV/Put", new PutRequest { Key = EtcdNode.Bytes("late") }, PutResponse.Parser);

    private static async Task<HttpStatusCode> HealthAsync(EtcdNode node)
    {
        using var http = new HttpClient();
        using var answer = await http.GetAsync(new Uri($"http://{node.Endpoint}/health"));
        return answer.StatusCode;
    }

    private async Task<Socket> ConnectAsync(EtcdNode node)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(socket);
        await socket.ConnectAsync(IPEndPoint.Parse(node.Endpoint), _timeout.Token);
        return socket;
    }

    private async Task<Socket> WatchAsync(EtcdNode node)
    {
        var socket = await ConnectAsync(node);
        var request = $"POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {Watch.Length}\r\n\r\n{Watch}";
        await socket.SendAsync(Encoding.ASCII.GetBytes(request), _timeout.Token);
        await ReadUntilAsync(socket, "created");
        return socket;
    }

    private async Task ReadUntilAsync(Socket socket, string word)
    {
        var buffer = new byte[1024];
        var text = "";
        while (!text.Contains(word, StringComparison.Ordinal))
        {
            var count = await socket.ReceiveAsync(buffer, _timeout.Token);
            Assert.True(count > 0, $"The connection closed after: {text}");
            text += Encoding.ASCII.GetString(buffer, 0, count);
        }
    }
}
