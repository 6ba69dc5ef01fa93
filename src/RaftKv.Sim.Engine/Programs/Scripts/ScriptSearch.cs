using System.Text.Json;

namespace RaftKv.Sim.Programs;

/// <summary>Looks for a script that violates the property of a failed run, without any random fault.</summary>
/// <param name="options">The system.</param>
/// <param name="run">Runs a seed of the same programs with other options.</param>
internal sealed class ScriptSearch(ProgramOptions options, Func<ProgramOptions, ulong, SeedResult> run)
{
    /// <summary>A script that fails under several timings will outlast a refactoring, too.</summary>
    private const int Seeds = 3;

    private readonly ProgramOptions _calm = options with { Faults = FaultKinds.None };

    /// <summary>Returns the lines for the user. They show a script only after it has failed.</summary>
    /// <param name="failure">The failure, with its trace.</param>
    /// <param name="mustStop">Asked before each script.</param>
    public string[] Describe(SeedResult failure, Func<bool> mustStop)
    {
        if (options.Script is not null || options.HasDeployment || failure.ScriptCandidates.Count == 0)
            return [];
        if (Fails(_calm, seed: 1))
            return ["It fails without any fault, too. Keep that as a test:", Line("", 1)];
        (FaultScript? Script, int Failures) best = default;
        var candidates = failure.ScriptCandidates.Select(
            json => JsonSerializer.Deserialize<FaultScript>(json, WorkerRequest.Json)!);
        foreach (var script in candidates.TakeWhile(_ => best.Failures < Seeds && !mustStop()))
        {
            var scripted = _calm with { Script = [script] };
            var failures = Enumerable.Range(1, Seeds).TakeWhile(seed => Fails(scripted, (ulong)seed)).Count();
            if (failures > best.Failures)
                best = (script, failures);
        }

        if (best.Script is null)
            return ["No single scripted fault has caused this failure. Write a script from the trace."];
        var seeds = best.Failures == 1 ? "seed 1" : $"the seeds 1 to {best.Failures}";
        var test = Line($".Once({best.Script})", Seeds);
        return [$"This script has caused the failure in {seeds}. Keep it as a test:", test];

        bool Fails(ProgramOptions system, ulong seed) => run(system, seed) is { Verdict: SeedVerdict.Failed } result
            && result.Property == failure.Property
            && (system.Script ?? []).All(script => result.Expectations.Contains(new($"{script}", null)));

        static string Line(string once, int seeds) => $"  .With(FaultKinds.None){once}.Run(1, {seeds});";
    }
}
