using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class ServeTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _variables = [];
    private readonly string _address = $"127.0.0.1:{LoopbackPorts.First(1)}";

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    public async Task A_node_stops_cleanly_and_logs_to_its_file()
    {
        Assert.Equal(0, await InitAsync());
        using (var node = Serve(1))
        {
            await node.PrintsAsync("n1 is Leader");
            Assert.Equal(0, await node.EndAsync());
        }

        var log = string.Concat(Directory.GetFiles(_directory.File("logs")).Order().Select(File.ReadAllText));
        Assert.Contains($"n1 of cluster raftkv serves at {_address}", log, StringComparison.Ordinal);
        Assert.Contains("stopped as asked", log, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task A_node_sends_the_message_that_its_systemd_unit_waits_for()
    {
        Assert.Contains("\nType=notify\n", Repository.Read("deploy/systemd/raftkv.service"), StringComparison.Ordinal);
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(_directory.File("notify")));
        _variables["NOTIFY_SOCKET"] = _directory.File("notify");
        Assert.Equal(0, await InitAsync());
        using var node = Serve(1);
        await node.PrintsAsync("serves at");
        Assert.Equal(0, await node.EndAsync());

        var message = new byte[64];
        systemd.Blocking = false;
        Assert.Equal("READY=1", Encoding.ASCII.GetString(message, 0, systemd.Receive(message)));
    }

    [Theory]
    [InlineData(2, "raftkv")]
    [InlineData(1, "other")]
    public async Task A_node_refuses_the_data_directory_of_another_node(int id, string cluster)
    {
        Assert.Equal(0, await InitAsync());
        using var stranger = Serve(id, "--cluster-id", cluster);
        Assert.Equal(2, await stranger.ExitCodeAsync());
        Assert.Contains(
            $"FTL stopped: {_directory.File("data")}: wal-", stranger.Output, StringComparison.Ordinal);
        Assert.Contains("belongs to ", stranger.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_address_in_use_is_reported()
    {
        Assert.Equal(0, await InitAsync());
        using var other = new TcpListener(IPEndPoint.Parse(_address));
        other.Start();
        using var node = Serve(1);
        Assert.Equal(1, await node.ExitCodeAsync());
        Assert.Contains(_address, node.Output, StringComparison.Ordinal);
    }

    [UnixFact]
    public async Task A_node_that_lost_its_data_does_not_start_as_a_new_node()
    {
        Assert.Equal(0, await InitAsync());
        Assert.Equal(2, await InitAsync());
        Directory.Delete(_directory.File("data"), recursive: true);
        await RefusedAsync("does not exist. If this node has run before");
        Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
        Directory.CreateDirectory(_directory.File("data"));
        await RefusedAsync("is empty. If this node has run before");
        Assert.Empty(Directory.GetFileSystemEntries(_directory.File("data")));
        await File.WriteAllTextAsync(_directory.File("data/lock"), "");
        await RefusedAsync("serve --join");

        using var joining = Serve(1, "--join");
        await joining.PrintsAsync("serves at");
        Assert.Equal(0, await joining.EndAsync());
        Assert.DoesNotContain("n1 is", joining.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.1.2.3:7001")]
    [InlineData("[::]:7001")]
    [InlineData("db1.example:7001")]
    public async Task A_node_without_TLS_does_not_listen_for_other_machines(string address)
    {
        string[] node = ["serve", "--id", "1", "--member", $"1={address}", "--data-directory", _directory.File("data")];
        var (output, error) = (new StringWriter(), new StringWriter());
        Assert.Equal(2, await NodeCommandLine.RunAsync(node, output, error));
        Assert.Contains($"Other machines can reach {address}", error.ToString());
        Assert.Contains("--allow-plaintext true", error.ToString());

        // With the option, the next problem is the missing data.
        error = new StringWriter();
        Assert.Equal(2, await NodeCommandLine.RunAsync([.. node, "--allow-plaintext", "true"], output, error));
        Assert.Contains("does not exist", error.ToString());
    }

    [Fact]
    public async Task An_unusable_log_directory_is_reported()
    {
        Assert.Equal(0, await InitAsync());
        await File.WriteAllTextAsync(_directory.File("logs"), "in the way");
        using var node = Serve(1);
        Assert.Equal(1, await node.ExitCodeAsync());
        Assert.StartsWith($"LogDirectory {_directory.File("logs")} cannot be written to", node.Output);
    }

    [Fact]
    public async Task A_damaged_log_is_reported_with_its_directory()
    {
        Assert.Equal(0, await InitAsync());
        var log = Directory.GetFiles(_directory.File("data"), "wal-*.log").Single();
        await File.WriteAllBytesAsync(log, new byte[4096]);
        using var node = Serve(1);
        Assert.Equal(1, await node.ExitCodeAsync());
        Assert.Contains(
            $"FTL stopped: {_directory.File("data")}: {Path.GetFileName(log)} is damaged at offset 0",
            node.Output, StringComparison.Ordinal);
    }

    private async Task RefusedAsync(string why)
    {
        using var node = Serve(1);
        Assert.Equal(2, await node.ExitCodeAsync());
        Assert.Contains(why, node.Output, StringComparison.Ordinal);
        Assert.Contains("add it again with a new id. To create a new cluster, use `init`", node.Output);
    }

    private Task<int> InitAsync() => NodeCommandLine.RunAsync(
        ["init", "--id", "1", "--member", $"1={_address}", "--data-directory", _directory.File("data")],
        TextWriter.Null, TextWriter.Null);

    private ProgramProcess Serve(int id, params string[] flags) => new(_variables, [
        "serve", .. flags, "--id", $"{id}", "--member", $"{id}={_address}", "--data-directory", _directory.File("data"),
        "--log-directory", _directory.File("logs"),
    ]);
}
