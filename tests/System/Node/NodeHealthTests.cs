using System.Net.Sockets;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The ports of a real node and <c>client status</c> report the same faults.</summary>
[Collection(nameof(RealProcesses))]
public sealed class NodeHealthTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(1) };
    private readonly int _port = LoopbackPorts.First(4);
    private readonly NodeOptions _options;

    public NodeHealthTests() => _options = new NodeOptions
    {
        Id = 1,
        Members = { ["1"] = $"127.0.0.1:{_port}" },
        DataDirectory = _directory.File("data"),
        HttpPort = _port + 1,
        EtcdPort = _port + 2,
    };

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_full_etcd_port_fails_the_health_check_until_there_is_room()
    {
        _options.EtcdMaxConnections = 2;
        await NodeHost.InitAsync(_options);
        await RunAsync(async () =>
        {
            await AnswersAsync(_options.HttpPort, "readyz", 200, "[+]ports ok");
            using (TcpClient first = new("127.0.0.1", _options.EtcdPort), second = new("127.0.0.1", _options.EtcdPort))
            {
                await AnswersAsync(_options.HttpPort, "health", 503, "all 2 are in use; raise EtcdMaxConnections");
                await AnswersAsync(_options.EtcdPort, "health", 503, "all 2 are in use; raise EtcdMaxConnections");
                await StatusSaysAsync(_port, ExitCode.Failed, "node 1: the etcd port");
            }

            await AnswersAsync(_options.EtcdPort, "readyz", 200, "[+]ports ok");
            await StatusSaysAsync(_port, ExitCode.Good, "leader");
        });
    }

    [Fact]
    public async Task Another_address_is_a_fault_on_every_port_but_another_listen_address_is_not()
    {
        await NodeHost.InitAsync(_options);
        var other = $"127.0.0.1:{_port + 3}";
        _options.ListenAddress = other;
        await RunAsync(async () =>
        {
            await AnswersAsync(_options.EtcdPort, "health", 200, "\"health\":\"true\"");
            await StatusSaysAsync(_port + 3, ExitCode.Good, "leader");
        });
        (_options.ListenAddress, _options.Members["1"]) = ("", other);
        await RunAsync(async () =>
        {
            foreach (var port in (int[])[_options.HttpPort, _options.EtcdPort])
                await AnswersAsync(port, "health", 503, $"the cluster knows node 1 at 127.0.0.1:{_port}");
            await StatusSaysAsync(_port + 3, ExitCode.Failed, $"`client member move 1 {other}`");
        });
    }

    [Theory]
    [InlineData(350, 200, ExitCode.Good, "node.crt expires within 15 d")]
    [InlineData(400, 503, ExitCode.Failed, "it has expired")]
    public async Task An_old_certificate_is_reported(int ageDays, int status, int exitCode, string remark)
    {
        using var old = new TestCertificates(ageDays);
        _options.UseTls(old.Nodes);
        _options.LogDirectory = _directory.File("logs");
        await NodeHost.InitAsync(_options);
        await RunAsync(async () =>
        {
            await AnswersAsync(_options.HttpPort, "readyz", status, status == 200 ? "[+]cert" : "crt expired at");
            var metrics = new MetricsText((await GetAsync(_options.HttpPort, "metrics")).Text);
            var end = DateTimeOffset.UtcNow.AddDays(365 - ageDays).ToUnixTimeSeconds();
            Assert.InRange(metrics["raftkv_certificate_expiry_timestamp_seconds"], end - 3600, end);
            var client = old.Clients;
            await StatusSaysAsync(
                _port, exitCode, remark, "--cacert", client.CaFile, "--cert", client.CertFile, "--key", client.KeyFile);
        });
        var log = await File.ReadAllTextAsync(Directory.GetFiles(_options.LogDirectory).Single());
        Assert.Contains("node.crt expire", log, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("db1.example", false)]
    [InlineData("127.0.0.1", true)]
    public async Task A_node_keeps_its_certificate_when_the_next_one_would_cut_it_off(string host, bool hasOtherIssuer)
    {
        using var certificates = new TestCertificates();
        using var other = new TestCertificates(hosts: host);
        _options.UseTls(certificates.Nodes);
        await NodeHost.InitAsync(_options);
        await RunAsync(async () =>
        {
            await AnswersAsync(_options.HttpPort, "readyz", 200, "[+]cert");
            File.Delete(certificates.Nodes.CertFile);
            if (hasOtherIssuer)
            {
                File.Copy(other.Nodes.CertFile, certificates.Nodes.CertFile);
                File.Copy(other.Nodes.KeyFile, certificates.Nodes.KeyFile, overwrite: true);
            }
            else
            {
                certificates.Set.Create([host], []);
            }

            var client = certificates.Clients;
            await StatusSaysAsync(
                _port, ExitCode.Good, "goes on with its previous certificates",
                "--cacert", client.CaFile, "--cert", client.CertFile, "--key", client.KeyFile);
        });
    }

    [Fact]
    public async Task A_certificate_for_another_host_is_a_fault()
    {
        using var elsewhere = new TestCertificates(hosts: "db1.example");
        _options.UseTls(elsewhere.Nodes);
        await NodeHost.InitAsync(_options);
        await RunAsync(() => AnswersAsync(_options.HttpPort, "readyz", 503, "does not name this node's host, 127.0"));
    }

    [Theory]
    [InlineData("1.3.6.1.5.5.7.3.1", "nodes", 1, 200, "[+]certificate ok")]
    [InlineData("1.3.6.1.5.5.7.3.1", "nodes", 2, 503, "lacks the extended key usage clientAuth")]
    [InlineData("1.3.6.1.5.5.7.3.2", "nodes", 1, 503, "lacks the extended key usage serverAuth")]
    [InlineData(null, "top", 2, 503, "lacks its intermediate CA")]
    [InlineData(null, "nodes", 2, 503, "[+]certificate ok")]
    public async Task A_certificate_that_others_refuse_is_a_fault(
        string? usage, string caFile, int members, int status, string line)
    {
        using var company = new CompanyCertificates();
        company.Issue("top", null);
        company.Issue("nodes", "top");
        company.Issue("a.node", "nodes", usage: usage);
        _options.UseTls(company.Files(caFile, "a.node"));
        if (members > 1)
            _options.Members["2"] = $"127.0.0.1:{_port + 3}";
        _options.LogDirectory = _directory.File("logs");
        await NodeHost.InitAsync(_options);
        await RunAsync(() => AnswersAsync(_options.HttpPort, "readyz", status, line));
        var log = await File.ReadAllTextAsync(Directory.GetFiles(_options.LogDirectory).Single());
        var isFit = line.StartsWith("[+]", StringComparison.Ordinal);
        Assert.Equal(!isFit, log.Contains(isFit ? "replace the file" : line, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("0.0.0.0", "", true)]
    [InlineData("0.0.0.0", "client-ca.crt", false)]
    [InlineData("127.0.0.1", "", false)]
    public void A_port_that_is_open_to_clients_without_certificates_is_refused(
        string etcdAddress, string clientCaFile, bool isRefused)
    {
        (_options.EtcdAddress, _options.CaFile, _options.ClientCaFile) = (etcdAddress, "ca.crt", clientCaFile);
        Assert.Equal(isRefused, _options.PlaintextProblem()?.Contains("ClientCaFile") == true);
        _options.AllowPlaintext = true;
        Assert.Null(_options.PlaintextProblem());
    }

    [Theory]
    [InlineData("::1", "[::1]:7001", "http://[::1]:2379")]
    [InlineData("::", "[fd00::1]:7001", "http://[fd00::1]:2379")]
    [InlineData("0.0.0.0", "db1:7001", "http://db1:2379")]
    public void The_etcd_address_is_advertised_as_a_URL(string etcdAddress, string member, string url)
    {
        (_options.EtcdAddress, _options.EtcdPort, _options.Members["1"]) = (etcdAddress, 2379, member);
        Assert.Equal(url, _options.Etcd()!.Url);
    }

    [Theory]
    [InlineData("0.0.0.0", "0.0.0.0:7001", true)]
    [InlineData("::", "[::]:7001", true)]
    [InlineData("[::1]:8001", "[::1]:8001", false)]
    [InlineData("localhost:8001", "localhost:8001", false)]
    public void The_listen_address_decides_whether_plain_text_is_exposed(string given, string used, bool isExposed)
    {
        (_options.ListenAddress, _options.Members["1"]) = (given, "127.0.0.1:7001");
        Assert.Equal(used, _options.ToServerOptions().ListenAddress);
        Assert.Equal(isExposed, _options.PlaintextProblem() is not null);
    }

    private static async Task StatusSaysAsync(int port, int exitCode, string text, params string[] more)
    {
        using var output = new StringWriter();
        var code = await NodeCommandLine.RunAsync(
            ["client", "--endpoints", $"127.0.0.1:{port}", "--timeout", "60", .. more, "status"], output, output);
        Assert.Contains(text, $"{output}", StringComparison.Ordinal);
        Assert.Equal(exitCode, code);
    }

    private async Task RunAsync(Func<Task> test)
    {
        using var stop = new CancellationTokenSource();
        var running = NodeHost.RunAsync(_options, joins: false, stop.Token);
        try
        {
            await test();
        }
        finally
        {
            await stop.CancelAsync();
            Assert.Null(await running);
        }
    }

    private async Task<(int Status, string Text)> GetAsync(int port, string page)
    {
        using var answer = await _http.GetAsync(new Uri($"http://127.0.0.1:{port}/{page}"));
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    private Task AnswersAsync(int port, string page, int status, string text) =>
        Eventually.HoldsAsync($"/{page} answers {status} with '{text}'", async () =>
        {
            try
            {
                var answer = await GetAsync(port, page);
                return answer.Status == status && answer.Text.Contains(text, StringComparison.Ordinal);
            }
            catch (HttpRequestException)
            {
                // The node is still starting.
                return false;
            }
        });
}
