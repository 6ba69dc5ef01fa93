using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The less common ways to start a real process of <c>raftkv etcd</c>, and the end of a member.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class EtcdStartTests : IDisposable
{
    private const string Serves = "serves at";
    private const string Ready = "ready to serve client requests";
    private const string ClientAuth = "1.3.6.1.5.5.7.3.2";

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(5);

    public void Dispose() => _directory.Dispose();

    [EtcdctlFact]
    public async Task A_member_with_a_socket_a_log_directory_and_the_highest_limits_survives_a_kill()
    {
        string[] flags =
        [
            $"--wal-dir={_directory.File("log")}", "--listen-peer-urls=http://127.0.0.1:0", "--max-txn-ops=10000",
            $"--listen-client-urls={Url(0)},unix://{_directory.File("socket")}", "--max-request-bytes=10485760",
            $"--log-outputs=stdout,{_directory.File("messages")}",
        ];
        using (var first = Start("a", 0, flags))
        {
            await first.PrintsAsync(Serves);
            await WriteTheMostAsync();
            first.Kill();
            await first.ExitCodeAsync();
        }

        Assert.Contains(Serves, await File.ReadAllTextAsync(_directory.File("messages")), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(_directory.File("a"), "wal-*"));
        Assert.True(File.Exists(Path.Combine(_directory.File("a"), "proxy")));
        using (var second = Start("a", 0, flags))
        {
            await second.PrintsAsync(Serves);
            var socket = $"unix://{_directory.File("socket")}";
            Assert.Equal("k9999\nv\n", await Etcdctl.RunAsync(socket, "", "get", "k9999", "--command-timeout=60s"));
            await ReadAsStreamAsync();
            Assert.Equal(ExitCode.Good, await second.EndAsync());
        }

        Directory.Delete(_directory.File("log"), recursive: true);
        using var lost = Start("a", 0, flags);
        await lost.PrintsAsync("is missing or empty");
        Assert.Equal(ExitCode.Usage, await lost.ExitCodeAsync());
    }

    [LinuxFact]
    public async Task A_link_with_the_name_etcd_takes_its_flags_and_logs_JSON_if_asked()
    {
        var link = _directory.File("etcd");
        File.CreateSymbolicLink(link, Path.Combine(AppContext.BaseDirectory, "RaftKv.Node"));
        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        using var member = new ProgramProcess(["env", $"DOTNET_ROOT={dotnet}", link],
        [
            $"--data-dir={_directory.File("a")}", $"--listen-client-urls={Url(0)}", $"--advertise-client-urls={Url(0)}",
            $"--listen-peer-urls={Url(1)}", $"--initial-advertise-peer-urls={Url(1)}", "--log-format=json",
        ]);

        await member.PrintsAsync($"\"msg\":\"{Ready}\"");

        Assert.Equal(ExitCode.Good, await member.EndAsync());
        // Only the standard error, which has no log, may warn of a variable of the tests.
        var log = member.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.Contains("RAFTKV_", StringComparison.Ordinal));
        Assert.Contains("stopped as asked", log.Select(line => $"{JsonNode.Parse(line)!["msg"]}").ToList());
    }

    [EtcdctlFact]
    public async Task A_learner_with_an_automatic_certificate_refuses_writes_and_exits_when_it_is_removed()
    {
        using var voter = Start("a", 0, AutomaticPeer(1));
        await voter.PrintsAsync(Serves);
        using var client = new GrpcClient($"127.0.0.1:{_port}");
        var addition = new MemberAddRequest { PeerURLs = { Url(3, "https") }, IsLearner = true };
        var added = await client.CallAsync("/etcdserverpb.Cluster/MemberAdd", addition, MemberAddResponse.Parser);
        string[] flags =
        [
            .. AutomaticPeer(3), "--initial-cluster-state=existing",
            $"--initial-cluster=a={Url(1, "https")},b={Url(3, "https")}",
        ];
        using var learner = Start("b", 2, flags);
        await learner.PrintsAsync(Ready);

        using var ofLearner = new GrpcClient($"127.0.0.1:{_port + 2}");
        var refusal = await Assert.ThrowsAsync<GrpcFailure>(
            () => ofLearner.CallAsync("/etcdserverpb.KV/Put", new PutRequest { Key = Bytes("k") }, PutResponse.Parser));
        Assert.Equal("9 etcdserver: rpc not supported for learner", refusal.Message);
        var read = new RangeRequest { Key = Bytes("k"), Serializable = true };
        Assert.Empty((await ofLearner.CallAsync("/etcdserverpb.KV/Range", read, RangeResponse.Parser)).Kvs);

        var removal = new MemberRemoveRequest { ID = added.Member.ID };
        await client.CallAsync("/etcdserverpb.Cluster/MemberRemove", removal, MemberRemoveResponse.Parser);
        Assert.Equal(ExitCode.Good, await learner.ExitCodeAsync());
        using var again = Start("b", 2, flags);
        await again.PrintsAsync("has removed this member");
        Assert.Equal(ExitCode.Good, await again.ExitCodeAsync());

        string[] AutomaticPeer(int port) =>
        [
            "--peer-auto-tls", $"--listen-peer-urls={Url(port, "https")}",
            $"--initial-advertise-peer-urls={Url(port, "https")}",
        ];
    }

    [Fact]
    public async Task Members_that_are_listed_by_name_restart_and_move_and_are_ready_only_with_a_majority()
    {
        var names = $"--initial-cluster=a=http://localhost:{_port + 1},b=http://localhost:{_port + 3}";
        using (ProgramProcess first = Start("a", 0, names), second = Start("b", 2, names))
        {
            await first.PrintsAsync(Ready);
            await second.PrintsAsync(Ready);
        }

        using var http = new HttpClient();
        using var member = Start("a", 0, names);
        await member.PrintsAsync($"{Serves} localhost:");
        Assert.Contains("[-]linearizable_read", await ChecksAsync());
        Assert.DoesNotContain(Ready, member.Output);
        using var other = Start("b", 2, names);
        await member.PrintsAsync(Ready);
        Assert.Contains("[+]address ok", await ChecksAsync());

        string[] move = ["client", $"--endpoints=127.0.0.1:{_port + 1}", "--timeout=120", "member", "move", "1"];
        using var mover = new ProgramProcess([.. move, $"127.0.0.1:{_port + 1}", "--force"]);
        Assert.Equal(ExitCode.Good, await mover.ExitCodeAsync());
        Assert.Contains("[+]address ok", await ChecksAsync());

        async Task<string> ChecksAsync()
        {
            using var response = await http.GetAsync(new Uri($"{Url(0)}/readyz?verbose"));
            return await response.Content.ReadAsStringAsync();
        }
    }

    [Fact]
    public async Task A_metrics_URL_with_TLS_serves_no_calls_and_only_the_allowed_names()
    {
        using var certificates = new CompanyCertificates();
        certificates.Issue("ca", null);
        certificates.Issue("named.crt", "ca", usage: ClientAuth, host: "127.0.0.7");
        certificates.Issue("other.crt", "ca", usage: ClientAuth, host: "127.0.0.8");
        var authority = certificates.Files("ca", "named.crt").CaFile;
        using var node = Start(
            "a", 0, "--auto-tls", $"--listen-metrics-urls={Url(4, "https")}", $"--trusted-ca-file={authority}",
            "--client-cert-allowed-hostname=127.0.0.7");
        await node.PrintsAsync(Serves);

        using var named = Connect("named.crt");
        Assert.Contains("etcd_server_has_leader", await named.GetStringAsync(new Uri($"{Url(4, "https")}/metrics")));
        using var call = await named.PostAsync(new Uri($"{Url(4, "https")}/v3/maintenance/status"), null);
        Assert.Equal(HttpStatusCode.NotFound, call.StatusCode);
        using var other = Connect("other.crt");
        await Assert.ThrowsAsync<HttpRequestException>(() => other.GetAsync(new Uri($"{Url(4, "https")}/metrics")));

        HttpClient Connect(string own)
        {
            var automatic = Path.Combine(_directory.File("a"), "fixtures", "client", "cert.pem");
            var files = certificates.Files("ca", own) with { CaFile = automatic };
            var credentials = new Hosting.Sockets.TlsCredentials(
                files, Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance);
            return new HttpClient(
                new SocketsHttpHandler { SslOptions = credentials.CreateHandshake().ClientOptions("127.0.0.1") });
        }
    }

    [Fact]
    public async Task The_allowed_names_of_clients_apply_at_the_peer_URL()
    {
        using var certificates = new CompanyCertificates();
        certificates.Issue("ca", null);
        certificates.Issue("own.crt", "ca", host: "127.0.0.1");
        certificates.Issue("named.crt", "ca", usage: ClientAuth, host: "127.0.0.7");
        certificates.Issue("other.crt", "ca", usage: ClientAuth, host: "127.0.0.8");
        var own = certificates.Files("ca", "own.crt");
        using var node = Start(
            "a", 0, $"--listen-client-urls={Url(0, "https")}", "--auto-tls", $"--trusted-ca-file={own.CaFile}",
            $"--listen-peer-urls={Url(1, "https")}", $"--initial-advertise-peer-urls={Url(1, "https")}",
            $"--peer-cert-file={own.CertFile}", $"--peer-key-file={own.KeyFile}",
            $"--peer-trusted-ca-file={own.CaFile}", "--client-cert-allowed-hostname=127.0.0.7");
        await node.PrintsAsync(Serves);

        Assert.Equal(ExitCode.Good, await RunAsync("named.crt", "put", "k", "v"));
        Assert.Equal(ExitCode.Good, await RunAsync("own.crt", "get", "k"));
        Assert.NotEqual(ExitCode.Good, await RunAsync("other.crt", "get", "k"));

        async Task<int> RunAsync(string name, params string[] command)
        {
            var files = certificates.Files("ca", name);
            using var client = new ProgramProcess(
            [
                "client", $"--endpoints=127.0.0.1:{_port + 1}", $"--cacert={files.CaFile}", $"--cert={files.CertFile}",
                $"--key={files.KeyFile}", .. command,
            ]);
            return await client.ExitCodeAsync();
        }
    }

    private string Url(int port, string scheme = "http") => $"{scheme}://127.0.0.1:{_port + port}";

    private ProgramProcess Start(string name, int port, params string[] more) => new(
    [
        "etcd", $"--name={name}", $"--data-dir={_directory.File(name)}", $"--listen-client-urls={Url(port)}",
        $"--advertise-client-urls={Url(port)}", $"--listen-peer-urls={Url(port + 1)}",
        $"--initial-advertise-peer-urls={Url(port + 1)}", .. more,
    ]);

    private async Task WriteTheMostAsync()
    {
        using var client = new GrpcClient($"127.0.0.1:{_port}");
        var keys = Enumerable.Range(0, 10_000).Select(number => Bytes($"k{number}")).ToArray();
        var puts = keys.Select(key => new RequestOp { RequestPut = new() { Key = key, Value = Bytes("v") } }).ToArray();
        var transaction = new TxnRequest
        {
            Compare = { keys.Select(key => new Compare { Key = key, Version = 0 }) },
            Success = { puts },
            Failure = { puts },
        };
        Assert.True((await client.CallAsync("/etcdserverpb.KV/Txn", transaction, TxnResponse.Parser)).Succeeded);
        var large = new PutRequest { Key = Bytes("k"), Value = ByteString.CopyFrom(new byte[(10 << 20) - 100]) };
        var inside = new TxnRequest { Success = { new RequestOp { RequestPut = large } } };
        await client.CallAsync("/etcdserverpb.KV/Txn", inside, TxnResponse.Parser);
    }

    private async Task ReadAsStreamAsync()
    {
        using var client = new GrpcClient($"127.0.0.1:{_port}");
        var request = new RangeRequest { Key = Bytes("k"), RangeEnd = Bytes("l"), Limit = 9_000 };
        var whole = await client.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser);
        await using var stream = await client.OpenAsync("/etcdserverpb.KV/RangeStream", RangeStreamResponse.Parser);
        await stream.WriteAsync(request);
        var merged = new RangeResponse();
        var parts = 0;
        while (await stream.ReadAsync() is { } part)
        {
            Assert.Null(merged.Header);
            merged.MergeFrom(part.RangeResponse);
            parts++;
        }

        // The large value has a part of its own, and each slice has many of the short ones.
        Assert.InRange(parts, 2, 20);
        Assert.True(whole.Equals(merged));
    }
}
