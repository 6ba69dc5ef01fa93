using System.Text.Json.Nodes;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary><c>watch</c>, <c>lease</c>, <c>lock</c> and <c>--json</c>, against one real node.</summary>
[Collection(nameof(RealProcesses))]
public sealed class ClientCommandTests(LocalNode node) : IClassFixture<LocalNode>, IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Reads_and_writes_print_JSON_and_keep_their_exit_codes()
    {
        var revision = (long)(await JsonAsync(0, "put", "j/a", "grün\n"))["revision"]!;
        await node.Clerk.PutAsync("j/b", new byte[] { 0xff });

        Assert.Equal((0, """{"key":"j/a","value":"grün\n"}""" + "\n"), await RunAsync("get", "j/a", "--json"));
        Assert.Equal((1, """{"key":"j/c","value":null}""" + "\n"), await RunAsync("get", "j/c", "--json"));
        Assert.EndsWith("""{"key":"j/b","valueBase64":"/w=="}""" + "\n", (await RunAsync("scan", "j/", "--json")).Text);
        Assert.Equal("grün\n", (string?)(await JsonAsync(1, "cas", "j/a", "x", "--absent"))["value"]);
        Assert.True((bool)(await JsonAsync(0, "cas", "j/c", "x", "--absent"))["swapped"]!);
        Assert.Equal("x", (string?)(await JsonAsync(1, "txn", "if", "!j/c", "else", "get:j/c"))["reads"]![0]!["value"]);
        Assert.True((long)(await JsonAsync(0, "append", "j/c", "y"))["revision"]! > revision);
        Assert.True((bool)(await JsonAsync(0, "delete", "j/c"))["deleted"]!);
        Assert.Equal("leader", (string?)(await JsonAsync(0, "members"))["role"]);
        Assert.Equal(1, (int)(await JsonAsync(0, "status"))["leader"]!);
        Assert.Equal(2, (int)(await JsonAsync(0, "demo", "--count", "2"))["writes"]!);
        Assert.Equal((2, ""), await RunAsync("get", "j/a", "--raw", "--json"));
    }

    [Fact]
    public async Task A_backup_is_described_as_JSON()
    {
        var file = _directory.File("backup");

        var saved = await SnapshotAsync("save", file, "--endpoints", node.Address, "--timeout", "120");
        var verified = await SnapshotAsync("verify", file);
        var restored = await SnapshotAsync(
            "restore", file, "--id", "5", "--member", "5=127.0.0.1:1", "--data-directory", _directory.File("new"));

        Assert.Equal(file, (string?)saved["file"]);
        Assert.Equal((long)saved["parts"]![0]!["index"]!, (long)verified["parts"]![0]!["index"]!);
        Assert.Equal("127.0.0.1:1", (string?)restored["members"]![0]!["address"]);

        static async Task<JsonNode> SnapshotAsync(params string[] words)
        {
            using var output = new StringWriter();
            Assert.Equal(0, await NodeCommandLine.RunAsync(["snapshot", .. words, "--json"], output, TextWriter.Null));
            return JsonNode.Parse($"{output}")!;
        }
    }

    [Fact]
    public async Task A_watch_prints_the_changes_of_its_key_or_prefix()
    {
        var first = await node.Clerk.PutAsync("w", "a\tb");
        var second = await node.Clerk.PutAsync("w/2", "c");
        var third = (await node.Clerk.DeleteAsync("w")).Revision;

        Assert.Equal(
            (0, $"{first}\tput\tw\ta\\tb\n{third}\tdelete\tw\n"),
            await RunAsync("watch", "w", "--rev", $"{first}", "--count", "2"));
        Assert.Equal(
            (0, $$"""{"key":"w/2","value":"c","type":"put","revision":{{second}}}""" + "\n"),
            await RunAsync("watch", "w", "--prefix", "--rev", $"{second}", "--count", "1", "--json"));
        Assert.Equal((2, ""), await RunAsync("watch", ""));
    }

    [UnixFact]
    public async Task A_revoked_lease_takes_its_keys_with_it()
    {
        var id = (await RunAsync("lease", "grant", "3000")).Text.Trim();
        Assert.Equal((0, ""), await RunAsync("put", "leased", "1", "--lease", id));

        Assert.Matches($@"^{id} has [\d.]+ of 3000 s left\nleased\n$", (await RunAsync("lease", "show", id)).Text);
        Assert.Contains(id, (await RunAsync("lease", "list")).Text.Split('\n'));
        using (var keeper = Start("lease", "keep-alive", id))
        {
            await keeper.PrintsAsync($"{id} is renewed for 3000 s");
            Assert.Equal(0, await keeper.EndAsync());
        }

        Assert.Equal((0, ""), await RunAsync("lease", "revoke", id));
        Assert.Null(await node.Clerk.GetAsync("leased"));
        Assert.Equal((1, ""), await RunAsync("lease", "keep-alive", id));
        Assert.Equal((2, ""), await RunAsync("put", "leased", "1", "--lease", id));
        Assert.Equal((2, ""), await RunAsync("lease", "show", "xyz"));
    }

    [UnixFact]
    public async Task A_lock_starts_its_program_as_a_shell_would()
    {
        const int EndedByBrokenPipe = 128 + 13;
        using var job = Start("lock", "shell", "--", "sh", "-c", "kill -PIPE $$");
        Assert.Equal(EndedByBrokenPipe, await job.ExitCodeAsync());
    }

    [UnixFact]
    public async Task A_lock_finds_its_program_in_PATH_and_not_in_the_current_directory()
    {
        using var directory = new TemporaryDirectory();
        const string Prepare = "cd \"$0\" && echo 'exit 7' >job && chmod +x job && cp job true && exec \"$@\"";
        string[] inDirectory = ["sh", "-c", Prepare, directory.Path, .. RaftKv.Node.Startup.NodeProcess.Program];
        string[] locked = ["client", "--endpoints", node.Address, "--timeout", "120", "lock", "path", "--"];

        using var inPath = new ProgramProcess(inDirectory, [.. locked, "true"]);
        Assert.Equal(0, await inPath.ExitCodeAsync());
        using var onlyHere = new ProgramProcess(inDirectory, [.. locked, "job"]);
        await onlyHere.PrintsAsync("No directory of PATH has the program 'job'");
        Assert.Equal(2, await onlyHere.ExitCodeAsync());
    }

    [UnixFact]
    public async Task A_lock_runs_one_program_at_a_time_and_returns_its_exit_code()
    {
        var token = _directory.File("token");
        string[] locked = ["lock", "job", "--ttl", "600", "--wait", "0", "--"];
        string[] program = ["sh", "-c", "echo $FENCING_TOKEN >\"$0\"; exit 7", token];
        long earlier;
        await using (var held = await node.Clerk.LockAsync("job", TimeSpan.FromMinutes(10)))
        {
            earlier = held.Token;
            Assert.Equal((1, ""), await RunAsync([.. locked, .. program]));
            Assert.False(File.Exists(token));
        }

        Assert.Equal((2, ""), await RunAsync([.. locked, _directory.File("no-such-program")]));
        Assert.Equal((7, ""), await RunAsync([.. locked, .. program]));
        Assert.True((long)JsonNode.Parse(await File.ReadAllTextAsync(token))! > earlier);
        Assert.Empty((await node.Clerk.ScanAsync(new KvScan { Prefix = "job/" })).Items);
    }

    [UnixFact]
    public async Task A_program_is_killed_when_its_lock_is_lost()
    {
        using var holder = Start("lock", "lost", "--ttl", "9", "--", "sh", "-c", "echo pid $$.; exec sleep 600");
        await holder.PrintsAsync(".");
        var program = (int)JsonNode.Parse(holder.Output.Split(' ', '.')[1])!;

        var owner = Assert.Single((await node.Clerk.ScanAsync(new KvScan { Prefix = "lost/" })).Items);
        await node.Clerk.RevokeLeaseAsync(owner.Lease);

        Assert.Equal(1, await holder.ExitCodeAsync());
        Assert.Contains("The lock 'lost' is lost", holder.Output, StringComparison.Ordinal);
        Assert.False(ProgramProcess.IsRunning(program));
    }

    [UnixFact]
    public async Task A_lock_says_that_its_command_is_missing_and_is_held_all_the_same()
    {
        using var holder = Start("lock", "unset", "--json", "--");
        await holder.PrintsAsync("token");

        Assert.Single((await node.Clerk.ScanAsync("unset/")).Items);
        Assert.Equal(0, await holder.EndAsync());
        Assert.Contains("No command was given", holder.Output);
    }

    [UnixFact]
    public async Task A_program_gets_SIGTERM_and_keeps_the_lock_until_it_has_ended()
    {
        const string Job = """
            trap 'echo stopping; for i in $(seq 1200); do [ -e "$0" ] && exit 5; sleep 0.1; done' TERM
            echo begun; for i in $(seq 1200); do sleep 0.1; done
            """;
        var mayEnd = _directory.File("may-end");
        using var holder = Start("lock", "term", "--ttl", "600", "--", "sh", "-c", Job, mayEnd);
        await holder.PrintsAsync("begun");

        var ending = holder.EndAsync();
        await holder.PrintsAsync("stopping");
        Assert.Single((await node.Clerk.ScanAsync("term/")).Items);
        await File.WriteAllTextAsync(mayEnd, "");

        Assert.Equal(5, await ending);
        Assert.Empty((await node.Clerk.ScanAsync("term/")).Items);
    }

    [LinuxFact]
    public Task The_children_of_a_program_end_when_its_holder_is_killed() => RequireEndOfChildAsync("KILL");

    [LinuxFact]
    public Task The_children_of_a_shell_get_the_signal_that_has_ended_it() => RequireEndOfChildAsync("TERM");

    private async Task RequireEndOfChildAsync(string signal)
    {
        using var holder = Start("lock", signal, "--ttl", "600", "--", "sh", "-c", "sleep 300 & echo pid $!.; wait");
        await holder.PrintsAsync(".");
        var child = JobProcess.Find((int)JsonNode.Parse(holder.Output.Split(' ', '.')[1])!)!;

        using var kill = System.Diagnostics.Process.Start("kill", ["-s", signal, $"{holder.Id}"]);

        await Eventually.HoldsAsync("the child ends", () => !child.IsRunning);
        await holder.ExitCodeAsync();
    }

    private ProgramProcess Start(params string[] words) =>
        new(["client", "--endpoints", node.Address, "--timeout", "120", .. words]);

    private async Task<JsonNode> JsonAsync(int exitCode, params string[] words)
    {
        var result = await RunAsync([.. words, "--json"]);
        Assert.Equal(exitCode, result.ExitCode);
        return JsonNode.Parse(result.Text)!;
    }

    private async Task<(int ExitCode, string Text)> RunAsync(params string[] words)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var exitCode = await NodeCommandLine.RunAsync(
            ["client", "--endpoints", node.Address, "--timeout", "120", .. words], output, TextWriter.Null);
        return (exitCode, $"{output}");
    }
}
