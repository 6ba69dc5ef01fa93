using System.Diagnostics;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The programs at a terminal: bars, colours, the live table of a cluster, and completion.</summary>
[Collection(nameof(RealProcesses))]
public sealed class TerminalTests : IDisposable
{
    // The copy beside the tests lacks the libraries that the tests get from ASP.NET Core.
    private static readonly string[] _simulator =
    [
        "dotnet",
        Path.Combine(
            Repository.Root, "src/RaftKv.Sim",
            Path.GetRelativePath(Path.Combine(Repository.Root, "tests/System"), AppContext.BaseDirectory),
            "RaftKv.Sim.dll"),
    ];

    private static readonly string[] _checker =
        ["dotnet", typeof(HistoryChecker.Commands.CommandLine).Assembly.Location];

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [TerminalFact]
    public async Task A_sweep_shows_a_green_verdict()
    {
        var output = await RunAsync("", [.. _simulator, "sweep", "--seeds", "7..7"]);

        Assert.Contains("\n\e[1;32mPASSED\e[0m: 1 seed", output, StringComparison.Ordinal);
    }

    [TerminalFact]
    public async Task A_long_sweep_shows_its_progress()
    {
        using var terminal = new PseudoTerminal("", [.. _simulator, "sweep", "--seeds", "1..100000", "--jobs", "1"]);
        await terminal.ShowsAsync(@"00:00:03  \d+ of 100000 seeds, 0 failed");
    }

    [TerminalFact]
    public async Task The_simulator_prints_its_help_without_arguments() =>
        Assert.Contains("Examples:", await RunAsync("", _simulator), StringComparison.Ordinal);

    [Fact]
    public async Task Diverge_compares_only_runs_that_took_place()
    {
        var empty = _directory.File("empty.json");
        await File.WriteAllTextAsync(empty, "");
        string[][] wrong =
        [
            [_directory.File("missing.json")], [empty], [""], ["7", "--with", _directory.File("missing.dll")],
            ["7", "--with", empty],
        ];
        foreach (var arguments in wrong)
        {
            using var diverge = new ProgramProcess(_simulator, ["diverge", .. arguments]);
            Assert.Equal(RaftKv.Sim.Commands.ExitCode.WrongUsage, await diverge.ExitCodeAsync());
        }

        using var good = new ProgramProcess(_simulator, ["diverge", "7"]);
        await good.PrintsAsync("The runs are equal");
    }

    [TerminalFact]
    public async Task A_simulator_that_dotnet_run_would_not_start_names_itself_in_its_hints()
    {
        string[] minimize = ["minimize", "7", "--until", "incarnation 1", "-o", _directory.File("small.json")];

        var output = await RunAsync("1", [.. _simulator, .. minimize], exitCode: 1);

        Assert.Matches(@"Run it again: dotnet .*RaftKv\.Sim\.dll'? replay", output);
    }

    [TerminalFact]
    public async Task A_check_has_a_bar_and_a_colour_unless_NO_COLOR_is_set()
    {
        var file = _directory.File("bad.jsonl");
        HistoryChecker.Commands.CommandLine.Run(["generate", file, "--fault", "Stale"], TextWriter.Null, Console.Error);

        var coloured = await RunAsync("", [.. _checker, "check", file], exitCode: 1);
        var plain = await RunAsync("1", [.. _checker, "check", file], exitCode: 1);

        Assert.Contains("checking 1000 operations, file 1 of 1", coloured, StringComparison.Ordinal);
        Assert.Contains("\e[1;31millegal\e[0m", coloured, StringComparison.Ordinal);
        Assert.Contains($"{file}: illegal (kv", plain, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"\e\[[0-9;]*[mK]|checking", plain);
    }

    [TerminalFact]
    public async Task Keys_and_commands_kill_pause_and_restart_the_nodes_of_a_live_cluster()
    {
        string[] data = ["--data", _directory.File("cluster")];
        using var terminal = new PseudoTerminal(
            "", [.. NodeProcess.Program, "cluster", .. data, "--port", $"{LoopbackPorts.First(3)}"]);
        await terminal.ShowsAsync("ready after");
        var backup = await RunAsync(
            "", [.. NodeProcess.Program, "snapshot", "save", _directory.File("backup"), .. data, "--timeout", "120"]);
        Assert.Matches(@"00:00:00.* saving: \d+ of \d+ kB", backup);

        var leader = (await CommandAsync(["cluster", "kill", "leader", .. data])).Trim();
        await terminal.ShowsAsync(Row(leader, "down"));
        terminal.Type("");
        Assert.Equal("", await CommandAsync(["cluster", "restart", leader, .. data]));
        await terminal.ShowsAsync(Row(leader, "(follower|leader)"));

        terminal.Type("2p");
        await terminal.ShowsAsync(Row("2", "paused"));
        terminal.Type("p");
        await terminal.ShowsAsync(Row("2", "(follower|leader)"));
        terminal.Type("k\e[Ak3k");
        await terminal.ShowsAsync($@"{Row("1", "down")}.*\s+{Row("2", "down")}.*\s+{Row("3", "down")}");
        terminal.Type("r2r");
        await terminal.ShowsAsync(Row("[23]", "leader"));
        terminal.Type("pq");
        Assert.Equal(0, await terminal.ExitCodeAsync());
        Assert.Contains("stopping", terminal.Output, StringComparison.Ordinal);

        static string Row(string node, string state) => $@"│ [> ] {node} +│ \S+ +│ {state} ";
    }

    [LinuxFact]
    public async Task Bash_completes_commands_and_options()
    {
        var program = string.Join(' ', NodeProcess.Program.Select(word => $"'{word}'"));
        var script = $$"""
            {{await CommandAsync(["completion", "bash"])}}
            raftkv() { {{program}} "$@"; }
            try() { COMP_LINE=$1; COMP_POINT=${#1}; _raftkv raftkv "${1##* }"; echo "${COMPREPLY[*]}"; }
            try 'raftkv cl'
            try 'raftkv client lease '
            try 'raftkv client watch k --pre'
            """;

        var bash = await Process.RunAndCaptureTextAsync("bash", ["-c", script]);

        Assert.Matches("^client cluster\n.*--json.* grant keep-alive .*\n--prefix\n$", bash.StandardOutput);
    }

    private static async Task<string> CommandAsync(string[] arguments)
    {
        using var output = new StringWriter();
        var exitCode = await NodeCommandLine.RunAsync(arguments, output, output);
        Assert.True(exitCode == 0, $"{output}");
        return $"{output}";
    }

    private static async Task<string> RunAsync(string noColor, string[] command, int exitCode = 0)
    {
        using var terminal = new PseudoTerminal(noColor, command);
        Assert.True(await terminal.ExitCodeAsync() == exitCode, terminal.Output);
        return terminal.Output;
    }
}
