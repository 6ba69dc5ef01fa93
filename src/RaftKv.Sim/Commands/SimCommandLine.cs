using System.CommandLine;
using System.CommandLine.Invocation;

namespace RaftKv.Sim.Commands;

/// <summary>The command line of this program.</summary>
internal static class SimCommandLine
{
    /// <summary>Runs a command. Without arguments, this is <c>sweep</c>.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static int Run(string[] arguments, TextWriter output, TextWriter error)
    {
        var root = CreateRoot();
        var configuration = new ParserConfiguration { ResponseFileTokenReplacer = null };
        var parsed = root.Parse(arguments.Length == 0 ? ["sweep"] : arguments, configuration);
        if (parsed.Action is not ParseErrorAction)
            return Invoke(parsed, output, error);
        foreach (var problem in parsed.Errors)
            error.WriteLine(problem.Message);
        error.WriteLine("Use --help to list the commands and their options.");
        return ExitCode.WrongUsage;
    }

    /// <summary>All commands, with their options.</summary>
    public static RootCommand CreateRoot()
    {
        return new RootCommand(
            "Simulates RaftKv clusters under random faults, and checks that they stay correct.")
        {
            SweepCommand.Create(),
            SteerCommand.Create(),
            MergeCommand.Create(),
            ReplayCommand.Create(),
            MinimizeCommand.Create(),
            TimelineCommand.Create(),
            CauseCommand.Create(),
            ReportCommand.Create(),
            DebugCommand.Create(),
            DivergeCommand.Create(),
            BenchCommand.Create(),
            RunCommand.Create(),
        };
    }

    private static int Invoke(ParseResult parsed, TextWriter output, TextWriter error)
    {
        try
        {
            return parsed.Invoke(
                new InvocationConfiguration { Output = output, Error = error, EnableDefaultExceptionHandler = false });
        }
        catch (Exception problem)
            when (problem is IOException or UnauthorizedAccessException or ArgumentException { ParamName: "path" })
        {
            error.WriteLine($"Cannot use a file: {problem.Message}");
            return ExitCode.WrongUsage;
        }
        catch (Exception failure)
        {
            error.WriteLine($"The simulator failed: {failure}");
            return ExitCode.Violation;
        }
    }
}
