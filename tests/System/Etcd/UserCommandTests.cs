using System.Diagnostics;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary><c>raftkv client</c> manages users and roles through the etcd API of a real node.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class UserCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Root_gives_a_user_a_prefix_and_takes_it_away_and_the_user_cannot_manage_users()
    {
        var certificates = new CertificateDirectory(_directory.File("certs"));
        certificates.Create(CertsCommand.LocalHosts, ["client", "alice"]);
        var files = certificates.ForClients("alice");
        string[] alice = ["--cacert", files.CaFile, "--cert", files.CertFile, "--key", files.KeyFile];
        using var cluster = Start("--tls", "--etcd-port", $"{_port + 1}");
        await cluster.PrintsAsync("ready after");
        await RequireAsync(
            "user add root --no-password", "user grant-role root root", "user add client --no-password",
            "user grant-role client root", "auth enable", "role add shop", "user add alice --no-password",
            "role grant-permission shop readwrite shop/ --prefix", "user grant-role alice shop",
            "role grant-permission shop read a c", "put shop/a 1", "put shop/b 2", "put shop0 3");

        Assert.Equal((0, """{"enabled":true}"""), await RunAsync("auth status --json"));
        Assert.Equal((0, "alice\nclient\nroot"), await RunAsync("user list"));
        Assert.Equal((0, "shop"), await RunAsync("user get alice"));
        Assert.Equal((0, "read\tfrom a to before c\nreadwrite\tprefix shop/"), await RunAsync("role get shop"));
        Assert.Equal(
            (1, "etcdserver: permission denied. Log in with --user NAME."),
            await RunAsync("user grant-role alice root", alice));
        Assert.Equal((1, "etcdserver: invalid auth management"), await RunAsync("user delete root"));
        Assert.Equal(2, (await RunAsync("delete shop --prefix", alice)).ExitCode);
        Assert.Equal((0, "deleted 2 keys"), await RunAsync("delete shop/ --prefix", alice));
        Assert.Equal((0, "shop0\t3"), await RunAsync("scan shop"));

        await RequireAsync("role revoke-permission shop shop/ --prefix");
        Assert.Equal(2, (await RunAsync("put shop/a 1", alice)).ExitCode);
        await RequireAsync("user revoke-role alice shop", "role delete shop", "user delete alice", "auth disable");
        Assert.Equal((1, "etcdserver: user name not found"), await RunAsync("user get alice"));
    }

    [Fact]
    public async Task A_node_needs_an_etcd_port_and_the_right_name_and_the_errors_name_their_flags()
    {
        using var cluster = Start();
        await cluster.PrintsAsync("ready after");

        Assert.Contains("--etcd-port", (await RunAsync("user list")).Text, StringComparison.Ordinal);
        Assert.Contains("--cluster-id", (await RunAsync("get a --cluster other")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Passwords_come_from_standard_input_first_for_the_login_and_then_the_new_one()
    {
        using var cluster = Start("--etcd-port", $"{_port + 1}");
        await cluster.PrintsAsync("ready after");

        await TypeAsync("user add root", "old\n");
        await RequireAsync("user grant-role root root", "auth enable");
        await TypeAsync("user passwd root --user root", "old\r\nnew:ü");

        Assert.Equal((1, "etcdserver: user name is empty. Log in with --user NAME."), await RunAsync("role add r"));
        Assert.Equal(1, (await RunAsync("user list --user root:old")).ExitCode);
        Assert.Equal((0, "root"), await RunAsync("user list --user root:new:ü"));
    }

    [Fact]
    public async Task Without_TLS_an_operator_needs_the_password_of_root()
    {
        using var cluster = Start("--etcd-port", $"{_port + 1}");
        await cluster.PrintsAsync("ready after");
        await TypeAsync("user add root", "secret\n");
        await RequireAsync("user grant-role root root");

        Assert.Matches("locks out every Clerk.*\n.*--user root", (await RunAsync("auth enable")).Text);

        foreach (var command in (string[])["put a 1", "end-tokens", $"member move 1 127.0.0.1:{_port}"])
        {
            Assert.Contains("permission denied", (await RunAsync(command)).Text, StringComparison.Ordinal);
            await RequireAsync($"{command} --user root:secret");
        }

        string[] save = ["snapshot", "save", _directory.File("backup"), "--data", _directory.Path, "--timeout", "120"];
        using var text = new StringWriter();
        Assert.Equal(1, await NodeCommandLine.RunAsync(save, text, text));
        Assert.Equal(0, await NodeCommandLine.RunAsync([.. save, "--user", "root:secret"], text, text));
    }

    private ProgramProcess Start(params string[] options) =>
        new(["cluster", "--data", _directory.Path, "--nodes", "1", "--port", $"{_port}", .. options]);

    private async Task TypeAsync(string command, string input)
    {
        string[] arguments =
        [
            typeof(NodeCommandLine).Assembly.Location, "client", .. command.Split(' '), "--timeout", "120",
            "--endpoints", $"http://127.0.0.1:{_port + 1}",
        ];
        using var client = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true })!;
        await client.StandardInput.WriteAsync(input);
        client.StandardInput.Close();
        await client.WaitForExitAsync();
        Assert.Equal(0, client.ExitCode);
    }

    private async Task RequireAsync(params string[] commands)
    {
        foreach (var command in commands)
        {
            var (exitCode, text) = await RunAsync(command);
            Assert.True(exitCode == 0, $"{command}: {text}");
        }
    }

    private async Task<(int ExitCode, string Text)> RunAsync(string command, params string[] options)
    {
        using var text = new StringWriter { NewLine = "\n" };
        var exitCode = await NodeCommandLine.RunAsync(
            ["client", .. command.Split(' '), "--data", _directory.Path, "--timeout", "120", .. options], text, text);
        return (exitCode, $"{text}".TrimEnd());
    }
}
