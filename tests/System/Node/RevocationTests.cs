using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Which open connections end when certificates expire or files change, and which ports open at all.</summary>
public sealed class RevocationTests : IDisposable
{
    private static readonly TimeSpan _shortLife = TimeSpan.FromSeconds(15);

    private readonly CompanyCertificates _company = new();
    private readonly TemporaryDirectory _directory = new();
    private readonly List<SocketHost> _hosts = [];

    public RevocationTests()
    {
        foreach (var authority in (string[])["nodes", "clients", "next"])
            _company.Issue(authority, null);
        _company.Issue("a.node", "nodes");
        _company.Issue("a.client", "clients");
    }

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        _company.Dispose();
        _directory.Dispose();
        Assert.All(_hosts, host => Assert.Empty(host.Failures));
    }

    [Fact]
    public async Task Expiry_ends_the_connection_of_a_client_but_not_that_of_a_member()
    {
        var address = await ServeAsync(Host(_company.Files("nodes", "a.node", "clients")));
        _company.Issue("short.node", "nodes", life: _shortLife);
        _company.Issue("short.client", "clients", life: _shortLife);
        var member = await DialAsync(Host(_company.Files("nodes", "short.node")), address);
        var client = await DialAsync(Host(_company.Files("nodes", "short.client")), address);

        await client;

        Assert.Contains(
            _hosts[0].Log.Lines, line => line.Contains("short.client) has expired", StringComparison.Ordinal));
        Assert.Single(await _hosts[0].Loop.RunAsync(() => Task.FromResult(_hosts[0].Network.Connections)));
        Assert.False(member.IsCompleted);
    }

    [Fact]
    public async Task A_connection_ends_when_its_authority_has_left_the_file()
    {
        var files = _company.Files("nodes", "a.node", "clients");
        var server = Host(files);
        server.Network.Credentials!.Grace = TimeSpan.FromSeconds(1);
        var address = await ServeAsync(server);
        var member = await DialAsync(Host(files with { ClientCaFile = "" }), address);
        var client = await DialAsync(Host(_company.Files("nodes", "a.client")), address);

        File.Copy(_company.Files("next", "a.node").CaFile, files.ClientCaFile, overwrite: true);

        await client;
        Assert.Contains(server.Log.Lines, line => line.Contains("no longer among", StringComparison.Ordinal));
        Assert.False(member.IsCompleted);
    }

    [Fact]
    public async Task A_node_redials_after_a_renewal_as_soon_as_its_peer_accepts_that()
    {
        _company.Issue("b.node", "nodes");
        _company.Issue("next.node", "next");
        var ofServer = _company.Files("nodes", "a.node");
        var own = _company.Files("nodes next", "b.node");
        var next = _company.Files("nodes next", "next.node");
        var dialler = Host(own, isNode: true);
        var link = await DialAsync(dialler, await ServeAsync(Host(ofServer)));

        File.Copy(next.KeyFile, own.KeyFile, overwrite: true);
        File.Copy(next.CertFile, own.CertFile, overwrite: true);
        await Eventually.HoldsAsync(
            "the node keeps its link",
            () => dialler.Log.Lines.Any(line => line.Contains("keeps its old one", StringComparison.Ordinal)));
        Assert.False(link.IsCompleted);

        File.Copy(own.CaFile, ofServer.CaFile, overwrite: true);
        Assert.Contains("the certificates have changed", await link, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_etcd_port_ends_an_expired_client_and_logs_its_next_attempt()
    {
        using var log = new FakeLogger();
        var files = _company.Files("nodes", "a.node", "clients");
        using var machine = new LocalMachine("n", _directory.Path, log, tls: files);
        var port = new IPEndPoint(IPAddress.Loopback, LoopbackPorts.First(1));
        using var etcd = await StartAsync(machine, "127.0.0.1", new() { EndPoint = port, Tls = machine.ServerTls });
        _company.Issue("short.client", "clients", life: _shortLife);
        var client = new TlsCredentials(_company.Files("nodes", "short.client"), NullLogger.Instance);

        // The open stream of a watch would last for ever.
        Assert.Contains("no longer trusted", await WatchUntilClosedAsync(), StringComparison.Ordinal);
        Assert.Contains(log.Lines, line => line.Contains("closes the connection", StringComparison.Ordinal));
        await WatchUntilClosedAsync();
        await Eventually.HoldsAsync("the refusal is logged", () => log.Lines.Any(
            line => line.Contains("short.client) is refused: it has expired", StringComparison.Ordinal)));

        async Task<string> WatchUntilClosedAsync()
        {
            const string Watch = """{"create_request":{"key":"aw=="}}""";
            using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
            using var socket = new TcpClient();
            await socket.ConnectAsync(port, patience.Token);
            await using var stream = new SslStream(socket.GetStream());
            var request = $"POST /v3/watch HTTP/1.1\r\nHost: n\r\nContent-Length: {Watch.Length}\r\n\r\n{Watch}";
            using var received = new MemoryStream();
            try
            {
                await stream.AuthenticateAsClientAsync(
                    client.CreateHandshake().ClientOptions("127.0.0.1"), patience.Token);
                await stream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(request), patience.Token);
                await stream.CopyToAsync(received, patience.Token);
            }
            catch (IOException)
            {
                // A reset also ends the connection.
            }

            return System.Text.Encoding.UTF8.GetString(received.ToArray());
        }
    }

    [Fact]
    public async Task A_node_without_a_host_opens_no_port_to_all()
    {
        using var machine = new LocalMachine("n", _directory.Path, tls: _company.Files("nodes", "a.node"));
        var open = new EtcdOptions { EndPoint = new(IPAddress.Any, LoopbackPorts.First(1)) };

        var ofNode = await Assert.ThrowsAsync<IOException>(() => StartAsync(machine, "0.0.0.0", open));
        var ofEtcd = await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(machine, "127.0.0.1", open));

        Assert.All([ofNode.Message, ofEtcd.Message], message => Assert.Contains("AllowPlaintext", message));
    }

    [Fact]
    public async Task A_command_names_its_expired_certificate_and_advises_no_recovery()
    {
        _company.Issue("old.client", "clients", days: -1);
        var files = _company.Files("nodes", "old.client");
        var address = await ServeAsync(Host(_company.Files("nodes", "a.node", "clients")));
        foreach (var command in (string[][])[["client", "status"], ["snapshot", "save", _directory.File("backup")]])
        {
            using var output = new StringWriter();
            string[] flags = ["--cacert", files.CaFile, "--cert", files.CertFile, "--key", files.KeyFile];
            await NodeCommandLine.RunAsync(
                [.. command, "--endpoints", address, "--timeout", "2", .. flags], output, output);
            Assert.Contains($"{files.CertFile} expired", $"{output}", StringComparison.Ordinal);
            Assert.DoesNotContain("recover", $"{output}", StringComparison.Ordinal);
        }
    }

    [Fact]
    public void The_status_page_names_no_refused_client()
    {
        using var events = new RaftKv.Node.Http.RecentEvents();
        new ThrottledWarnings(events.CreateLogger("any"), TimeProvider.System, "Refused")
            .Add("host", "the peer's certificate (CN=alice) is refused: its issuer (CN=CA) has expired");
        var shown = $"{Assert.Single(events.All)}";
        Assert.Contains("certificate is refused: its issuer (CN=CA) has expired", shown, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(7, 0, false)]
    [InlineData(7, 6, true)]
    [InlineData(365, 330, false)]
    [InlineData(365, 340, true)]
    public void A_certificate_warns_in_its_last_quarter_or_month(int life, int age, bool warns)
    {
        var issued = DateTimeOffset.UnixEpoch;
        var expiry = new CertificateExpiry("node.crt", issued.AddDays(life)) { From = issued };
        Assert.Equal(warns, expiry.Warning(issued.AddDays(age)) is not null);
    }

    private static Task<EtcdServer> StartAsync(LocalMachine machine, string host, EtcdOptions etcd)
    {
        var port = LoopbackPorts.First(1);
        var options = LabCluster.OptionsOf(new Member(new NodeId(1), $"127.0.0.1:{port}", MemberRole.Voter)) with
        {
            ListenAddress = $"{host}:{port}",
        };
        return machine.RunAsync(async platform =>
            await EtcdServer.StartAsync(await KvServer.StartAsync(options, platform), options, platform, etcd));
    }

    /// <returns>The end of the connection, with its reason.</returns>
    private static async Task<Task<string>> DialAsync(SocketHost host, string address)
    {
        var collector = new Collector();
        var connection = await host.ConnectAsync(address);
        await host.Loop.RunAsync(() => connection!.Start(collector));
        return collector.ClosedAsync();
    }

    private static Task<string> ServeAsync(SocketHost host) =>
        host.ListenAsync(connection => connection.Start(new Collector()));

    private SocketHost Host(TlsOptions tls, bool isNode = false)
    {
        _hosts.Add(new SocketHost(tls: tls, isNode: isNode));
        return _hosts[^1];
    }
}
