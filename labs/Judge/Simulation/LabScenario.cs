using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Labs.Simulation;

/// <summary>A stage of a lab as a scenario of the simulator, which gives it sweeps, reduction and pictures.</summary>
internal sealed class LabScenario(Stage stage, Solution solution, ICallObserver observer) : Scenario<LabSettings>
{
    /// <summary>The CPU time that a call of the student's code may take.</summary>
    public static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(4);

    protected override IEnumerable<Func<LabSettings, LabSettings>> Simplifications =>
    [
        settings => settings.IsCalm ? settings : settings with { Servers = 3 },
        settings => settings with { EndsWithBareMajority = false },
    ];

    protected override LabSettings Draw(IDecisions choose) => stage.Script is null
        ? RandomFaults.Draw(stage, choose)
        : new LabSettings
        {
            Stage = stage.Id,
            Servers = stage.Servers,
            SnapshotEvery = stage.SnapshotEvery,
            Faults = new FaultSettings { Latency = TimeSpan.FromMilliseconds(5) },
        };

    protected override void Run(ScenarioRun run, LabSettings settings)
    {
        var cluster = new Cluster(run, settings, solution, observer);
        var progress = new Progress(cluster);
        var clients = new Clients(settings.Lab >= 5 ? 3 : 0, run, cluster, progress);
        try
        {
            // A schedule from a file may belong to another stage than this scenario's.
            if (Stages.Named(settings.Stage).Script is { } script)
            {
                foreach (var node in run.World.Nodes)
                    node.Start();
                cluster.RunFor(TimeSpan.Zero);
                script(cluster, progress, clients);
            }
            else
            {
                new RandomFaults(run, settings, cluster, progress, clients).Run();
            }
        }
        catch (OperationCanceledException) when (run.World.Failure is not null)
        {
            // The run has its verdict.
        }
    }
}

/// <summary>The settings of one run.</summary>
internal sealed record LabSettings : ScenarioSettings
{
    /// <summary>The <see cref="Simulation.Stage.Id"/>.</summary>
    public required string Stage { get; init; }

    public required int Servers { get; init; }

    /// <summary>The number of applied entries between two snapshots; 0: there are none.</summary>
    public int SnapshotEvery { get; init; }

    /// <summary>The mean time between two commands for each server, or two requests of each client.</summary>
    public TimeSpan CommandEvery { get; init; }

    /// <summary>The mean time until a server's clock runs ahead, which ends its timers early; zero: never.</summary>
    public TimeSpan HurryEvery { get; init; }

    /// <summary>The mean time until a leader is cut off; zero: never.</summary>
    public TimeSpan CutOffLeaderEvery { get; init; }

    /// <summary>Whether the smallest majority must make progress alone, after the random faults.</summary>
    public bool EndsWithBareMajority { get; init; }

    internal int Lab => Stages.Named(Stage).Lab;

    internal bool IsCalm => Stages.Named(Stage).Script is not null;
}
