using System.Text.Json.Nodes;
using Labs.Simulation;

namespace Labs.Commands;

/// <summary>Reduces the first failed run of a stage, draws it, and tells the student about it.</summary>
internal sealed class Explanation(Stage stage, LabScenario scenario, OpenCalls calls, TextWriter output)
{
    private const string SecondsToReduce = "8";
    private const int MostShownIncidents = 12;

    public void Print(StageResult result)
    {
        if (result.Findings is not [var (seed, violation), ..])
            return;
        output.WriteLine();
        PrintViolation(violation);
        if (seed is null)
            return;
        output.WriteLine($"\nThis is seed {seed}. Repeat it, or stop in a debugger just before the failure:");
        output.WriteLine($"  {scenario.CommandPrefix} replay {seed} --trace");
        output.WriteLine($"  dotnet run -c Debug -- {stage.Id} break {seed}");
        if (result.Seeds > 0)
            Reduce(seed.Value);
    }

    /// <summary>Prints the rule on a line of its own, and the facts below it.</summary>
    private void PrintViolation(string violation)
    {
        var parts = violation.Split(": ", 2);
        output.WriteLine($"Broken rule: {parts[0]}");
        foreach (var line in parts.Skip(1).SelectMany(facts => facts.Split('\n')))
            output.WriteLine($"  {line}");
    }

    private void Reduce(ulong seed)
    {
        var page = $"failures/stage-{stage.Id}-seed-{seed}.html";
        var schedule = Path.ChangeExtension(page, ".json");
        var printed = new StringWriter();
        var hasFaults = stage.Script is null;
        output.WriteLine();
        if (hasFaults)
            output.WriteLine($"Looking for the smallest run that breaks this rule, for up to {SecondsToReduce} s ...");
        string[] report = ["report", $"{seed}", "--output", page, "--time-limit", hasFaults ? SecondsToReduce : "1"];
        var exitCode = scenario.RunCommandLine(report, printed, printed);
        if (calls.Stuck is { } stuck)
        {
            output.WriteLine(OpenCalls.Describe(stuck));
        }
        else if (exitCode == ExitCode.Passed)
        {
            output.WriteLine("The seed passes when it runs again. Do your servers share a static field?");
        }
        else if (!printed.ToString().StartsWith("wrote ", StringComparison.Ordinal))
        {
            output.Write(printed);
        }
        else if (!hasFaults)
        {
            output.WriteLine($"Its picture: {page}");
        }
        else
        {
            PrintIncidents(JsonNode.Parse(File.ReadAllText(schedule))!["incidents"]!.AsArray());
            output.WriteLine($"Its picture: {page}");
            output.WriteLine($"To repeat it, give {schedule} to the commands above in place of the seed.");
        }
    }

    private void PrintIncidents(JsonArray incidents)
    {
        if (incidents.Count == 0)
            output.WriteLine("It needs no random fault.");
        foreach (var incident in incidents.Take(MostShownIncidents))
            output.WriteLine($"  {(double)incident!["at"]!,7:F3} s  {incident["what"]}");
        if (incidents.Count > MostShownIncidents)
            output.WriteLine($"  ... and {incidents.Count - MostShownIncidents} more");
    }
}
