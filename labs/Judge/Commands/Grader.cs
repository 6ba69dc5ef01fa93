using System.Text.Encodings.Web;
using System.Text.Json;
using Labs.Simulation;

namespace Labs.Commands;

/// <summary>Runs the stages in order, up to the first that fails.</summary>
/// <param name="solution">The student's code.</param>
/// <param name="seedsOf">Returns the seeds of a stage with random faults.</param>
internal sealed class Grader(Solution solution, Func<Stage, string> seedsOf)
{
    private const string CalmSeeds = "1..3";

    private static readonly JsonSerializerOptions _json =
        new(JsonSerializerDefaults.Web) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly OpenCalls _calls = new();

    /// <returns>The exit code.</returns>
    public int Run(Stage last, bool isJson, TextWriter output)
    {
        var text = isJson ? TextWriter.Null : output;
        var results = new List<StageResult>();
        var passedLabs = 0;
        foreach (var stage in Stages.All)
        {
            if (stage.Id.EndsWith(".1", StringComparison.Ordinal))
                text.WriteLine($"Lab {stage.Lab}: {Stages.LabNames[stage.Lab - 1]}");
            var result = Judge(stage, stopsAtFailure: !isJson);
            results.Add(result);
            var count = stage.Script is null && result.IsPassed ? $" ({result.Seeds} seeds)" : "";
            text.WriteLine($"  {stage.Id,-4} {result.Verdict,-7} {stage.Title}{count}");
            if (!result.IsPassed && !isJson)
                new Explanation(stage, ScenarioOf(stage), _calls, output).Print(result);
            if (result.IsPassed && stage.Script is null)
                passedLabs = stage.Lab;
            if (!result.IsPassed || stage == last)
                break;
        }

        var verdict = results[^1].Verdict;
        if (isJson)
            output.WriteLine(JsonSerializer.Serialize(new { verdict, passedLabs, stages = results }, _json));
        else if (passedLabs == last.Lab)
            output.WriteLine($"Lab {last.Lab} is done.");
        return results[^1].IsPassed ? ExitCode.Passed
            : verdict == StageResult.Failed ? ExitCode.Failed
            : ExitCode.Undecided;
    }

    /// <summary>Runs one stage.</summary>
    public StageResult Judge(Stage stage, bool stopsAtFailure)
    {
        if (stage == Stages.All[0] && RealWorld.FindUse(solution.CreateRaft.Method.Module.Assembly) is { } use)
            return StageResult.Unfinished(stage, new Finding(Seed: null, use));
        string[] stop = stopsAtFailure ? ["--stop-after", "1"] : [];
        string[] sweep = stage.Script is null ? ["--seeds", seedsOf(stage)] : ["--seeds", CalmSeeds, "--jobs", "1"];
        var printed = new StringWriter();
        string[] arguments = ["sweep", "--reports", "0", "--json", .. sweep, .. stop];
        ScenarioOf(stage).RunCommandLine(arguments, printed, printed);
        if (_calls.Stuck is { } stuck)
            return StageResult.Unfinished(stage, new Finding(stuck.Seed, OpenCalls.Describe(stuck)));
        var lastLine = printed.ToString().TrimEnd().Split('\n')[^1];
        if (!lastLine.StartsWith('{'))
            throw new InvalidOperationException($"The simulator gave no result: {printed}");
        return JsonSerializer.Deserialize<StageResult>(lastLine, _json)! with { Stage = stage.Id, Title = stage.Title };
    }

    private LabScenario ScenarioOf(Stage stage) =>
        new(stage, solution, _calls) { CommandPrefix = LabCommand.PrefixOf(stage), CpuLimit = LabScenario.CallLimit };
}

/// <summary>The result of a stage, as <c>--json</c> prints it.</summary>
/// <param name="Stage">The id of the stage.</param>
/// <param name="Title">Its title.</param>
/// <param name="Verdict">"passed", "failed" or "undecided".</param>
/// <param name="Seeds">The number of seeds that ran; 0 if the stage could not run to its end.</param>
/// <param name="Findings">The failed seeds, in order.</param>
internal sealed record StageResult(
    string Stage, string Title, string Verdict, long Seeds, IReadOnlyList<Finding> Findings)
{
    public const string Failed = "failed";

    internal bool IsPassed => Verdict == "passed";

    public static StageResult Unfinished(Stage stage, Finding finding) =>
        new(stage.Id, stage.Title, Failed, Seeds: 0, [finding]);
}

/// <summary>A failure, with its seed; null if it needs no run.</summary>
internal sealed record Finding(ulong? Seed, string Violation);
