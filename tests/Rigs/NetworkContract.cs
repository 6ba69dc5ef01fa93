using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// The behaviour that users of <see cref="Platform.INetwork"/> can rely on. Both the simulated network and real sockets
/// must pass these tests. Otherwise results of the simulator would not hold for real nodes.
/// </summary>
public abstract class NetworkContract(TwoHosts hosts) : IDisposable
{
    private const int PieceBytes = 64 * 1024;

    public void Dispose()
    {
        hosts.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Bytes_arrive_in_order_and_once()
    {
        var (client, server) = await hosts.ConnectAsync();
        var sent = Pattern(1_000_000);
        await hosts.OnServerAsync(server.Start);
        await hosts.OnClientAsync(() =>
        {
            var rest = sent.AsSpan();
            for (var length = 1; !rest.IsEmpty; length = Math.Min(rest.Length, (length * 7 % 5000) + 1))
            {
                Assert.True(client.Connection.Send(rest[..length]));
                rest = rest[length..];
            }
        });
        await hosts.UntilAsync("all has arrived", () => server.ReceivedBytes >= sent.Length);
        Assert.Equal(sent, server.Received);
        await hosts.OnServerAsync(() => server.Connection.Send([1, 2, 3]));
        await hosts.UntilAsync("the answer has arrived", () => client.ReceivedBytes == 3);
    }

    [Fact]
    public async Task Bytes_sent_before_a_close_arrive_before_it()
    {
        var (client, server) = await hosts.ConnectAsync();
        await hosts.OnServerAsync(server.Start);
        await hosts.OnClientAsync(() =>
        {
            client.Connection.Send(Pattern(PieceBytes));
            client.Connection.Dispose();
            client.Connection.Dispose();
            Assert.False(client.Connection.Send([1]));
        });
        await hosts.UntilAsync("the server knows", () => server.Closings.Count > 0);
        Assert.Equal(Pattern(PieceBytes), server.Received);
        await hosts.SettleAsync();
        Assert.Single(server.Closings);
        Assert.Empty(client.Closings);
        await hosts.OnServerAsync(() => Assert.False(server.Connection.Send([1])));
    }

    [Fact]
    public async Task A_connection_to_a_closed_port_fails_with_a_reason()
    {
        var (connection, problem) = await hosts.DialAsync(hosts.Address);
        Assert.Null(connection);
        Assert.Contains("refused", problem, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public async Task Connecting_to_an_impossible_address_fails_without_an_exception(int names)
    {
        var (connection, problem) = await hosts.DialAsync($"{string.Concat(Enumerable.Repeat("no.", names))}invalid:1");
        Assert.Null(connection);
        Assert.NotEmpty(problem!);
    }

    [Fact]
    public async Task A_cancelled_connection_attempt_ends_at_once()
    {
        using var cancelled = new CancellationTokenSource();
        Platform.ConnectResult? result = null;
        var silent = hosts.SilentAddress();
        await hosts.OnClientAsync(async () => result = await hosts.Client.ConnectAsync(silent, cancelled.Token));
        Assert.Null(result);
        await hosts.OnClientAsync(cancelled.Cancel);
        await hosts.UntilAsync("the dial has ended", () => result is not null);
        Assert.Equal((null, "cancelled"), (result!.Value.Connection, result.Value.Problem));
        Assert.Equal("cancelled", (await hosts.DialAsync(hosts.Address, cancelled.Token)).Problem);
    }

    [Fact]
    public async Task A_peer_that_stops_reading_fills_the_buffer_but_loses_nothing()
    {
        var (client, server) = await hosts.ConnectAsync();
        var pieces = 0;
        await hosts.OnClientAsync(() =>
        {
            while (client.Connection.Send(Pattern(PieceBytes)))
                pieces++;
        });
        await hosts.SettleAsync();
        // The buffers of the operating system contain a part of it.
        await hosts.OnClientAsync(() =>
        {
            while (client.Connection.Send(Pattern(PieceBytes)))
                pieces++;
            Assert.InRange(client.Connection.UnsentBytes, 1, int.MaxValue);
        });
        await hosts.OnServerAsync(server.Start);
        await hosts.UntilAsync("all has arrived", () => server.ReceivedBytes >= pieces * (long)PieceBytes);
        Assert.All(server.Received.Chunk(PieceBytes), piece => Assert.True(Pattern(PieceBytes).SequenceEqual(piece)));
        await hosts.UntilAsync("the buffer is empty", () => client.Connection.UnsentBytes == 0);
        await hosts.OnClientAsync(() => Assert.True(client.Connection.Send([1])));
        Assert.Empty(client.Closings);
    }

    [Fact]
    public async Task An_empty_buffer_takes_a_message_of_any_length()
    {
        var (client, server) = await hosts.ConnectAsync();
        var message = Pattern(10 * 1024 * 1024);
        await hosts.OnClientAsync(() =>
        {
            Assert.True(client.Connection.Send(message));
            Assert.False(client.Connection.Send([1]));
        });
        await hosts.OnServerAsync(server.Start);
        await hosts.UntilAsync("all has arrived", () => server.ReceivedBytes == message.Length);
        Assert.Equal(message, server.Received);
    }

    [Fact]
    public async Task A_connection_can_be_disposed_in_every_callback()
    {
        var (client, server) = await hosts.ConnectAsync();
        client.OnReceived = client.Connection.Dispose;
        server.OnClosed = server.Connection.Dispose;
        await hosts.OnServerAsync(() =>
        {
            server.Start();
            server.Connection.Send(Pattern(10));
        });
        await hosts.UntilAsync("the server knows", () => server.Closings.Count > 0);
        await hosts.SettleAsync();
        Assert.Equal((1, 0), (server.Closings.Count, client.Closings.Count));
        Assert.Equal(10, client.ReceivedBytes);
    }

    [Fact]
    public async Task A_connection_can_be_disposed_when_it_is_accepted()
    {
        await hosts.OnServerAsync(() => hosts.Server.Listen(hosts.Address, connection => connection.Dispose()));
        var (connection, _) = await hosts.DialAsync(hosts.Address);
        var client = new Endpoint(connection!);
        await hosts.OnClientAsync(client.Start);
        await hosts.UntilAsync("the client knows", () => client.Closings.Count > 0);
        Assert.Equal(0, client.ReceivedBytes);
    }

    [Fact]
    public async Task A_peer_that_closes_without_reading_ends_the_connection()
    {
        var (client, server) = await hosts.ConnectAsync();
        await hosts.OnClientAsync(() => client.Connection.Send(Pattern(PieceBytes)));
        await hosts.SettleAsync();
        await hosts.OnServerAsync(server.Connection.Dispose);
        await hosts.UntilAsync("the client knows", () => client.Closings.Count > 0);
        Assert.Contains("reset", client.Closings.Single(), StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Stopping_a_listener_keeps_its_connections_open()
    {
        IDisposable? listener = null;
        Endpoint? server = null;
        await hosts.OnServerAsync(() => listener = hosts.Server.Listen(hosts.Address, connection =>
        {
            server = new Endpoint(connection);
            server.Start();
        }));
        var (connection, _) = await hosts.DialAsync(hosts.Address);
        await hosts.UntilAsync("the server has accepted", () => server is not null);
        await hosts.OnServerAsync(listener!.Dispose);
        await hosts.OnClientAsync(() => connection!.Send([1]));
        await hosts.UntilAsync("it has arrived", () => server!.ReceivedBytes == 1);
        Assert.Null((await hosts.DialAsync(hosts.Address)).Connection);
    }

    private static byte[] Pattern(int length)
    {
        var bytes = new byte[length];
        for (var i = 0; i < length; i++)
            bytes[i] = (byte)(i * 31 >> 3);
        return bytes;
    }

    /// <summary>Not every network can have a vanished peer, so each one that can declares this test.</summary>
    protected async Task HalfOpenConnectionEndsOnlyWhenItIsUsedAsync()
    {
        var client = await hosts.ConnectToVanishedAsync();
        await hosts.SettleAsync();
        Assert.Empty(client.Closings);
        await hosts.OnClientAsync(() => Assert.True(client.Connection.Send([1])));
        await hosts.UntilAsync("the client knows", () => client.Closings.Count > 0);
        await hosts.OnClientAsync(() => Assert.False(client.Connection.Send([1])));
    }
}
