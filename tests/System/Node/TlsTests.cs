using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>A node that uses TLS talks to some peers and refuses others, on real sockets.</summary>
public sealed class TlsTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(3);
    private static readonly RpcOptions _options = new() { ConnectTimeout = _patience };

    private readonly string _address = $"127.0.0.1:{LoopbackPorts.First(1)}";
    private readonly TestCertificates _certificates = new();
    private readonly List<SocketHost> _hosts = [];

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        _certificates.Dispose();
        Assert.All(_hosts, host => Assert.Empty(host.Failures));
    }

    [Fact]
    public async Task A_client_and_a_peer_with_certificates_are_served()
    {
        var vote = new Message(new(2), new(1), new(7), 1, new RequestVote(new(3), new(4)));
        var arrived = new TaskCompletionSource<Message>(TaskCreationOptions.RunContinuationsAsynchronously);
        await ServeAsync(arrived.SetResult);
        Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);
        var peer = Host(_certificates.Nodes);
        using var link = await peer.Loop.RunAsync(() => Task.FromResult(
            new PeerLink(peer.Platform, new("c", new(2)), new(1), _address, _options)));
        await peer.Loop.RunAsync(() => link.Send(vote));
        Assert.Equal(vote, await arrived.Task.WaitAsync(_patience));
        await peer.Loop.RunAsync(link.Dispose);
    }

    [Fact]
    public async Task A_client_refuses_a_server_of_another_authority()
    {
        using var other = new TestCertificates();
        await ServeAsync();
        var result = await CallAsync(_certificates.Clients with { CaFile = other.Clients.CaFile });
        Assert.Equal(RpcOutcome.NotSent, result.Outcome);
        Assert.Contains("the peer's certificate (CN=RaftKv node) is refused", result.Reason);
        Assert.Equal(TlsFault.RefusedCertificate, result.TlsFault);
    }

    [Fact]
    public async Task A_server_refuses_a_client_of_another_authority()
    {
        using var other = new TestCertificates();
        var server = await ServeAsync();
        var result = await CallAsync(other.Clients with { CaFile = _certificates.Clients.CaFile });
        Assert.NotEqual(RpcOutcome.Replied, result.Outcome);
        await LogsAsync(server, "the peer's certificate (CN=client) is refused");
    }

    [Fact]
    public async Task A_server_refuses_a_client_without_a_certificate_if_clients_need_one()
    {
        var server = await ServeAsync();
        var anonymous = _certificates.Clients with { CertFile = "", KeyFile = "" };
        Assert.NotEqual(RpcOutcome.Replied, (await CallAsync(anonymous)).Outcome);
        await LogsAsync(server, "the peer has no certificate");
    }

    [Fact]
    public async Task A_client_needs_no_certificate_if_the_nodes_have_no_authority_for_clients()
    {
        await ServeAsync(tls: _certificates.Nodes with { ClientCaFile = "" });
        var anonymous = _certificates.Clients with { CertFile = "", KeyFile = "" };
        Assert.Equal("key", (await CallAsync(anonymous)).Reply!.Detail);
    }

    [Fact]
    public async Task Expired_certificates_are_refused()
    {
        using var old = new TestCertificates(ageDays: 400);
        await ServeAsync(tls: old.Nodes);
        var result = await CallAsync(old.Clients);
        Assert.Equal(RpcOutcome.NotSent, result.Outcome);
        Assert.Contains("expired", result.Reason, StringComparison.OrdinalIgnoreCase);
        Assert.Equal(TlsFault.ExpiredCertificate, result.TlsFault);
    }

    [Fact]
    public async Task An_expired_certificate_of_a_client_is_refused()
    {
        using var old = new TestCertificates(ageDays: 400);
        var server = await ServeAsync(tls: _certificates.Nodes with { ClientCaFile = old.Nodes.ClientCaFile });
        var result = await CallAsync(old.Clients with { CaFile = _certificates.Clients.CaFile });
        Assert.NotEqual(RpcOutcome.Replied, result.Outcome);
        await LogsAsync(server, "expired");
    }

    [Fact]
    public async Task A_certificate_for_another_host_is_refused()
    {
        using var elsewhere = new TestCertificates(hosts: "db1.example");
        await ServeAsync(tls: elsewhere.Nodes);
        var result = await CallAsync(elsewhere.Clients);
        Assert.Equal(RpcOutcome.NotSent, result.Outcome);
        Assert.Contains("it is for another host name or address", result.Reason);
    }

    [Fact]
    public async Task A_client_cannot_pose_as_a_peer()
    {
        await ServeAsync(_ => Assert.Fail("The message was accepted."));
        var result = await CallAsync(_certificates.Clients, new RpcIdentity("c", new NodeId(2), "127.0.0.1:1"));
        Assert.Equal(RpcOutcome.Refused, result.Outcome);
        Assert.Contains("n2 has no certificate of a member", result.Reason);
    }

    [Fact]
    public async Task A_client_cannot_pose_as_a_server()
    {
        await ServeAsync(tls: _certificates.Clients with { ClientCaFile = _certificates.Nodes.ClientCaFile });
        var result = await CallAsync(_certificates.Clients);
        Assert.Equal(RpcOutcome.NotSent, result.Outcome);
        Assert.Contains("the peer's certificate (CN=client) is refused", result.Reason);
    }

    [Fact]
    public async Task Plain_text_reaches_no_node_with_TLS()
    {
        var server = await ServeAsync();
        Assert.NotEqual(RpcOutcome.Replied, (await CallAsync(tls: null)).Outcome);
        using var stranger = new TcpClient();
        await stranger.ConnectAsync(IPEndPoint.Parse(_address));
        await stranger.GetStream().WriteAsync(Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\n\r\n"));
        await EndsAsync(stranger);
        await LogsAsync(server, "TLS failed");
        Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);
    }

    [Theory]
    [InlineData(true, "the server may require TLS")]
    [InlineData(false, "the server may not use TLS")]
    public async Task A_client_gets_a_hint_if_only_one_side_uses_TLS(bool isServer, string hint)
    {
        if (isServer)
            await ServeAsync();
        else
            await ServeAsync(Host(tls: null), _ => { });
        var result = await CallAsync(isServer ? null : _certificates.Clients);
        Assert.EndsWith(hint, result.Reason);
        Assert.Equal(TlsFault.Mismatch, result.TlsFault);
    }

    [Fact]
    public async Task A_client_that_the_server_hangs_up_on_is_told_about_certificates()
    {
        using var stranger = new TestCertificates();
        await ServeAsync();
        var own = _certificates.Clients;

        var without = await CallAsync(own with { CertFile = "", KeyFile = "" });
        var foreign = await CallAsync(stranger.Clients with { CaFile = own.CaFile });

        Assert.Contains("may require a client certificate", without.Reason);
        Assert.Contains("may refuse this side's certificate", foreign.Reason);
        Assert.Equal(TlsFault.Mismatch, foreign.TlsFault);
    }

    [Fact]
    public async Task A_peer_that_leaves_during_the_handshake_causes_no_warning()
    {
        var server = await ServeAsync();
        using var impatient = new TcpClient();
        await impatient.ConnectAsync(IPEndPoint.Parse(_address));
        var stream = impatient.GetStream();
        impatient.Client.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(_patience));
        Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);
        Assert.DoesNotContain(server.Log.Lines, line => line.StartsWith("Cannot accept", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_client_with_TLS_sends_nothing_to_a_node_without_it()
    {
        using var listener = new TcpListener(IPEndPoint.Parse(_address));
        listener.Start();
        var call = CallAsync(_certificates.Clients);
        using var accepted = await listener.AcceptTcpClientAsync();
        var hello = new byte[5];
        await accepted.GetStream().ReadExactlyAsync(hello);
        // A TLS record with a step of the handshake.
        Assert.Equal([22, 3], hello[..2]);
        await accepted.GetStream().WriteAsync(new byte[100]);
        Assert.Equal(RpcOutcome.NotSent, (await call).Outcome);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_handshake_that_hangs_is_ended(int bytes)
    {
        await ServeAsync(handshakeSeconds: 1);
        using var silent = new TcpClient();
        await silent.ConnectAsync(IPEndPoint.Parse(_address));
        await silent.GetStream().WriteAsync(new byte[] { 22 }.AsMemory(0, bytes));
        await EndsAsync(silent);
    }

    [Fact]
    public async Task A_client_can_give_up_at_any_moment_of_the_handshake()
    {
        await ServeAsync();
        var client = Host(_certificates.Clients);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async i =>
        {
            using var impatient = new CancellationTokenSource();
            var dial = client.DialAsync(_address, impatient.Token);
            await Task.Delay(i);
            await client.Loop.RunAsync(impatient.Cancel);
            if ((await dial).Connection is { } connection)
                await client.Loop.RunAsync(connection.Dispose);
        }));
        Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);
    }

    [Fact]
    public async Task Thousands_of_half_open_handshakes_keep_nobody_out()
    {
        await ServeAsync();
        var strangers = new List<TcpClient>();
        try
        {
            for (var i = 0; i < 3000; i++)
            {
                strangers.Add(new TcpClient());
                await strangers[^1].ConnectAsync(IPEndPoint.Parse(_address));
            }

            Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);
            // The server keeps the newest, and closes the others.
            foreach (var closed in strangers[..^HandshakesInProgress.Most])
                await EndsAsync(closed);
        }
        finally
        {
            strangers.ForEach(stranger => stranger.Dispose());
        }
    }

    [Fact]
    public async Task New_certificates_are_used_without_a_restart()
    {
        using var next = new TestCertificates();
        var server = await ServeAsync();
        Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);

        // A half-written file changes nothing.
        await File.WriteAllTextAsync(_certificates.Nodes.CertFile, "half");
        Assert.Equal("key", (await CallAsync(_certificates.Clients)).Reply!.Detail);
        await LogsAsync(server, "Cannot use the changed certificates, and continues with the previous ones");

        _certificates.ReplaceBy(next);
        Assert.Equal("key", (await CallAsync(next.Clients)).Reply!.Detail);
        await LogsAsync(server, "Uses the new certificate");
        // The authority of the previous clients is no longer trusted.
        var before = await CallAsync(_certificates.Clients with { CaFile = next.Clients.CaFile });
        Assert.NotEqual(RpcOutcome.Replied, before.Outcome);
    }

    [Fact]
    public void Unusable_files_are_reported_at_the_start()
    {
        var nodes = _certificates.Nodes;
        AssertUnusable(nodes with { CertFile = nodes.CertFile + "x" }, "Could not find file");
        AssertUnusable(nodes with { KeyFile = nodes.CertFile }, "are not a certificate and its private key");
        AssertUnusable(nodes with { CaFile = nodes.KeyFile }, "has no certificate");
        AssertUnusable(nodes with { ClientCaFile = nodes.CaFile }, "every client could act as a member");
    }

    private static void AssertUnusable(TlsOptions options, string why)
    {
        using var log = new FakeLogger();
        var exception = Assert.Throws<IOException>(() => new TlsCredentials(options, log));
        Assert.Contains(why, exception.Message);
    }

    private static Task LogsAsync(SocketHost server, string text) => Eventually.HoldsAsync(
        $"the server logs '{text}'", () => server.Log.Lines.Any(line => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>Waits until the server has closed a connection.</summary>
    private static async Task EndsAsync(TcpClient client)
    {
        try
        {
            using var timeout = new CancellationTokenSource(_patience);
            while (await client.GetStream().ReadAsync(new byte[100], timeout.Token) > 0)
            {
            }
        }
        catch (IOException)
        {
            // A reset also ends the connection.
        }
    }

    private SocketHost Host(TlsOptions? tls, int handshakeSeconds = 180)
    {
        _hosts.Add(new SocketHost(tls: tls, handshakeSeconds: handshakeSeconds));
        return _hosts[^1];
    }

    private Task<SocketHost> ServeAsync(
        Action<Message>? onMessage = null, TlsOptions? tls = null, int handshakeSeconds = 180) =>
        ServeAsync(Host(tls ?? _certificates.Nodes, handshakeSeconds), onMessage ?? (_ => { }));

    private async Task<SocketHost> ServeAsync(SocketHost host, Action<Message> onMessage)
    {
        await host.Loop.RunAsync(() => Task.FromResult(TestService.On(
            new RpcServer(host.Platform, new("c", new(1)), _address, _options),
            (command, reply) => reply.Send(new KvReply(new KvResult(KvStatus.Ok, command.Value, $"{command.Key}"))),
            onMessage)));
        return host;
    }

    /// <summary>Connects and makes one call.</summary>
    private Task<RpcResult> CallAsync(TlsOptions? tls, RpcIdentity? identity = null)
    {
        var client = Host(tls);
        return client.Loop.RunAsync(async () =>
        {
            using var channel = new RpcChannel(
                client.Platform, identity ?? new("c", NodeId.None), _address, NodeId.None, _options);
            var put = new KvCommand(KvRequest.Put("key", Array.Empty<byte>()), new(1), new(1), new(1));
            return await channel.CallAsync(put, _patience, CancellationToken.None);
        });
    }
}
