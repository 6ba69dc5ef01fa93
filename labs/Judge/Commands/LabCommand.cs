using System.Globalization;
using Labs.Commands;
using Labs.Simulation;

namespace Labs;

/// <summary>The command line of the labs.</summary>
public static class LabCommand
{
    private const string Usage = """
        dotnet run -- LAB                 Judge lab 1, 2, 3, 4 or 5, after the earlier ones.
            --seeds A..B                  The seeds of each lab. Default: 1..1000, and 1..100 for the earlier labs.
            --json                        Print only the result, as JSON, and draw no picture.
        dotnet run -- STAGE break RUN     Stop in a .NET debugger, before the event that fails.
            --at SECONDS                  Stop before the first event from this time on instead.
        dotnet run -- STAGE replay RUN    Run it again. With --trace, print every event.
        dotnet run -- STAGE --help        List the simulator's other commands, such as report and timeline.
        dotnet run -- hand-out FOLDER     For a course: write the labs into a new folder, without the solution.

        STAGE is the number before a line of the output, such as 2.1 or 2. RUN is a seed, or a file in failures/.
        Exit codes: 0 passed, 1 failed, 2 wrong usage, 3 interrupted.
        """;

    /// <summary>Runs a command on a student's code.</summary>
    /// <returns>The exit code. After an endless loop, its thread still runs.</returns>
    public static int Run(
        string[] arguments, Func<IRaftHost, RaftServer> createRaft, Func<IServiceHost, KvService> createService,
        TextWriter output)
    {
        ArgumentNullException.ThrowIfNull(arguments);
        ArgumentNullException.ThrowIfNull(output);
        if (arguments is [] or ["--help" or "-h"])
            return Explain(output, problem: null);
        if (arguments is ["hand-out", .. var folders])
        {
            return folders is [var folder] && !folder.StartsWith('-')
                ? HandOut.Run(clone: Path.GetFullPath(".."), folder, output)
                : Explain(output, "hand-out takes the name of a new folder.");
        }

        if (Stages.All.FirstOrDefault(each => each.Id == arguments[0]) is not { } stage)
            return Explain(output, $"'{arguments[0]}' is neither a lab nor a stage.");
        var solution = new Solution(createRaft, createService);
        return arguments[1..] switch
        {
            ["break", var run] => Breakpoint.Run(stage, solution, run, at: null, output),
            ["break", var run, "--at", var text] when TryParseSeconds(text, out var at) =>
                Breakpoint.Run(stage, solution, run, at, output),
            ["break", ..] => Explain(output, "break takes a seed or a file, and then nothing or --at SECONDS."),
            [var command, ..] rest when command == "--help" || !command.StartsWith('-') =>
                RunSimulator(stage, solution, rest, output),
            var options => Grade(stage, solution, options, output),
        };
    }

    /// <summary>The command that reaches a stage from the folder of the labs.</summary>
    internal static string PrefixOf(Stage stage) => $"dotnet run -- {stage.Id}";

    private static int RunSimulator(Stage stage, Solution solution, string[] arguments, TextWriter output)
    {
        var calls = new OpenCalls();
        var scenario = new LabScenario(stage, solution, calls)
        {
            CommandPrefix = PrefixOf(stage),
            CpuLimit = LabScenario.CallLimit,
        };
        var exitCode = scenario.RunCommandLine(arguments, output, output);
        if (calls.Stuck is { } stuck && !arguments.Contains("--json"))
            output.WriteLine($"The event: {stuck}");
        return exitCode;
    }

    private static int Grade(Stage last, Solution solution, string[] options, TextWriter output)
    {
        var isJson = options.Contains("--json");
        Func<Stage, string>? seeds = options.Where(option => option != "--json").ToArray() switch
        {
            // The last lab has the rules and the faults of all earlier ones.
            [] => stage => stage.Lab == last.Lab ? "1..1000" : "1..100",
            ["--seeds", var range] when IsRange(range) => _ => range,
            _ => null,
        };
        if (seeds is null)
            return Explain(output, $"Cannot read '{string.Join(' ', options)}'. Seeds are a range such as 1..1000.");
        return new Grader(solution, seeds).Run(last, isJson, output);
    }

    private static bool IsRange(string text) => text.Split("..") is [var first, var last]
        && ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var least)
        && ulong.TryParse(last, NumberStyles.None, CultureInfo.InvariantCulture, out var most)
        && least <= most;

    private static bool TryParseSeconds(string text, out double seconds) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out seconds);

    private static int Explain(TextWriter output, string? problem)
    {
        if (problem is not null)
            output.WriteLine($"{problem}\n");
        output.WriteLine(Usage);
        return problem is null ? ExitCode.Passed : ExitCode.WrongUsage;
    }
}

/// <summary>The exit codes, which are those of the simulator.</summary>
internal static class ExitCode
{
    public const int Passed = 0;
    public const int Failed = 1;
    public const int WrongUsage = 2;
    public const int Undecided = 3;
}
