using System.CommandLine;
using System.Text.Json;

namespace RaftKv.Sim.Commands;

/// <summary><c>merge</c>: adds up the results of all shards of a sweep.</summary>
internal static class MergeCommand
{
    public static Command Create(Scenario scenario)
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "The outputs of 'sweep --shard I/N --json', in any order; -: the standard input.",
            Arity = ArgumentArity.OneOrMore,
        };
        var json = new Option<bool>("--json") { Description = "Print the result as JSON in the last line." };
        var situations = SweepCommand.SituationsOption();
        var command = new Command("merge", "Add up the results of all shards of a sweep.") { files, json, situations };
        command.SetAction(parsed =>
        {
            var configuration = parsed.InvocationConfiguration;
            try
            {
                var lines = parsed.GetRequiredValue(files).SelectMany(
                    file => file == "-" ? Lines(Console.In) : File.ReadLines(file));
                var merged = SweepResult.Merge([.. SweepResult.In(lines)]);
                return SweepReport.Print(
                    merged, parsed.GetValue(json), configuration.Output,
                    finding => StuckReport.CommandOf(scenario, $"{finding.Seed}", finding.StuckEvent),
                    situations: parsed.GetValue(situations) ? SituationDetail.List : SituationDetail.Number);
            }
            catch (Exception problem) when (problem is IOException or InvalidDataException or JsonException
                or UnauthorizedAccessException)
            {
                configuration.Error.WriteLine($"Cannot merge: {problem.Message}.");
                return ExitCode.WrongUsage;
            }
        });
        return command;
    }

    private static IEnumerable<string> Lines(TextReader reader)
    {
        while (reader.ReadLine() is { } line)
            yield return line;
    }
}
