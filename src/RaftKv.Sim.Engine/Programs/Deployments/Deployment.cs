using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Runs the migration of a service, replaces its copies one by one, and perhaps rolls them back. Unlike a fault, it
/// goes on after the repair. Each replacement is an incident. The migration belongs to the incident of the whole
/// deployment, so no reduction runs a new copy without it.
/// </summary>
internal sealed class Deployment(
    ScenarioRun run, ProgramOptions options, ServiceOptions service, LoadedPrograms code, ProgramHost[] copies,
    ProgramHost? migration) : FaultInjector(run.World, Lanes.Services.Deployments[copies[0].Node.Index])
{
    public const string MigrationSucceeds = "the migration succeeds";

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The default of Kubernetes, and the time that .NET's host allows for its stop.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private readonly bool _rollsBack = service.Previous!.Rollback && run.Seed % 2 == 0;
    private readonly HashSet<int> _upgraded = [];
    private Queue<DeploymentPlan.Step> _steps = [];
    private TimeSpan _origin;
    private bool _hasClientSeenUpgrade;
    private bool _hasClientSeenRollback;

    public required Func<bool> IsClientWorking { get; init; }

    /// <inheritdoc cref="FaultSettings.IsCalm"/>
    public required bool IsCalm { get; init; }

    public ServiceOptions Service => service;

    public bool HasBegun { get; private set; }

    /// <summary>Whether a step is under way or still to come.</summary>
    public bool IsPending => _steps.Count > 0 || Awaited is not null;

    /// <summary>The migration that runs now, or the copy that is being replaced; null between two steps.</summary>
    public ProgramHost? Awaited { get; private set; }

    public IEnumerable<string> Builds => copies.Select(copy => $"{copy.Node} has the {HostBuild.NameOf(copy.Build)}");

    public DeploymentCount Count => new(service.Name, code.HasEqualBuilds(service))
    {
        Seeds = 1,
        Finished = _hasClientSeenUpgrade ? 1 : 0,
        PlannedRollbacks = _rollsBack ? 1 : 0,
        RolledBack = _hasClientSeenRollback ? 1 : 0,
    };

    /// <summary>Prepares the hosts. The copies get their first build, which also runs the setup.</summary>
    public void Install()
    {
        // It stays down until the deployment begins.
        migration?.KeepDown();
        foreach (var (index, copy) in copies.Index())
        {
            copy.Install(BuildOf(index, BuildAge.Previous));
            run.Describe(copy.Node, () => new(HostBuild.NameOf(copy.Build))
            {
                Details = $"incarnation {copy.Node.Generation}",
            });
        }
    }

    /// <summary>
    /// Runs the migration once, for a run of the new build alone. It may fail, because the new build's setup may have
    /// done its work.
    /// </summary>
    public void MigrateBeforehand()
    {
        if (migration is null)
            return;
        migration.StartAs(migration.Role with { Restarts = true });
        World.RunUntil(() => !migration.Node.IsRunning, options.Recovery);
        migration.KeepDown();
    }

    public override void Start() => Begin(() =>
    {
        // Not the duration in the seed's settings, which a reduction shortens.
        var plan = DeploymentPlan.Draw(Choose, copies.Length, options.Duration, _rollsBack, IsCalm);
        _origin = World.Now;
        _steps = new(plan.Steps);
        Later(plan.Begin, Migrate);
    });

    private static bool IsReady(ProgramHost copy) =>
        copy.HasEnded || (copy.NextBuild is null && !copy.Processes[^1].GenericHosts.Exists(GenericHost.IsStarting));

    private HostBuild BuildOf(int index, BuildAge age) =>
        HostBuild.Of(options.OnlyBuild ?? age, options, service, index + 1, code);

    private void Migrate()
    {
        HasBegun = true;
        if (migration is null || options.OnlyBuild is not null)
        {
            Record(copies[0], $"the deployment of {service.Name} begins");
            ScheduleNextStep();
            return;
        }

        Record(migration, $"the deployment of {service.Name} begins with the migration of the new build");
        migration.Revive();
        Await(migration, host => host.HasEnded);
    }

    private void ScheduleNextStep()
    {
        Awaited = null;
        if (IsClientWorking())
        {
            _hasClientSeenUpgrade |= Array.TrueForAll(copies, copy => copy.Build == BuildAge.New);
            _hasClientSeenRollback = _rollsBack && _steps.Count == 0;
        }

        if (!_steps.TryPeek(out var step))
            return;
        var untilDue = _origin + step.At - World.Now;
        Later(untilDue > step.LeastPause ? untilDue : step.LeastPause, () =>
        {
            _steps.Dequeue();
            Begin(() => Replace(step));
            Await(copies[step.Copy], IsReady);
        });
    }

    private void Replace(DeploymentPlan.Step step)
    {
        // A reduction may have removed the upgrade that this step would undo.
        var isChange = step.Build == BuildAge.New ? _upgraded.Add(step.Copy) : _upgraded.Remove(step.Copy);
        if (!isChange)
            return;
        var copy = copies[step.Copy];
        Record(copy, $"{copy.Node} is stopped, and gets the {HostBuild.NameOf(step.Build)}");
        copy.InstallAtNextStart(BuildOf(step.Copy, step.Build));
        if (copy.HasEnded)
            copy.Revive();
        if (copy.Running is not { } process)
            return;
        if (!process.Signals.IsTerminating)
            process.Signals.Terminate();
        Later(GracePeriod, () =>
        {
            if (!process.HasEnded)
                copy.EndGracePeriod();
        });
    }

    private void Await(ProgramHost host, Func<ProgramHost, bool> isDone)
    {
        Awaited = host;
        Later(_pollInterval, () =>
        {
            if (isDone(host))
                ScheduleNextStep();
            else
                Await(host, isDone);
        });
    }

    private void Record(ProgramHost host, string text) =>
        World.Scheduler.Record(null, TraceKind.Fault, host.Node.Index, 0, $"{text}");
}
