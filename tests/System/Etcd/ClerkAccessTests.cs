using System.Net.Http.Headers;
using System.Net.Security;
using System.Text;
using System.Text.Json;
using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Users and roles of etcd, on a node with TLS, for both protocols.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class ClerkAccessTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);
    private readonly CertificateDirectory _certificates;

    public ClerkAccessTests()
    {
        _certificates = new CertificateDirectory(_directory.File("certs"));
        _certificates.Create(CertsCommand.LocalHosts, ["root", "eve", "bob"]);
    }

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Users_may_do_what_their_roles_allow_with_either_protocol()
    {
        await NodeHost.InitAsync(Options());
        await RunAsync(async () =>
        {
            await using (var anybody = Connect("bob"))
                await anybody.PutAsync("other", "1");
            await EnableAsync();
            await CheckClerksAsync();
            await CheckEtcdAsync();
            await ListUsersAsync("root");
            var denied = await Assert.ThrowsAsync<GrpcFailure>(() => ListUsersAsync("eve"));
            Assert.Equal("7 etcdserver: permission denied", denied.Message);
        });
        // The log has the users. No request may run before the node has read them.
        await RunAsync(async () =>
        {
            await CheckEtcdAsync();
            await CheckClerksAsync();
        });
    }

    [UnixFact]
    public async Task Commands_name_the_refused_user_and_the_launcher_gets_ready_without_being_one()
    {
        string[] cluster = ["cluster", "--data", _directory.Path];
        using (var first = new ProgramProcess(
            [.. cluster, "--nodes", "1", "--tls", "--port", $"{_port}", "--etcd-port", $"{_port + 1}"]))
        {
            await first.PrintsAsync("ready after");
            await EnableAsync();
            Assert.Equal(0, await first.EndAsync());
        }

        using var launcher = new ProgramProcess(cluster);
        await launcher.PrintsAsync("ready after");
        Assert.Equal(
            (2, "permission denied: the certificate names 'bob', and there is no such user (Get of 'a' was rejected)."),
            await TypedAsync("bob", "client", "get", "a"));
        Assert.Equal(
            (2, "permission denied for the user 'eve' (Get of 'a' was rejected)."),
            await TypedAsync("eve", "client", "get", "a"));
        Assert.Equal(
            (1, "permission denied for the user 'eve': this needs the role root (Reading a snapshot was rejected)."),
            await TypedAsync("eve", "snapshot", "save", _directory.File("backup")));
        await launcher.PrintsAsync("Reading a snapshot: Rejected permission denied for the user 'eve'");
        await using var eve = Connect("eve");
        await DeniedAsync(eve.ReadSnapshotAsync($"127.0.0.1:{_port}").FirstAsync());
    }

    private async Task<(int ExitCode, string Error)> TypedAsync(string user, params string[] command)
    {
        var files = _certificates.ForClients(user);
        using var error = new StringWriter();
        var exitCode = await NodeCommandLine.RunAsync(
            [
                .. command, "--data", _directory.Path, "--timeout", "120", "--cacert", files.CaFile,
                "--cert", files.CertFile, "--key", files.KeyFile,
            ],
            TextWriter.Null, error);
        return (exitCode, $"{error}".TrimEnd());
    }

    private static async Task DeniedAsync<T>(ValueTask<T> request)
    {
        var denied = await Assert.ThrowsAsync<KvRejectedException>(async () => await request);
        Assert.Contains("permission denied", denied.Message, StringComparison.Ordinal);
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private async Task CheckClerksAsync()
    {
        await using var eve = Connect("eve");
        await eve.PutAsync("mine/a", "1");
        Assert.Equal("1", await eve.GetStringAsync("mine/a"));
        Assert.Single((await eve.ScanAsync("mine/")).Items);
        await DeniedAsync(eve.GetAsync("other"));
        await DeniedAsync(eve.PutAsync("other", "2"));
        await DeniedAsync(eve.ScanAsync(""));
        KvRequest[] both = [KvRequest.Get("mine/a"), KvRequest.Get("other")];
        await DeniedAsync(eve.TransactAsync(new KvTransaction([], both, [])));
        var stale = new ReadOptions { Consistency = ReadConsistency.Stale };
        await DeniedAsync(eve.ReadAsync(KvRequest.Get("other"), stale));
        await Assert.ThrowsAsync<KvRejectedException>(async () => await eve.TransferLeadershipAsync());
        await using var bob = Connect("bob");
        await DeniedAsync(bob.GetAsync("mine/a"));
        await using var root = Connect("root");
        Assert.Equal("1", await root.GetStringAsync("other"));
    }

    private async Task CheckEtcdAsync()
    {
        using var http = Http("eve");
        var other = new { key = Base64("other") };
        var anonymous = await PostAsync(http, "kv/range", other);
        Assert.Contains("user name is empty", anonymous.ToString());
        var members = (await PostAsync(http, "cluster/member/list", new { })).GetProperty("members");
        Assert.Equal($"https://127.0.0.1:{_port}", members[0].GetProperty("peerURLs")[0].GetString());
        await LogInAsync(http, "eve", "apple");
        Assert.Contains("permission denied", (await PostAsync(http, "kv/range", other)).ToString());
        Assert.Contains("header", (await PostAsync(http, "kv/range", new { key = Base64("mine/a") })).ToString());
    }

    private async Task EnableAsync()
    {
        using var http = Http("root");
        var perm = new { permType = "READWRITE", key = Base64("mine/"), range_end = Base64("mine0") };
        foreach (var (path, request) in new (string, object)[]
                 {
                     ("user/add", new { name = "root", password = "secret" }),
                     ("user/add", new { name = "eve", password = "apple" }),
                     ("role/add", new { name = "owner" }),
                     ("role/grant", new { name = "owner", perm }),
                     ("user/grant", new { user = "root", role = "root" }),
                     ("user/grant", new { user = "eve", role = "owner" }),
                     ("enable", new { }),
                 })
        {
            var answer = await PostAsync(http, $"auth/{path}", request);
            Assert.True(answer.TryGetProperty("header", out _), $"{path}: {answer}");
        }
    }

    private async Task LogInAsync(HttpClient http, string name, string password)
    {
        var answer = await PostAsync(http, "auth/authenticate", new { name, password });
        http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue(answer.GetProperty("token").GetString()!);
    }

    private async Task<JsonElement> PostAsync(HttpClient http, string path, object request)
    {
        using var response = await http.PostAsJsonAsync(new Uri($"https://127.0.0.1:{_port + 1}/v3/{path}"), request);
        return await response.Content.ReadFromJsonAsync<JsonElement>();
    }

    /// <summary>Makes a gRPC call with a certificate and without a token.</summary>
    private async Task ListUsersAsync(string user)
    {
        using var client = new GrpcClient($"127.0.0.1:{_port + 1}", Tls(user));
        await client.CallAsync("/etcdserverpb.Auth/UserList", new AuthUserListRequest(), AuthUserListResponse.Parser);
    }

    private HttpClient Http(string user) => new(new SocketsHttpHandler { SslOptions = Tls(user) });

    private SslClientAuthenticationOptions Tls(string user)
    {
        using var log = new FakeLogger();
        return new TlsCredentials(_certificates.ForClients(user), log).CreateHandshake().ClientOptions("127.0.0.1");
    }

    private Clerk Connect(string user) => RaftKvClient.Connect(RaftKvClient.Options($"127.0.0.1:{_port}") with
    {
        OperationTimeout = TimeSpan.FromMinutes(3),
        Tls = _certificates.ForClients(user),
    });

    private NodeOptions Options()
    {
        var options = new NodeOptions
        {
            Id = 1,
            Members = { ["1"] = $"127.0.0.1:{_port}" },
            DataDirectory = _directory.File("data"),
            EtcdPort = _port + 1,
        };
        options.UseTls(_certificates.ForNodes);
        return options;
    }

    private async Task RunAsync(Func<Task> test)
    {
        using var stop = new CancellationTokenSource();
        var running = NodeHost.RunAsync(Options(), joins: false, stop.Token);
        try
        {
            using var http = Http("bob");
            await Eventually.HoldsAsync("the node listens", async () =>
            {
                try
                {
                    await PostAsync(http, "auth/status", new { });
                    return true;
                }
                catch (HttpRequestException)
                {
                    return false;
                }
            });
            await test();
        }
        finally
        {
            await stop.CancelAsync();
            Assert.Null(await running);
        }
    }
}
