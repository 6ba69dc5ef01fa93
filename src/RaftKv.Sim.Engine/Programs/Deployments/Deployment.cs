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
    MigrationJob? migration) : FaultInjector(run.World, Lanes.Services.Deployments[copies[0].Node.Index])
{
    public const string MigrationSucceeds = "the migration succeeds";
    public const string ListensAgain = "the service listens again";

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>A service that gets no request for this long, although the client works, is a queue's worker.</summary>
    private static readonly TimeSpan _longestSilence = TimeSpan.FromSeconds(3);

    /// <summary>The default of Kubernetes, and the time that .NET's host allows for its stop.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private readonly bool _rollsBack = service.Previous!.Rollback && run.Seed % 2 == 0;
    private readonly HashSet<int> _upgraded = [];

    /// <summary>The number of processes that each copy had started before its last replacement.</summary>
    private readonly Dictionary<ProgramHost, int> _replacedProcesses = [];
    private Queue<DeploymentPlan.Step> _steps = [];
    private bool _hasListenedBefore;
    private TimeSpan _origin;
    private TimeSpan _canary;

    public required Func<bool> IsClientWorking { get; init; }

    /// <summary>Whether the client has yet to open its first connection.</summary>
    public required Func<bool> IsClientIdle { get; init; }

    public required Readiness Readiness { get; init; }

    public required Standbys Standbys { get; init; }

    /// <inheritdoc cref="FaultSettings.IsCalm"/>
    public required bool IsCalm { get; init; }

    public ServiceOptions Service => service;

    public bool HasBegun { get; private set; }

    /// <summary>Whether a step is under way or still to come.</summary>
    public bool IsPending => _steps.Count > 0 || Awaited is not null;

    /// <summary>The migration that runs now, or the copy that is being replaced; null between two steps.</summary>
    public ProgramHost? Awaited { get; private set; }

    public IEnumerable<string> Builds => copies.Select(copy => $"{copy.Node} has the {HostBuild.NameOf(copy.Build)}");

    public bool IsReplacing => Awaited is { IsMigration: false };

    /// <summary>Whether the service listened before the deployment, and no copy has since it got its build.</summary>
    public bool IsSilent => _hasListenedBefore && !copies.Any(HasListenedWithItsBuild);

    public MigrationJob? Migration => migration;

    /// <summary>The plan; null before the start, and if a reduction has removed the deployment.</summary>
    public DeploymentPlan? Plan { get; private set; }

    public DeploymentTally Tally => field ??= new(
        World, copies, IsClientWorking,
        new DeploymentCount(service.Name, code.HasEqualBuilds(service))
        {
            Seeds = 1,
            PlannedRollbacks = _rollsBack ? 1 : 0,
        });

    /// <summary>Prepares the hosts. The copies get their first build, which also runs the setup.</summary>
    public void Install()
    {
        // It stays down until the deployment begins.
        migration?.Host.KeepDown();
        foreach (var (index, copy) in copies.Index())
        {
            copy.Install(BuildOf(index, BuildAge.Previous));
            run.Describe(copy.Node, () => new(HostBuild.NameOf(copy.Build))
            {
                Details = $"incarnation {copy.Node.Generation}",
            });
        }
    }

    public override void Start() => Begin(() =>
    {
        // Not the duration in the seed's settings, which a reduction shortens.
        var plan = DeploymentPlan.Draw(Choose, copies.Length, options.Duration, _rollsBack, IsCalm);
        Plan = plan;
        _steps = new(plan.Steps);
        // Rare requests and background jobs need time to meet the other build. Odd seeds have no rollback to fit in.
        if (IsCalm && run.Seed % 4 == 3 && copies.Length > 1)
            _canary = plan.SpareTime(options.Duration);
        AwaitFirstRequest(() =>
        {
            _origin = World.Now;
            Later(plan.Begin, () => WhenWarm(Migrate));
        });
    });

    /// <summary>Returns whether the replacement of a copy is past its start, or is a standby.</summary>
    public bool HasStarted(ProgramHost copy) =>
        copy.HasEnded || (copy.NextBuild is null && Readiness.HasStarted(copy.Processes[^1]))
        || Standbys.IsStandby(copy);

    /// <summary>One silent copy may be a standby, but some copy must listen.</summary>
    private bool IsReplaced(ProgramHost copy) => HasStarted(copy) && (!IsSilent || Standbys.MayStaySilent(service));

    private bool HasListenedWithItsBuild(ProgramHost copy) =>
        copy.Processes.Skip(_replacedProcesses.GetValueOrDefault(copy)).Any(process => process.Sockets.HasListened);

    private HostBuild BuildOf(int index, BuildAge age) =>
        HostBuild.Of(options.OnlyBuild ?? age, options, service, index + 1, code);

    private void AwaitFirstRequest(Action then)
    {
        var deadline = World.Now + Readiness.LongestWait;
        var silentSince = World.Now;
        When(IsOver, then);

        bool IsOver()
        {
            if (World.Now >= deadline || !IsClientWorking() || copies.Any(Readiness.HasServed))
                return true;
            var mayGetRequest = IsClientIdle() || Readiness.IsAnyWarmingUp || copies.Any(Readiness.HasOpenRequest);
            if (mayGetRequest)
                silentSince = World.Now;
            return !copies.Any(Readiness.TakesRequests) || World.Now - silentSince >= _longestSilence;
        }
    }

    /// <summary>A warm-up shows only in the answers after a start, so check just before the next step.</summary>
    private void WhenWarm(Action then)
    {
        var deadline = World.Now + Readiness.LongestWait;
        When(() => World.Now >= deadline || !IsClientWorking() || !copies.Any(IsWarmingUp), then);

        bool IsWarmingUp(ProgramHost copy) => copy.Running is { } process && Readiness.IsWarmingUp(process);
    }

    private void Migrate()
    {
        HasBegun = true;
        _hasListenedBefore = copies.Any(HasListenedWithItsBuild);
        if (migration is not { IsDue: true })
        {
            Record(copies[0], $"the deployment of {service.Name} begins");
            ScheduleNextStep();
            return;
        }

        Record(migration.Host, $"the deployment of {service.Name} begins with the migration of the new build");
        migration.Start();
        Await(migration.Host, host => host.HasEnded);
    }

    private void ScheduleNextStep()
    {
        if (!_steps.TryPeek(out var step))
            return;
        var untilDue = _origin + step.At + (_upgraded.Count > 0 ? _canary : TimeSpan.Zero) - World.Now;
        Later(untilDue > step.LeastPause ? untilDue : step.LeastPause, () => WhenWarm(() =>
        {
            _steps.Dequeue();
            Begin(() => Replace(step));
            Await(copies[step.Copy], IsReplaced);
        }));
    }

    private void Replace(DeploymentPlan.Step step)
    {
        // A reduction may have removed the upgrade that this step would undo.
        var isChange = step.Build == BuildAge.New ? _upgraded.Add(step.Copy) : _upgraded.Remove(step.Copy);
        if (!isChange)
            return;
        var copy = copies[step.Copy];
        Record(copy, $"{copy.Node} is stopped, and gets the {HostBuild.NameOf(step.Build)}");
        _replacedProcesses[copy] = copy.Processes.Count;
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
        When(() => isDone(host), () =>
        {
            Awaited = null;
            Tally.StepEnded(isLast: _steps.Count == 0);
            ScheduleNextStep();
        });
    }

    private void When(Func<bool> condition, Action then) => Later(_pollInterval, () =>
    {
        if (condition())
            then();
        else
            When(condition, then);
    });

    private void Record(ProgramHost host, string text) =>
        World.Scheduler.Record(null, TraceKind.Fault, host.Node.Index, 0, $"{text}");
}
