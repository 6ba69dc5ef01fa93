using System.Net;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The translation of etcd's flags, variables and file.</summary>
[Collection(nameof(RealProcesses))]
public sealed class EtcdFlagTests : IDisposable
{
    private const string Three = "a=http://a:2380,b=http://b:2380,c=http://c:2380";
    private const string Peers = "--listen-peer-urls=https://[::1]:2380 --initial-advertise-peer-urls=https://a:2380";
    private const string Clients = "--listen-client-urls=https://10.0.0.1:2379 --advertise-client-urls=https://a:2379";

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Without_flags_it_has_the_defaults_of_etcd()
    {
        var settings = Translate("");

        var options = settings.Options;
        Assert.Equal(("default.etcd", "localhost:2380"), (options.DataDirectory, options.Members["1"]));
        Assert.True(options is { ElectionTimeoutMs: 1000, HeartbeatIntervalMs: 100, MaxHistoryMegabytes: 0 });
        Assert.InRange(options.ToServerOptions().KeyValue.Limits.MaxStoreBytes, 1, 2L << 30);
        Assert.Equal([(IPEndPoint.Parse("127.0.0.1:2379"), false)], settings.ClientListeners);
        Assert.Equal((true, "http://localhost:2379"), (settings.Plan.IsNew, settings.Plan.Profile.ClientUrls));
        Assert.Empty(settings.Remarks);
    }

    [Fact]
    public void The_flags_of_kubeadm_give_each_port_its_certificate()
    {
        var settings = Translate(
            "--advertise-client-urls=https://10.0.0.1:2379 --cert-file=server.crt --client-cert-auth=true --name=cp1 "
            + "--feature-gates=InitialCorruptCheck=true --initial-advertise-peer-urls=https://10.0.0.1:2380 "
            + "--initial-cluster=cp1=https://10.0.0.1:2380 --key-file=server.key --snapshot-count=10000 "
            + "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379 --peer-cert-file=peer.crt "
            + "--listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://10.0.0.1:2380 "
            + "--peer-client-cert-auth=true --peer-key-file=peer.key --peer-trusted-ca-file=ca.crt "
            + "--trusted-ca-file=ca.crt --watch-progress-notify-interval=5s");

        Assert.Equal(["127.0.0.1:2379", "10.0.0.1:2379"], settings.ClientListeners.Select(each => $"{each.EndPoint}"));
        Assert.Equal([IPEndPoint.Parse("127.0.0.1:2381")], settings.MetricsListeners);
        Assert.Equal(("server.crt", "peer.crt"), (settings.ClientTls!.CertFile, settings.PeerTls!.CertFile));
        Assert.True(settings is { ClientTls.RequiresCertificate: true, PeerTls.RequiresCertificate: true });
        Assert.True(settings is { CertificatesLogIn: true, Plan.Profile: { Name: "cp1", UsesTls: true } });
        Assert.Equal(["--feature-gates"], settings.Remarks.Select(remark => remark.Split(" has no effect. ")[0]));
    }

    [Theory]
    [InlineData("", false, 0)]
    [InlineData("--log-format=json", true, 0)]
    [InlineData("--log-format=console", false, 0)]
    [InlineData("--log-format=xml", false, 1)]
    public void Only_an_explicit_flag_makes_the_log_JSON(string flags, bool isJson, int warnings)
    {
        var settings = Translate(flags);

        Assert.Equal((isJson, warnings), (settings.Options.LogFormat == LogFormat.Json, settings.Remarks.Count()));
    }

    [Theory]
    [InlineData("--auth-token=simple --auth-token-ttl=9", 9, false)]
    [InlineData("--auth-token=jwt,priv-key=k,sign-method=RS256,ttl=1m30s --auth-token-ttl=9", 90, true)]
    [InlineData("--auth-token=jwt,priv-key=k,sign-method=RS256", 300, true)]
    public void A_signed_token_has_a_fixed_life(string flags, int seconds, bool isFixed)
    {
        var settings = Translate(flags);

        Assert.Equal((TimeSpan.FromSeconds(seconds), isFixed), (settings.TokenTtl, settings.TokensHaveFixedLife));
    }

