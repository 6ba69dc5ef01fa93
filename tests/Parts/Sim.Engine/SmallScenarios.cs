using RaftKv.Sim;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>Runs the small scenarios of the tests in this folder.</summary>
internal static class SmallScenarios
{
    public static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    /// <summary>A scenario in which only the test's own code breaks things.</summary>
    public static ScenarioTest Calm(Action<ScenarioRun> scenario) => new(scenario) { Faults = FaultKinds.None };

    /// <summary>Runs one seed with its trace.</summary>
    public static SeedResult Trace(this Scenario scenario, ulong seed = 1) =>
        scenario.ScheduleOf(seed).Run(TextWriter.Null);

    public static (int ExitCode, string Output) Sweep(this Scenario scenario, int seeds, params string[] options)
    {
        using var output = new StringWriter { NewLine = "\n" };
        string[] arguments = ["sweep", "--seeds", $"1..{seeds}", "--jobs", "1", "--reports", "0", .. options];
        return (scenario.RunCommandLine(arguments, output, output), $"{output}");
    }

    public static void StartAll(this ScenarioRun run)
    {
        foreach (var node in run.World.Nodes)
            node.Start();
    }
}
