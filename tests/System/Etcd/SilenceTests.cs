using System.Net;
using RaftKv.Node.Commands;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A real process of <c>raftkv etcd</c> says what has happened to its directory.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class SilenceTests : IDisposable
{
    private const string Root = "--user=root:secret";

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);

    private string Data => _directory.File("data");

    private string Url => $"http://127.0.0.1:{_port}";

    private string Peer => $"127.0.0.1:{_port + 1}";

    private string[] Flags =>
    [
        $"--data-dir={Data}", $"--listen-client-urls={Url}", $"--advertise-client-urls={Url}",
        $"--listen-peer-urls=http://{Peer}", $"--initial-advertise-peer-urls=http://{Peer}",
        $"--initial-cluster=default=http://{Peer}",
    ];

    public void Dispose() => _directory.Dispose();

    [EtcdctlFact]
    public async Task A_member_without_its_log_stays_alive_for_both_kinds_of_backup()
    {
        using var member = await StartAsync();
        await FillAsync();

        Array.ForEach(Directory.GetFiles(Data, "wal-*"), File.Delete);

        await member.PrintsAsync("has lost its files");
        using var http = new HttpClient();
        using var ready = await http.GetAsync(new Uri($"{Url}/readyz"));
        using var live = await http.GetAsync(new Uri($"{Url}/livez"));
        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK), (ready.StatusCode, live.StatusCode));
        await AskAsync("snapshot", "save", _directory.File("etcd"), Root);
        Assert.Contains(
            "WARNING", await RunAsync("snapshot", "save", _directory.File("own"), "--endpoints", Peer, Root));
        foreach (var backup in (string[])["etcd", "own"])
            Assert.Contains("authentication is on", await RunAsync("snapshot", "verify", _directory.File(backup)));
    }

    [EtcdctlFact]
    public async Task A_salvage_says_that_authentication_is_off_if_it_has_lost_root() =>
        await SalvageAsync(FillAsync, "Authentication is OFF");

    [EtcdctlFact]
    public async Task A_salvage_leaves_authentication_on_if_it_has_root() => await SalvageAsync(
        async () =>
        {
            await AskAsync("user", "add", "root:secret");
            await AskAsync("user", "grant-role", "root", "root");
            await AskAsync("put", "marker", "value");
            await AskAsync("auth", "enable");
        },
        "Authentication is on");

    [EtcdctlFact]
    public async Task A_salvage_turns_authentication_off_on_request() => await SalvageAsync(
        async () =>
        {
            await AskAsync("user", "add", "root", "--no-password");
            await AskAsync("user", "grant-role", "root", "root");
            await FillAsync();
        },
        "Authentication is OFF",
        "--disable-auth");

    private async Task SalvageAsync(Func<Task> fill, string state, params string[] flags)
    {
        using (var member = await StartAsync())
        {
            await fill();
            await member.EndAsync();
        }

        var path = Directory.GetFiles(Data, "*.log").Single();
        var log = await File.ReadAllBytesAsync(path);
        log.AsSpan(log.AsSpan().IndexOf("marker"u8)).Clear();
        await File.WriteAllBytesAsync(path, log);

        var said = await RunAsync(
            ["recover", "--id=1", $"--member=1={Peer}", $"--data-directory={Data}", "--accept-data-loss", .. flags]);

        Assert.Contains(state, said);
        using var salvaged = await StartAsync();
        await salvaged.PrintsAsync(state);
    }

    [Theory]
    [InlineData("member")]
    [InlineData("member/snap")]
    public async Task The_note_of_an_older_release_is_refused_without_data_and_deleted_beside_it(string name)
    {
        const string Note =
            "This directory has the data of RaftKv. This file keeps etcd from serving an empty store here.\n"
            + "To go back to etcd, save a snapshot, move the whole directory away, and restore the snapshot.\n";
        var path = Path.Combine(Data, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllTextAsync(path, Note);
        using (var copy = new ProgramProcess(["etcd", .. Flags]))
        {
            await copy.PrintsAsync("is no backup");
            Assert.Equal(ExitCode.Usage, await copy.ExitCodeAsync());
        }

        Assert.Single(Directory.GetFiles(Data, "*", SearchOption.AllDirectories));
        foreach (var text in (string[])[Note.ToUpperInvariant(), Note])
        {
            await File.WriteAllTextAsync(path, text);
            using var member = await StartAsync();
            await member.EndAsync();
            Assert.Equal(text != Note, File.Exists(path));
        }
    }

    [Fact]
    public async Task A_directory_with_both_stores_gets_no_advice_to_restore_that_of_etcd()
    {
        await RunAsync("init", "--id=1", $"--member=1={Peer}", $"--data-directory={Data}");
        Directory.CreateDirectory(Path.Combine(Data, "member", "snap"));
        using var error = new StringWriter();

        var code = await NodeCommandLine.RunAsync(["etcd", .. Flags], TextWriter.Null, error);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains("two stores", $"{error}");
        Assert.DoesNotContain("restore", $"{error}");
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        var code = await NodeCommandLine.RunAsync(arguments, output, output);
        Assert.True(code == ExitCode.Good, $"{output}");
        return $"{output}";
    }

    private async Task<ProgramProcess> StartAsync(params string[] more)
    {
        var member = new ProgramProcess(["etcd", .. Flags, .. more]);
        await member.PrintsAsync("serves at");
        return member;
    }

    private Task<string> AskAsync(params string[] arguments) =>
        Etcdctl.RunAsync(Url, "", [.. arguments, "--command-timeout=60s", "--dial-timeout=30s"]);

    private async Task FillAsync()
    {
        await AskAsync("put", "marker", "value");
        await AskAsync("user", "add", "root:secret");
        await AskAsync("auth", "enable");
    }
}