    [Theory]
    [InlineData("--auth-token=jwt,pub-key=k,sign-method=RS256", "without priv-key")]
    [InlineData("--auth-token=jwt,priv-key=k,ttl=soon", "a positive duration")]
    [InlineData("--auth-token=other", "must be simple or jwt")]
    [InlineData("--bcrypt-cost=17", "--bcrypt-cost")]
    public void A_protection_that_cannot_be_given_is_refused(string flags, string problem) =>
        Assert.Contains(problem, Assert.Throws<UsageException>(() => Translate(flags)).Message);

    [Fact]
    public void A_tab_in_the_file_is_reported_in_its_line()
    {
        var file = WriteFile("name: a\ndata-dir: b\nclient-transport-security:\n\tclient-cert-auth: false\n");

        var problem = Assert.Throws<UsageException>(() => Translate($"--config-file={file}"));

        Assert.StartsWith("Line 4 ", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_variables_of_a_chart_work_and_no_secret_is_logged()
    {
        var settings = Translate(
            "", "ETCD_NAME=b", $"ETCD_INITIAL_CLUSTER={Three}", "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://b:2380",
            "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380", "ETCD_INITIAL_CLUSTER_STATE=existing", "ETCD_AUTO_TLS=false",
            "ETCD_TRUSTED_CA_FILE=", "ETCD_ROOT_PASSWORD=secret", "ETCD_AUTH_TOKEN=jwt,priv-key=secret",
            "ETCD_QUOTA_BACKEND_BYTES=4294967297", "ETCD_LOG_LEVEL=warn", "ETCDCTL_API=3");

        var options = settings.Options;
        Assert.Equal((2, 4097, LogLevel.Warning), (options.Id, options.MaxStoreMegabytes, options.LogLevel));
        Assert.Equal((false, 3), (settings.Plan.IsNew, settings.Plan.Initial.Members.Count));
        Assert.Equal(["ETCD_ROOT_PASSWORD", "The"], settings.Remarks.Select(one => one.Split()[0]));
        Assert.DoesNotContain("secret", string.Concat(settings.Remarks), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-election-timeout 2000")]
    [InlineData("--election-timeout=1 -election-timeout=2_000 --")]
    [InlineData("--pre-vote --election-timeout 0x7d0 --debug=F --grpc-keepalive-timeout 1m.5s")]
    [InlineData("--name --version --election-timeout=03720")]
    public void Flags_have_the_syntax_of_Go(string flags) =>
        Assert.Equal(2000, Translate(flags).Options.ElectionTimeoutMs);

    [Theory]
    [InlineData("--auto-compaction-retention=2", 7200, 0)]
    [InlineData("--auto-compaction-retention=1h30m --auto-compaction-mode=", 5400, 0)]
    [InlineData("--auto-compaction-retention=1500ms", 2, 0)]
    [InlineData("--auto-compaction-retention=1000 --auto-compaction-mode=revision", 0, 1000)]
    public void Retention_is_hours_a_duration_or_revisions(string flags, int seconds, int revisions)
    {
        var options = Translate(flags).Options;
        Assert.Equal((seconds, revisions), (options.KeepHistorySeconds, options.KeepRevisions));
    }

    [Theory]
    [InlineData("--data-dri=x", "etcd has no flag --data-dri")]
    [InlineData("--client-cert-auth false", "'false' is not a flag")]
    [InlineData("--name", "--name needs a value")]
    [InlineData("--pre-vote=yes", "--pre-vote must be true or false")]
    [InlineData("--snapshot-count=09", "must be a whole number")]
    [InlineData("--corrupt-check-time=5", "must be a duration")]
    [InlineData("--heartbeat-interval=201", "--heartbeat-interval must be from 1 to 200")]
    [InlineData("--client-crl-file=crl", "--client-crl-file cannot be honoured")]
    [InlineData($"{Peers} --peer-auto-tls --peer-cert-allowed-cn=etcd", "cannot check the allowed names")]
    [InlineData("--initial-cluster-state=old", "must be new or existing")]
    [InlineData("--auto-compaction-retention=-1h", "must be a number of hours")]
    [InlineData("--listen-client-urls=http://127.0.0.1:1", "needs --advertise-client-urls")]
    [InlineData("--listen-peer-urls=http://db1:2380", "needs an IP address or localhost")]
    [InlineData("--listen-peer-urls=unix://socket:1", "needs http://HOST:PORT")]
    [InlineData("--listen-peer-urls=https://127.0.0.1:2380", "must have the scheme of")]
    [InlineData($"--initial-cluster={Three}", "has no member with this one's --name, default")]
    [InlineData($"--initial-cluster={Three} --name=a", "has a=http://a:2380, but")]
    [InlineData("--initial-cluster=default=http://localhost:2380,b=https://b:1", "mixes http and https")]
    [InlineData("--initial-cluster=default=http://localhost:2380,b=http://LOCALHOST:2380", "has two members at")]
    [InlineData("--name=a\nb", "no control character")]
    [InlineData($"{Clients} --cert-file=c --key-file=k --client-cert-auth", "needs --trusted-ca-file")]
    [InlineData($"{Clients} --cert-file=c --key-file=k --cipher-suites=1", "the unknown name '1'")]
    public void A_mistake_is_refused_with_its_cause(string flags, string cause) =>
        Assert.Contains(cause, Assert.Throws<UsageException>(() => Translate(flags)).Message);

    [Fact]
    public void A_flag_and_its_variable_together_are_refused_as_in_etcd() => Assert.Contains(
        "Both --name and ETCD_NAME", Assert.Throws<UsageException>(() => Translate("--name=a", "ETCD_NAME=a")).Message);

    [Fact]
    public void All_founders_derive_the_same_cluster_unless_their_tokens_differ()
    {
        var first = InitialCluster.Parse("a", Three, "http://a:2380", null);
        var last = InitialCluster.Parse("c", string.Join(',', Three.Split(',').Reverse()), "http://c:2380", null);
        var other = InitialCluster.Parse("a", Three, "http://a:2380", "another");

        Assert.Equal(first.Founders, last.Founders);
        Assert.Equal((1, 3), (first.Self.Value, last.Self.Value));
        Assert.NotEqual(first.Founders.Founding, other.Founders.Founding);
    }

    [Fact]
    public void The_first_members_are_ignored_once_there_is_data()
    {
        File.WriteAllText(_directory.File("wal-0000000000000001.log"), "");
        var plan = Translate($"--data-dir={_directory.Path} --initial-cluster={Three} --name=d").Plan;
        Assert.True(plan is { IsNew: false, LacksAddress: true, Profile.Name: "d" });
    }

    [Fact]
    public void The_folder_member_of_etcd_is_not_taken_for_an_empty_directory()
    {
        Directory.CreateDirectory(_directory.File("snap"));
        File.WriteAllText(_directory.File("snap/db"), "");
        var refusal = Assert.Throws<UsageException>(() => Translate($"--data-dir={_directory.Path}"));
        Assert.Contains("has the data of etcd", refusal.Message);
    }

    [Fact]
    public async Task The_directory_of_etcd_is_refused_and_stays_as_it_is()
    {
        Directory.CreateDirectory(_directory.File("member/wal"));
        using var error = new StringWriter();

        var code = await NodeCommandLine.RunAsync(["etcd", "-data-dir", _directory.Path], TextWriter.Null, error);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains("raftkv snapshot restore", $"{error}");
        Assert.Contains("`raftkv etcd --help`", $"{error}");
        Assert.Equal([_directory.File("member")], Directory.GetFileSystemEntries(_directory.Path));
    }

    [Fact]
    public void A_file_replaces_all_flags_and_variables()
    {
        var file = WriteFile("""
            name: 'filed'
            wal-dir:
            proxy: 'off'
            grpc-keepalive-timeout: 20000000000
            log-outputs: [stderr]
            listen-client-urls: https://127.0.0.1:2379
            advertise-client-urls: https://a:2379
            tls-min-version: TLS1.3
            client-transport-security: {cert-file: c, key-file: k, trusted-ca-file: ca, client-cert-auth: yes}
            peer-transport-security:
              auto-tls: false
            """);

        var settings = Translate("--name=flag --election-timeout=5000", $"ETCD_CONFIG_FILE={file}", "ETCD_NAME=other");

        Assert.Equal(("filed.etcd", 1000), (settings.Options.DataDirectory, settings.Options.ElectionTimeoutMs));
        Assert.Equal((true, (int)SslProtocols.Tls13), (settings.CertificatesLogIn, settings.ClientTls!.Versions));
    }

    [Theory]
    [InlineData("name: a\ndata-dri: b", "data-dri in line 2")]
    [InlineData("peer-transport-security:\n  ca-file: ca.pem", "resembles one of TLS")]
    [InlineData("client-transport:\n  cert-file: c", "resembles one of TLS")]
    [InlineData("data_dir: /var/lib/etcd", "Did you mean data-dir?")]
    [InlineData("discovery-config: {client: {endpoints: [a]}}", "cannot be honoured")]
    [InlineData("quota-backend-bytes: 1.5", "must be a whole number")]
    [InlineData("name: *nothing", "is not valid YAML")]
    [InlineData("name: {{ x }}", "put a value with braces in quotes")]
    [InlineData("initial-cluster-state: new\n  password=secret", "goes on in the next line")]
    [InlineData("name: {a: b}", "must be a value")]
    [InlineData("name=a", "`name: value`")]
    [InlineData("name: [[[[[[[[[[a]]]]]]]]]]", "levels")]
    public void A_mistake_in_the_file_is_refused_with_its_cause(string text, string cause) => Assert.Contains(
        cause, Assert.Throws<UsageException>(() => Translate($"--config-file={WriteFile(text)}")).Message);

    [Theory]
    [InlineData("Election-Timeout: 2000")]
    [InlineData("election-timeout: 2e+03")]
    [InlineData("election-timeout: 2_000\n---\nelection-timeout: 1")]
    [InlineData("election-timeout: 3000\nelection-timeout: 2000")]
    [InlineData("x-timing: &timing {election-timeout: 2000, cert-file: c}\n<<: *timing")]
    [InlineData("{\n\t\"election-timeout\": 2000,\n\t\"socket-options\": {\"reuse-port\": true}\n}")]
    [InlineData("election-timeout: 2000\nclient-transport-security:\n  ca-file:\nlisten-client-urls: http://[::1]:1")]
    public void A_file_has_the_YAML_of_etcd(string text) =>
        Assert.Equal(2000, Translate($"--config-file={WriteFile(text)}").Options.ElectionTimeoutMs);

    [Fact]
    public void An_unknown_name_in_the_file_gets_a_suggestion() => Assert.Contains(
        Translate($"--config-file={WriteFile("hartbeat-interval: 200")}").Remarks,
        remark => remark.EndsWith("has no effect. Did you mean heartbeat-interval?", StringComparison.Ordinal));

    [Theory]
    [InlineData("--max-request-bytes=33554432", "lowered from 33554432 to 10485760")]
    [InlineData("--max-txn-ops=20000", "lowered from 20000 to 10000")]
    [InlineData("--force-new-cluster", "run `raftkv recover`")]
    [InlineData("--enable-v2", "no v2 API")]
    [InlineData("-vv --snapshot=5", "etcd ignores it")]
    [InlineData("--initial-advertise-peer-urls=http://127.0.0.1:1,http://b:1", "reach this one at http://b:1")]
    [InlineData("--auto-compaction-mode=revision --auto-compaction-retention=1h", "needs a number")]
    [InlineData($"{Peers} --peer-auto-tls", "proves no identity")]
    public void A_setting_that_is_safe_to_bend_gets_a_warning(string flags, string warning) =>
        Assert.Contains(Translate(flags).Remarks, remark => remark.Contains(warning, StringComparison.Ordinal));

    [Fact]
    public void No_certificate_logs_in_that_nobody_has_verified() =>
        Assert.False(Translate($"{Clients} --auto-tls --client-cert-auth").CertificatesLogIn);

    [Fact]
    public void A_path_in_Latin_1_is_refused_in_a_file_a_flag_and_a_variable()
    {
        var file = _directory.File("etcd.yaml");
        File.WriteAllText(file, "name: a\ndata-dir: données", System.Text.Encoding.Latin1);

        Assert.Contains($"data-dir in line 2 of {file} is not UTF-8", Refusal($"--config-file={file}"));
        // The runtime has replaced the byte before the program sees it.
        Assert.Contains("--wal-dir is not UTF-8", Refusal("--wal-dir=donn\uFFFDes"));
        Assert.Contains("ETCD_DATA_DIR is not UTF-8", Refusal("", "ETCD_DATA_DIR=donn\uFFFDes"));
    }

    private static string Refusal(string flags, params string[] variables) =>
        Assert.Throws<UsageException>(() => Translate(flags, variables)).Message;

    private static EtcdSettings Translate(string flags, params string[] variables) => new(EtcdArguments.Parse(
        flags.Split(' ', StringSplitOptions.RemoveEmptyEntries),
        variables.Select(variable => variable.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1])));

    private string WriteFile(string text)
    {
        File.WriteAllText(_directory.File("etcd.yaml"), text);
        return _directory.File("etcd.yaml");
    }
}
