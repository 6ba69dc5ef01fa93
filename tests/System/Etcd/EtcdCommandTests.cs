using System.Net.Sockets;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Real processes of <c>raftkv etcd</c>.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class EtcdCommandTests : IDisposable
{
    private const string Serves = "serves at";
    private const string ClientAuth = "1.3.6.1.5.5.7.3.2";

    private readonly TemporaryDirectory _directory = new();
    private readonly CompanyCertificates _certificates = new();
    private readonly int _port = LoopbackPorts.First(5);

    public EtcdCommandTests()
    {
        _certificates.Issue("ca", null);
        _certificates.Issue("peer.crt", "ca");
        _certificates.Issue("server.crt", "ca");
        _certificates.Issue("client.crt", "ca", usage: ClientAuth);
        _certificates.Issue("elsewhere.crt", "ca", host: "127.0.0.9");
    }

    public void Dispose()
    {
        _certificates.Dispose();
        _directory.Dispose();
    }

    [EtcdctlFact]
    public async Task A_cluster_with_one_CA_grows_as_with_kubeadm_and_refuses_its_founder_without_data()
    {
        using var first = Start("first", 0);
        await first.PrintsAsync(Serves);
        var plain = await EtcdctlAsync(0, "member", "add", "second", $"--peer-urls={Url(3, "http")}");
        Assert.Contains("the peer URL must begin with https://", plain);
        var printed = await EtcdctlAsync(0, "member", "add", "second", $"--peer-urls={Url(3)}");
        Assert.True(printed.Contains("ETCD_NAME=", StringComparison.Ordinal), $"{printed}\n{first.Output}");
        using var second = StartWith(printed);
        await second.PrintsAsync(Serves);
        await first.PrintsAsync("Promoting node 2: Ok");
        Assert.Matches(@"INF \S+ at 127\.0\.0\.1:\d+: Adding node 2 at 127\.0\.0\.1:\d+: Ok", first.Output);
        var list = await EtcdctlAsync(2, "member", "list");
        Assert.Contains($"started, first, {Url(1)}, {Url(0)}, false", list);
        Assert.Contains($"started, second, {Url(3)}, {Url(2)}, false", list);
        Assert.Equal("OK\n", await EtcdctlAsync(2, "put", "key", "value"));

        Assert.Equal(RpcOutcome.Replied, await PoseAsync("peer.crt", new NodeId(2)));
        Assert.Equal(RpcOutcome.Replied, await PoseAsync("client.crt", NodeId.None));
        Assert.Equal(RpcOutcome.Refused, await PoseAsync("client.crt", new NodeId(2)));
        Assert.Equal(RpcOutcome.Refused, await PoseAsync("elsewhere.crt", new NodeId(2)));
        Assert.Equal(RpcOutcome.NotSent, await PoseAsync(null, NodeId.None));

        first.Kill();
        await first.ExitCodeAsync();
        Directory.Delete(_directory.File("first"), recursive: true);
        using var lost = Start("first", 0, "--initial-cluster", $"first={Url(1)},second={Url(3)}");
        await lost.PrintsAsync("the cluster knows that it has run");
        Assert.Equal(ExitCode.Usage, await lost.ExitCodeAsync());

        ProgramProcess StartWith(string printed)
        {
            var variables = printed.Split('\n')
                .Where(line => line.StartsWith("ETCD_", StringComparison.Ordinal))
                .Select(line => line.Split('=', 2))
                .ToDictionary(parts => parts[0], parts => parts[1].Trim('"'));
            return new ProgramProcess(variables, Flags("second", 2));
        }
    }

    [EtcdctlFact]
    public async Task A_lone_member_serves_each_URL_and_tells_systemd_although_its_peer_URL_leads_nowhere()
    {
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(_directory.File("notify")));
        var own = _certificates.Files("ca", "server.crt");
        using var node = new ProgramProcess(
            new Dictionary<string, string> { ["NOTIFY_SOCKET"] = _directory.File("notify") },
            "etcd", "-data-dir", _directory.File("data"), "-cert-file", own.CertFile, "-key-file", own.KeyFile,
            $"-listen-client-urls={Url(0)},{Url(2, "http")}", $"-advertise-client-urls={Url(0)}",
            $"-listen-peer-urls={Url(1, "http")}", $"-initial-advertise-peer-urls={Url(3, "http")}",
            $"-listen-metrics-urls={Url(4, "http")}", "-cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
            "-tls-max-version=TLS1.2");
        await node.PrintsAsync(Serves);

        var message = new byte[64];
        var length = await systemd.ReceiveAsync(message).WaitAsync(TimeSpan.FromMinutes(3));
        Assert.Equal("READY=1", Encoding.ASCII.GetString(message, 0, length));
        Assert.Equal("OK\n", await Etcdctl.RunAsync(Url(0), "", "--cacert", own.CaFile, "put", "key", "value"));
        Assert.Equal("key\nvalue\n", await Etcdctl.RunAsync(Url(2, "http"), "", "get", "key"));
        // For these commands, etcdctl 3.4 sends the whole URL as the authority.
        Assert.Contains(", 3.5.24, ", await Etcdctl.RunAsync(Url(2, "http"), "", "endpoint", "status"));
        Assert.Contains("Finished defragmenting", await Etcdctl.RunAsync(Url(2, "http"), "", "defrag"));
        using var http = new HttpClient();
        Assert.Contains("[+]ports ok", await http.GetStringAsync(new Uri($"{Url(4, "http")}/readyz?verbose")));
        Assert.Equal("ok\n", await http.GetStringAsync(new Uri($"{Url(4, "http")}/readyz/linearizable_read")));
        using var status = await http.GetAsync(new Uri($"{Url(4, "http")}/status"));
        Assert.Equal(System.Net.HttpStatusCode.NotFound, status.StatusCode);
        Assert.Equal(ExitCode.Good, await node.EndAsync());
    }

    [Fact]
    public async Task A_new_member_says_why_the_others_will_refuse_its_certificate()
    {
        var own = _certificates.Files("ca", "client.crt");
        using var node = Start(
            "new", 0, $"--initial-cluster=new={Url(1)},old={Url(3)}", "--initial-cluster-state=existing",
            $"--peer-cert-file={own.CertFile}", $"--peer-key-file={own.KeyFile}");
        await node.PrintsAsync("lacks the extended key usage serverAuth");
    }

    private string Url(int port, string scheme = "https") => $"{scheme}://127.0.0.1:{_port + port}";

    private ProgramProcess Start(string name, int port, params string[] more) =>
        new([.. Flags(name, port), $"--name={name}", $"--initial-advertise-peer-urls={Url(port + 1)}", .. more]);

    private string[] Flags(string name, int port)
    {
        var (server, peer) = (_certificates.Files("ca", "server.crt"), _certificates.Files("ca", "peer.crt"));
        return
        [
            "etcd", $"--data-dir={_directory.File(name)}", $"--listen-client-urls={Url(port)}",
            $"--advertise-client-urls={Url(port)}", $"--listen-peer-urls={Url(port + 1)}",
            $"--cert-file={server.CertFile}", $"--key-file={server.KeyFile}", $"--trusted-ca-file={server.CaFile}",
            $"--peer-cert-file={peer.CertFile}", $"--peer-key-file={peer.KeyFile}",
            $"--peer-trusted-ca-file={peer.CaFile}", "--client-cert-auth=true", "--peer-client-cert-auth=true",
            "--election-timeout=3000",
        ];
    }

    private Task<string> EtcdctlAsync(int port, params string[] arguments)
    {
        var tls = _certificates.Files("ca", "client.crt");
        return Etcdctl.RunAsync(
            Url(port), "",
            ["--cacert", tls.CaFile, "--cert", tls.CertFile, "--key", tls.KeyFile, "--dial-timeout=60s", .. arguments]);
    }

    /// <summary>Dials the first member's peer URL with a certificate, as a member or as a client.</summary>
    private async Task<RpcOutcome> PoseAsync(string? certificate, NodeId id)
    {
        var tls = _certificates.Files("ca", certificate ?? "client.crt");
        using var host = new SocketHost(tls: certificate is null ? new TlsOptions { CaFile = tls.CaFile } : tls);
        return await host.Loop.RunAsync(async () =>
        {
            var patience = TimeSpan.FromMinutes(1);
            using var channel = new RpcChannel(
                host.Platform, new RpcIdentity("raftkv", id, id == NodeId.None ? "" : $"127.0.0.1:{_port + 3}"),
                $"127.0.0.1:{_port + 1}", NodeId.None, new RpcOptions { ConnectTimeout = patience });
            return (await channel.CallAsync(new StatusRequest(), patience, CancellationToken.None)).Outcome;
        });
    }
}
