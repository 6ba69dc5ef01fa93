using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Compiled programs on simulated hosts. They need the private runtime, so a worker runs them.</summary>
/// <param name="options">The programs.</param>
/// <param name="command">The command that replays their schedules.</param>
internal sealed class ProgramScenario(ProgramOptions options, string command = "raftkv-sim")
    : Scenario<ScenarioSettings>
{
    /// <summary>The name in schedule files.</summary>
    public const string FileName = "programs";

    public ProgramOptions Options => options;

    /// <summary>The loaded programs. Only a worker has them.</summary>
    public LoadedPrograms? Code { get; init; }

    /// <summary>Where the next run in this worker stops; null: nowhere.</summary>
    public Breakpoint? Breakpoint { get; set; }

    internal override string Name => FileName;

    internal override string Command => command;

    internal override NetworkOptions NetworkOf(ScenarioSettings settings) => new()
    {
        Mode = settings.Faults.Delivery,
        Conditions = new LinkConditions { Break = settings.Faults.Break },
        IsLikeLinux = settings.Faults.Delivery != DeliveryMode.Adversarial,
    };

    internal override bool HasThreads => true;

    internal override bool RunsUserCode => false;

    internal override bool ReplaysBySeed => false;

    /// <summary>Only calm seeds judge the requests of a deployment, so each hundred begins with some.</summary>
    internal override Schedule ScheduleOf(ulong seed)
    {
        var schedule = base.ScheduleOf(seed);
        if (!options.HasDeployment || seed % 100 is not (1 or 2 or 3) || schedule.Settings.Faults.IsCalm)
            return schedule;
        var calm = options with { Faults = options.Faults & StopFaults.Harmless };
        return calm.ScheduleOf(seed) with { Scenario = this };
    }

    internal override SeedResult Execute(
        Schedule schedule, TextWriter? trace, EscapeDetector? escapes, bool recordsIncidents,
        Action<SimWorld>? prepare) => WorkerProcess.Of(options).Run(schedule, trace, recordsIncidents);

    protected override ScenarioSettings Draw(IDecisions choose)
    {
        var faults = FaultSettings.DrawForPrograms(choose, options.Faults) with { Duration = options.Duration };
        faults = MessageStalls.MakeRoom(faults, choose);
        return new() { Faults = StopFaults.AddTo(faults, options.Faults, choose) };
    }

    protected override void Run(ScenarioRun run, ScenarioSettings settings)
    {
        var seeded = options.SeedVariable is { } name
            ? options with { Environment = Variables.With(options.Environment, name, $"{run.Seed}") }
            : options;
        new ProgramSimulation(seeded, run, settings.Faults, Code!).Run(Breakpoint);
    }
}
