using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Real sockets try to exhaust a server, while a normal client must be served.</summary>
public sealed class HostileClientTests : IDisposable
{
    private const int Mebibyte = 1024 * 1024;
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(3);

    // This also limits the greeting of the normal client, which a busy machine may delay.
    private static readonly TimeSpan _stall = TimeSpan.FromSeconds(3);

    private readonly SocketHost _host = new();
    private readonly SocketHost _client = new();
    private readonly FakeLogger _log = new();
    private readonly string _address = $"127.0.0.1:{LoopbackPorts.First(1)}";
    private readonly List<Stranger> _strangers = [];
    private RpcServer _server = null!;

    public void Dispose()
    {
        _strangers.ForEach(stranger => stranger.Dispose());
        _client.Dispose();
        _host.Dispose();
        _log.Dispose();
        Assert.Empty(_host.Failures);
        Assert.Empty(_client.Failures);
    }

    [Fact]
    public async Task Idle_connections_do_not_block_new_clients()
    {
        await ServeAsync(new RpcOptions { MaxConnections = 10, ConnectTimeout = _patience });
        // Silent clients, servers and connections: more of each than the limits allow.
        for (var i = 0; i < 100; i++)
        {
            await ConnectAsync();
            await ConnectAsync(node: 100 + i);
            await ConnectAsync(greets: false);
        }

        await IsServedAsync();
        var counts = await CountsAsync();
        Assert.InRange(counts.Clients, 1, 10);
        Assert.InRange(counts.Servers, 1, 64);
    }

    [Fact]
    public async Task A_half_sent_message_closes_its_connection()
    {
        await ServeAsync(new RpcOptions { ConnectTimeout = _patience, StallTimeout = _stall });
        var stranger = await ConnectAsync();
        stranger.Send(UnfinishedFrame(Mebibyte));
        await stranger.ReadToEndAsync();
        await LogsAsync($"a message stopped after {Frame.HeaderBytes + Mebibyte - 1} bytes");
        await IsServedAsync();
    }

    [Fact]
    public async Task Unfinished_messages_use_bounded_memory()
    {
        const int bound = 32 * Mebibyte;
        await ServeAsync(new RpcOptions
        {
            ConnectTimeout = _patience,
            MaxBodyBytes = 4 * Mebibyte,
            MaxBufferedBytes = bound,
        });
        for (var i = 0; i < 20; i++)
            (await ConnectAsync()).Send(UnfinishedFrame(4 * Mebibyte));
        await IsServedAsync();
        Assert.InRange((await CountsAsync()).BufferedBytes, 0, bound);
        await LogsAsync($"bytes of unfinished messages and unread replies, more than {bound * 3 / 4}");
    }

    [Fact]
    public async Task Clients_that_never_read_use_bounded_memory()
    {
        const int bound = 32 * Mebibyte;
        await ServeAsync(new RpcOptions
        {
            ConnectTimeout = _patience,
            MaxBodyBytes = 4 * Mebibyte,
            MaxBufferedBytes = bound,
        });
        for (var i = 0; i < 10; i++)
        {
            var stranger = await ConnectAsync();
            for (var request = 1; request <= 20; request++)
                stranger.Get(request);
        }

        await IsServedAsync();
        Assert.InRange((await CountsAsync()).BufferedBytes, 0, bound);
        await LogsAsync($"bytes of unfinished messages and unread replies, more than {bound * 3 / 4}");
    }

    [Fact]
    public async Task The_server_disconnects_a_client_that_never_reads()
    {
        await ServeAsync(new RpcOptions { ConnectTimeout = _patience, StallTimeout = _stall });
        var stranger = await ConnectAsync();
        for (var request = 1; request <= 20; request++)
            stranger.Get(request);
        await LogsAsync("the peer is not reading; ");
        await IsServedAsync();
    }

    private static void OnCommand(KvCommand command, RpcReply reply) =>
        reply.Send(new KvReply(new KvResult(KvStatus.Ok, new byte[command.Key == "key" ? Mebibyte : 1])));

    /// <summary>A frame without its last byte.</summary>
    private static byte[] UnfinishedFrame(int bodyBytes)
    {
        var frames = new FrameWriter(bodyBytes);
        frames.Begin(bodyBytes);
        return frames.Seal(FrameKind.Request, 1)[..^1].ToArray();
    }

    private Task ServeAsync(RpcOptions options) => _host.Loop.RunAsync(() => _server = TestService.On(
        new RpcServer(_host.Platform with { Logging = _log }, new("c", new(1)), _address, options), OnCommand));

    private async Task<Stranger> ConnectAsync(int node = 0, bool greets = true)
    {
        var stranger = await Stranger.ConnectAsync(_address, node: node, greets: greets);
        _strangers.Add(stranger);
        return stranger;
    }

    private Task LogsAsync(string text) => Eventually.HoldsAsync($"the server logs '{text}'", () => _host.Loop.RunAsync(
        () => Task.FromResult(_log.Lines.Exists(line => line.Contains(text, StringComparison.Ordinal)))));

    private Task<ServerConnections> CountsAsync() =>
        _host.Loop.RunAsync(() => Task.FromResult(_server.Accepted.Counts));

    private async Task IsServedAsync()
    {
        var result = await _client.Loop.RunAsync(async () =>
        {
            using var channel = new RpcChannel(
                _client.Platform, new("c", NodeId.None), _address, default, new() { ConnectTimeout = _patience });
            var get = new KvCommand(KvRequest.Get("mine"), default, new(1), new(1));
            return await channel.CallAsync(get, _patience, CancellationToken.None);
        });
        Assert.Null(result.Reason);
        Assert.Equal(1, result.Reply!.Value!.Value.Length);
    }
}
