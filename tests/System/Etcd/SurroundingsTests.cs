using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Etcd.Protocol;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A real member among other software: proxies, collectors of logs, and a company's certificates.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class SurroundingsTests : IDisposable
{
    private const string Serves = "serves at";
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuth = "1.3.6.1.5.5.7.3.2";

    private readonly TemporaryDirectory _directory = new();
    private readonly CompanyCertificates _certificates = new();
    private readonly int _port = LoopbackPorts.First(4);

    public SurroundingsTests()
    {
        _certificates.Issue("peers", null);
        _certificates.Issue("clients", "peers");
        _certificates.Issue("server.crt", "peers", usage: ServerAuth);
        _certificates.Issue("dialer.crt", "peers", usage: ClientAuth, host: "127.0.0.9");
        _certificates.Issue("user.crt", "clients", usage: ClientAuth);
    }

    public void Dispose()
    {
        _directory.Dispose();
        _certificates.Dispose();
    }

    [ProxyFact("nginx")]
    public Task Errors_pass_through_nginx() => CallThroughAsync("nginx", ["-e", "stderr", "-c"], $$"""
        daemon off; master_process off; pid {{_directory.File("pid")}}; error_log stderr; events {}
        http {
            access_log off;
            client_body_temp_path {{_directory.Path}}; proxy_temp_path {{_directory.Path}};
            fastcgi_temp_path {{_directory.Path}}; uwsgi_temp_path {{_directory.Path}};
            scgi_temp_path {{_directory.Path}};
            server { listen {{Address(2)}} http2; location / { grpc_pass grpc://{{Address(0)}}; } }
        }
        """);

    [ProxyFact("haproxy")]
    public Task Errors_pass_through_HAProxy() => CallThroughAsync("haproxy", ["-db", "-n", "20", "-f"], $"""
        listen etcd
            mode http
            bind {Address(2)} proto h2
            server a {Address(0)} proto h2

        """);

    [Fact]
    public async Task An_orderly_close_of_TLS_gets_no_reset_at_either_port()
    {
        var files = _certificates.Files("peers", "server.crt");
        using var member = new ProgramProcess(
        [
            .. Member(0, "https"), $"--listen-client-urls=https://{Address(0)}", $"--cert-file={files.CertFile}",
            $"--key-file={files.KeyFile}", .. PeerFiles(),
        ]);
        await member.PrintsAsync(Serves);
        var credentials = new TlsCredentials(_certificates.Files("peers", "dialer.crt"), NullLogger.Instance);

        for (var attempt = 0; attempt < 5; attempt++)
            await CloseAsync(_port, OpenWatchAsync);
        await CloseAsync(_port + 1, _ => Task.CompletedTask);

        async Task CloseAsync(int port, Func<SslStream, Task> use)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, port);
            var raw = client.GetStream();
            await using var tls = new SslStream(raw);
            var options = credentials.CreateHandshake().ClientOptions("127.0.0.1");
            options.ApplicationProtocols = [SslApplicationProtocol.Http2];
            await tls.AuthenticateAsClientAsync(options);
            await use(tls);
            await tls.ShutdownAsync();
            client.Client.Shutdown(SocketShutdown.Send);
            Assert.Null(await Record.ExceptionAsync(() => raw.CopyToAsync(Stream.Null)));
        }
    }

    [LinuxFact]
    [SupportedOSPlatform("linux")]
    public async Task A_socket_follows_the_umask_and_the_log_stays_private_through_copytruncate()
    {
        var (socket, log) = (_directory.File("socket"), _directory.File("log"));
        using var member = StartInShell(
            "umask 007", $"--listen-client-urls=unix://{socket}", $"--log-outputs=stdout,{log}");
        await member.PrintsAsync(Serves);
        var mode = File.GetUnixFileMode(socket);
        await new FileStream(log, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite).DisposeAsync();
        await member.EndAsync();

        Assert.Multiple(
            () => Assert.Equal((UnixFileMode)0b111_111_000, mode),
            () => Assert.Equal((UnixFileMode)0b110_000_000, File.GetUnixFileMode(log)),
            () => Assert.Matches(@"^[^\0]+stopped", File.ReadAllText(log)));
    }

    [LinuxFact]
    public async Task A_member_whose_output_nobody_reads_serves_and_stops()
    {
        var (pipe, log) = (_directory.File("pipe"), _directory.File("log"));
        await File.WriteAllTextAsync(log, "");
        var fillPipe = $"mkfifo {pipe}; exec 3<>{pipe}; dd if=/dev/zero of={pipe} oflag=nonblock count=9999";
        using var member = StartInShell($"{fillPipe}; exec >&3 2>&3", $"--log-outputs=stdout,{log}");
        await Eventually.HoldsAsync(Serves, () => File.ReadAllText(log).Contains(Serves, StringComparison.Ordinal));

        using var client = new GrpcClient(Address(0));
        var request = new AuthRoleAddRequest { Name = "auditors" };
        await client.CallAsync("/etcdserverpb.Auth/RoleAdd", request, AuthRoleAddResponse.Parser);

        Assert.Equal(ExitCode.Good, await member.EndAsync());
        Assert.Contains("auditors", await File.ReadAllTextAsync(log));
    }

    [LinuxFact]
    public async Task A_log_that_is_a_fifo_gets_its_lines_when_its_reader_comes()
    {
        var fifo = _directory.File("fifo");
        using var member = StartInShell($"mkfifo {fifo}", $"--log-outputs=stdout,{fifo}");
        await member.PrintsAsync(Serves);

        using var reader = new StreamReader(new FileStream(fifo, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        var lines = reader.ReadToEndAsync();

        Assert.Equal(ExitCode.Good, await member.EndAsync());
        Assert.Contains(Serves, await lines);
    }

    [Theory]
    [InlineData("clients", "")]
    [InlineData("peers", "dialer.crt")]
    public async Task Members_dial_with_a_certificate_of_its_own_if_no_client_can_pass_for_one(
        string clientAuthority, string allowedName)
    {
        string[] flags =
        [
            .. DialingFiles(clientAuthority), $"--peer-cert-allowed-cn={allowedName}",
            $"--initial-cluster=m0=https://{Address(1)},m2=https://{Address(3)}",
        ];
        var user = _certificates.Files("peers", "user.crt clients");
        using var first = new ProgramProcess([.. Member(0, "https"), .. flags]);
        using var second = new ProgramProcess([.. Member(2, "https"), .. flags]);

        await first.PrintsAsync(Serves);
        await second.PrintsAsync(Serves);

        Assert.DoesNotContain("Others refuse this node", first.Output);
        string[] read =
        [
            "client", "--endpoints", Address(1), "--timeout", "1", "--cacert", user.CaFile, "--cert", user.CertFile,
            "--key", user.KeyFile, "members",
        ];
        Assert.NotEqual(ExitCode.Good, await NodeCommandLine.RunAsync(read, TextWriter.Null, TextWriter.Null));
    }

    [Fact]
    public async Task A_certificate_for_dialing_is_refused_if_every_client_could_pass_for_a_member()
    {
        using var member = new ProgramProcess([.. Member(0, "https"), .. DialingFiles(clientAuthority: "peers")]);

        Assert.Equal(ExitCode.Usage, await member.ExitCodeAsync());
        Assert.Contains("--peer-cert-allowed-cn", member.Output);
    }

    /// <summary>Sends the preface, empty settings and a watch of the key "k", and waits until it is created.</summary>
    private static async Task OpenWatchAsync(SslStream tls)
    {
        string[] fields =
        [
            ":method", "POST", ":scheme", "https", ":path", "/etcdserverpb.Watch/Watch", ":authority", "a",
            "content-type", "application/grpc",
        ];
        var headers = string.Concat(
            fields.Select((text, at) => $"{(at % 2 == 0 ? "\0" : "")}{(char)text.Length}{text}"));
        const string created = "\u0018\u0001";
        var (settings, request) = (Frame(4, 0, 0, ""), Frame(0, 0, 1, "\0\0\0\0\u0005\n\u0003\n\u0001k"));
        var latin = System.Text.Encoding.Latin1;
        var call = Frame(1, 4, 1, headers);
        await tls.WriteAsync(latin.GetBytes($"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n{settings}{call}{request}"));
        var buffer = new byte[1024];
        for (var seen = ""; !seen.EndsWith(created, StringComparison.Ordinal);)
            seen += latin.GetString(buffer, 0, await tls.ReadAtLeastAsync(buffer, 1));

        static string Frame(int kind, int flags, int stream, string body) =>
            $"\0\0{(char)body.Length}{(char)kind}{(char)flags}\0\0\0{(char)stream}{body}";
    }

    private async Task CallThroughAsync(string program, string[] flags, string configuration)
    {
        var file = _directory.File("proxy.conf");
        await File.WriteAllTextAsync(file, configuration);
        using var proxy = new ProgramProcess([ProxyFactAttribute.Find(program)!], [.. flags, file]);
        using var member = new ProgramProcess(Member(0));
        await member.PrintsAsync(Serves);

        Assert.Equal("OK\n", await RunAsync("put", "k", "value"));
        Assert.EndsWith("required revision is a future revision\n", await RunAsync("get", "k", "--rev=99"));
        using var watch = new Etcdctl(Address(2), "", "watch", "k", "--rev=1");
        await watch.PrintsAsync("value");
        using var client = new GrpcClient(Address(2));
        await using var empty = await client.OpenAsync(
            "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveResponse.Parser);
        empty.EndRequests();
        Assert.Null(await empty.ReadAsync());

        Task<string> RunAsync(params string[] command) =>
            Etcdctl.RunAsync(Address(2), "", [.. command, "--dial-timeout=60s", "--command-timeout=60s"]);
    }

    private string Address(int port) => $"127.0.0.1:{_port + port}";

    private string[] Member(int port, string peerScheme = "http") =>
    [
        "etcd", $"--name=m{port}", $"--data-dir={_directory.File($"m{port}")}",
        $"--listen-client-urls=http://{Address(port)}", $"--advertise-client-urls=http://{Address(port)}",
        $"--listen-peer-urls={peerScheme}://{Address(port + 1)}",
        $"--initial-advertise-peer-urls={peerScheme}://{Address(port + 1)}",
    ];

    private string[] PeerFiles()
    {
        var files = _certificates.Files("peers", "server.crt");
        return
        [
            "--peer-cert-file", files.CertFile, "--peer-key-file", files.KeyFile,
            "--peer-trusted-ca-file", files.CaFile,
        ];
    }

    private string[] DialingFiles(string clientAuthority)
    {
        var files = _certificates.Files(clientAuthority, "dialer.crt");
        return
        [
            .. PeerFiles(), "--peer-client-cert-file", files.CertFile, "--peer-client-key-file", files.KeyFile,
            "--trusted-ca-file", files.CaFile,
        ];
    }

    private ProgramProcess StartInShell(string before, params string[] flags) =>
        new(["sh", "-c", $"{before}; exec \"$@\"", "sh", .. NodeProcess.Program], [.. Member(0), .. flags]);
}
