using System.Net;
using System.Net.Sockets;
using RaftKv.Hosting.Sockets;
using RaftKv.Hosting.Threading;
using RaftKv.Platform;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

public sealed class SocketNetworkTests : IDisposable
{
    private readonly SocketHost _server = new(maxUnsentBytes: 1 << 20);
    private readonly SocketHost _client = new();

    public void Dispose()
    {
        _client.Dispose();
        _server.Dispose();
        Assert.Empty(_server.Failures);
        Assert.Empty(_client.Failures);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("[::1]")]
    [InlineData("localhost")]
    public async Task An_echo_server_returns_the_bytes_in_order(string host)
    {
        var address = await _server.ListenAsync(Echo, host);
        var sent = Enumerable.Range(0, 300_000).Select(i => (byte)(i * 31 >> 3)).ToArray();
        var collector = new Collector(sent.Length);
        var connection = (await _client.ConnectAsync(host == "localhost" ? $"localhost:{PortOf(address)}" : address))!;
        await _client.Loop.RunAsync(() =>
        {
            connection.Start(collector);
            foreach (var piece in sent.Chunk(999))
                Assert.True(connection.Send(piece));
        });
        Assert.Equal(sent, await collector.BytesAsync());
    }

    [Fact]
    public async Task A_listener_accepts_connections_that_are_already_waiting()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)socket.LocalEndPoint!);
        var accepted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var listener = new SocketListener(_server.Network, socket, _ => accepted.SetResult());
        await _server.Loop.RunAsync(() =>
        {
            listener.Start(_server.Loop.Timers);
            Assert.False(accepted.Task.IsCompleted);
        });
        await accepted.Task.WaitAsync(TimeSpan.FromMinutes(3));
        await _server.Loop.RunAsync(listener.Dispose);
    }

    [LinuxFact]
    public async Task A_node_closes_incoming_connections_when_file_handles_run_out()
    {
        using var server = new SocketHost(highestHandle: 1);
        var address = await server.ListenAsync(_ => Assert.Fail("It was accepted."));
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(address));
        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1]));
        Assert.Empty(server.Failures);
        Assert.InRange(FileHandles.HighestForConnections, 100, int.MaxValue);
    }

    [LinuxFact]
    public async Task A_node_opens_no_connections_when_file_handles_run_out()
    {
        using var client = new SocketHost(highestHandle: 1);
        var address = await _server.ListenAsync(_ => Assert.Fail("It was dialled."));
        Assert.Equal(FileHandles.NearlyAllInUse, (await client.DialAsync(address)).Problem);
    }

    [Fact]
    public void Repeated_failures_to_accept_connections_are_logged_once()
    {
        using var log = new FakeLogger();
        using var loop = new LoopThread("accept", fault => Assert.Fail(fault.Message));
        using var network = new SocketNetwork(loop, log);
        for (var i = 0; i < 50; i++)
            network.AcceptFailed("here", "Too many open files");
        Assert.StartsWith(
            "Cannot accept a connection at here: Too many open files", Assert.Single(log.Lines));
    }

    [Fact]
    public async Task Messages_are_sent_at_the_end_of_the_turn()
    {
        var received = new Collector(2);
        var address = await _server.ListenAsync(connection => connection.Start(received));
        var connection = (await _client.ConnectAsync(address))!;
        await _client.Loop.RunAsync(() =>
        {
            connection.Send([1]);
            connection.Send([2]);
        });
        Assert.Equal([1, 2], await received.BytesAsync());
    }

    [Fact]
    public async Task A_peer_that_dies_closes_the_connection_with_a_reason()
    {
        using var peer = new TcpListener(IPAddress.Loopback, 0);
        peer.Start();
        var connection = (await _client.ConnectAsync(peer.LocalEndpoint.ToString()!))!;
        var collector = new Collector();
        await _client.Loop.RunAsync(() => connection.Start(collector));
        (await peer.AcceptSocketAsync()).Dispose();
        Assert.NotEmpty(await collector.ClosedAsync());
        Assert.False(await _client.Loop.RunAsync(() => Task.FromResult(connection.Send([1]))));
    }

    [Fact]
    public async Task The_send_buffer_of_a_peer_that_does_not_read_is_bounded()
    {
        var accepted = new TaskCompletionSource<IConnection>(TaskCreationOptions.RunContinuationsAsynchronously);
        var address = await _server.ListenAsync(accepted.SetResult);
        _ = await _client.ConnectAsync(address);
        var connection = await accepted.Task;
        var piece = new byte[64 * 1024];
        var pieces = 0;
        while (await _server.Loop.RunAsync(() => Task.FromResult(connection.Send(piece))))
            pieces++;
        Assert.InRange(pieces, (1 << 20) / piece.Length, 1000);
    }

    [Fact]
    public async Task Bytes_queued_before_dispose_still_go_out()
    {
        var address = await _server.ListenAsync(connection =>
        {
            connection.Send([1, 2, 3]);
            connection.Dispose();
        });
        var collector = new Collector(3);
        var connection = (await _client.ConnectAsync(address))!;
        await _client.Loop.RunAsync(() => connection.Start(collector));
        Assert.Equal([1, 2, 3], await collector.BytesAsync());
        Assert.Equal("the peer closed the connection", await collector.ClosedAsync());
    }

    [Fact]
    public async Task A_disposed_connection_delivers_no_more_bytes()
    {
        var address = await _server.ListenAsync(Echo);
        var connection = (await _client.ConnectAsync(address))!;
        var seen = 0;
        var collector = new Collector(received: _ =>
        {
            seen++;
            connection.Dispose();
        });
        await _client.Loop.RunAsync(() =>
        {
            connection.Start(collector);
            connection.Send([1]);
        });
        var second = (await _client.ConnectAsync(address))!;
        var last = new Collector(1);
        await _client.Loop.RunAsync(() =>
        {
            second.Start(last);
            second.Send([2]);
        });
        await last.BytesAsync();
        Assert.InRange(seen, 0, 1);
    }

    [Theory]
    [InlineData("127.0.0.1:1", "refused")]
    [InlineData("no port", "host:port")]
    [InlineData("name.invalid:7001", "name")]
    [InlineData("0.0.0.0:0", "refused")]
    [InlineData("[fe80::1]:1", "")]
    public async Task A_failed_connection_has_a_reason(string address, string why)
    {
        var (connection, problem) = await _client.DialAsync(address);
        Assert.Null(connection);
        Assert.Contains(why, problem, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>The resolver throws another exception for names of more than 255 characters.</summary>
    [Theory]
    [InlineData(253)]
    [InlineData(255)]
    [InlineData(300)]
    [InlineData(70_000)]
    public async Task An_invalid_host_name_of_any_length_fails_without_an_exception(int length)
    {
        var host = string.Concat(Enumerable.Repeat("name.", (length / 5) + 1))[..(length - 1)] + "x";
        var (connection, problem) = await _client.DialAsync($"{host}:7001");
        Assert.Null(connection);
        Assert.NotEmpty(problem!);
    }

    [Fact]
    public async Task A_cancelled_connection_attempt_returns_null()
    {
        using var cancelled = new CancellationTokenSource();
        cancelled.Cancel();
        Assert.Null((await _client.DialAsync("127.0.0.1:1", cancelled.Token)).Connection);
    }

    [Fact]
    public async Task An_address_in_use_and_an_invalid_address_have_clear_errors()
    {
        var address = await _server.ListenAsync(Echo);
        foreach (var wrong in (string[])[address, "nonsense"])
        {
            var exception = await Assert.ThrowsAsync<IOException>(
                () => _client.Loop.RunAsync(() => _client.Network.Listen(wrong, Echo)));
            Assert.Contains($"Cannot listen at {wrong}", exception.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_disposed_network_closes_all_its_sockets()
    {
        using var shortLived = new SocketHost();
        var address = await shortLived.ListenAsync(Echo);
        var connection = (await _client.ConnectAsync(address))!;
        var collector = new Collector(1);
        await _client.Loop.RunAsync(() =>
        {
            connection.Start(collector);
            connection.Send([1]);
        });
        await collector.BytesAsync();
        await shortLived.Loop.RunAsync(shortLived.Network.Dispose);
        Assert.NotEmpty(await collector.ClosedAsync());
        Assert.Null(await shortLived.ConnectAsync(address));
        Assert.Null(await _client.ConnectAsync(address));
    }

    private static void Echo(IConnection connection) =>
        connection.Start(new Collector(received: bytes => connection.Send(bytes)));

    private static string PortOf(string address) => address[(address.LastIndexOf(':') + 1)..];
}
