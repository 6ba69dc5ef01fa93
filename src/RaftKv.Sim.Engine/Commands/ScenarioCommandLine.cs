using System.CommandLine;
using System.CommandLine.Invocation;
using RaftKv.Sim.Programs;
using RaftKv.Terminals;

namespace RaftKv.Sim.Commands;

/// <summary>The commands that every scenario has.</summary>
internal static class ScenarioCommandLine
{
    /// <param name="scenario">The scenario that seeds stand for.</param>
    /// <param name="description">The first line of the help.</param>
    /// <param name="findProgram">See <see cref="SweepCommand.Create"/>.</param>
    public static RootCommand Create(
        Scenario scenario, string description, Func<TextWriter, ProgramOptions?>? findProgram = null)
    {
        var root = new RootCommand(description)
        {
            SweepCommand.Create(scenario, findProgram),
            MergeCommand.Create(scenario),
            ReplayCommand.Create(scenario),
            MinimizeCommand.Create(scenario),
            TimelineCommand.Create(scenario),
            CauseCommand.Create(scenario),
            ReportCommand.Create(scenario),
            DebugCommand.Create(scenario),
            DivergeCommand.Create(),
        };
        if (ThisProgram.ToolName is { } name)
            root.HelpName = name;
        return root;
    }

    /// <summary>Runs a command. Without arguments, this is <c>sweep</c>. A null writer is the console.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static int Run(RootCommand root, string[] arguments, TextWriter? output, TextWriter? error)
    {
        if (output is null)
            Utf8Console.Use();
        error ??= Console.Error;
        var configuration = new ParserConfiguration { ResponseFileTokenReplacer = null };
        var parsed = root.Parse(arguments.Length == 0 ? ["sweep"] : CommandHelp.Translate(arguments), configuration);
        if (parsed.Action is not ParseErrorAction)
            return Invoke(parsed, output ?? Console.Out, error);
        foreach (var problem in parsed.Errors)
            error.WriteLine(problem.Message);
        error.WriteLine("Use --help to list the commands and their options.");
        return ExitCode.WrongUsage;
    }

    /// <summary>Returns the word for a verdict, in its colour on a terminal.</summary>
    public static string Paint(TextWriter output, string word, SeedVerdict verdict) =>
        Screen.Paint(output, word, verdict switch
        {
            SeedVerdict.Passed => Tone.Good,
            SeedVerdict.Failed => Tone.Bad,
            _ => Tone.Undecided,
        });

    private static int InvokeUntilStuck(ParseResult parsed, TextWriter output, TextWriter error)
    {
        try
        {
            return parsed.Invoke(
                new InvocationConfiguration { Output = output, Error = error, EnableDefaultExceptionHandler = false });
        }
        catch (StuckException stuck)
        {
            return StuckReport.Print(stuck, parsed, output);
        }
    }

    private static int Invoke(ParseResult parsed, TextWriter output, TextWriter error)
    {
        try
        {
            return InvokeUntilStuck(parsed, output, error);
        }
        catch (Exception problem)
            when (problem is IOException or UnauthorizedAccessException or ArgumentException { ParamName: "path" })
        {
            error.WriteLine($"Cannot use a file: {problem.Message}");
            return ExitCode.WrongUsage;
        }
        catch (PlatformNotSupportedException refusal)
        {
            error.WriteLine(refusal.Message);
            return ExitCode.WrongUsage;
        }
        catch (Exception failure)
        {
            error.WriteLine($"The simulator failed: {failure}");
            return ExitCode.Violation;
        }
    }
}
