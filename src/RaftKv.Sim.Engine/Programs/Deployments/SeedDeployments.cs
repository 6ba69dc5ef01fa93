using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The deployments of all services in one seed. Most systems have none.</summary>
internal sealed class SeedDeployments(
    ScenarioRun run, HostContext context, IReadOnlyList<ProgramHost> hosts, IReadOnlyList<PostgresHost> databases)
{
    private static readonly TimeSpan _lockInterval = TimeSpan.FromSeconds(1);

    private readonly SimWorld _world = run.World;
    private readonly ProgramOptions _options = context.Options;
    private readonly Witness _witness = Witness.Current;
    private readonly Readiness _readiness = new(run.World, Witness.Current.Requests);
    private readonly Standbys _standbys = new(context.Options, databases);
    private readonly List<Deployment> _all = [];
    private readonly Dictionary<ProgramProcess, LockChain> _locks = [];
    private Symptoms? _symptoms;
    private LogWatch? _logs;

    private ProgramHost? Client => hosts.FirstOrDefault(host => host.IsClient);

    public void Add(ServiceOptions service, LoadedPrograms code, ProgramHost[] copies, ProgramHost? migration)
    {
        var job = migration is null ? null : new MigrationJob(migration, service, code);
        var deployment = new Deployment(run, _options, service, code, copies, job)
        {
            IsClientWorking = IsClientWorking,
            IsClientIdle = () => Client?.Running?.Sockets.CalledHosts.Count == 0,
            Readiness = _readiness,
            Standbys = _standbys,
            IsCalm = context.IsCalm,
        };
        _all.Add(deployment);
        deployment.Install();
    }

    /// <summary>Call this when the databases run.</summary>
    public void BeforeSetups()
    {
        if (_all.Count > 0)
            WithoutBreaks(() => _all.ForEach(deployment => deployment.Migration?.BeforeSetups()));
    }

    /// <summary>Brings production up, and starts the client and the deployments. Call this after the setups.</summary>
    public void Start()
    {
        if (_all.Count == 0)
            return;
        _witness.Requests.Ended += _readiness.Notice;
        if (context.IsCalm)
            WatchSymptoms();
        var startTime = TimeSpan.Zero;
        WithoutBreaks(() =>
        {
            _all.ForEach(deployment => deployment.Migration?.AfterSetups());
            startTime = StaggeredStart.OfPrograms(_world, hosts.Where(host => !host.Node.IsRunning && !host.HasEnded));
        });
        foreach (var deployment in _all)
        {
            _witness.Requests.Ended += deployment.Tally.Notice;
            deployment.Start();
            if (deployment.Plan is { } plan)
                deployment.Tally.Expect(plan, startTime);
        }

        WatchLocks();
    }

    /// <summary>Runs the remaining steps after the repair, and fails the seed if one of them does not end.</summary>
    /// <param name="hasClientExited">The outside APIs end with the client, and no service can go on then.</param>
    public void Finish(Func<bool> hasClientExited)
    {
        foreach (var deployment in _all)
        {
            while (MustGoOn(deployment))
            {
                var host = deployment.Awaited;
                var limit = _options.Recovery + Deployment.GracePeriod;
                // A standby may never listen, and counts as started only after this wait.
                if (deployment.IsReplacing)
                    limit += Readiness.LongestWait;
                var hasMovedOn = _world.RunUntil(() => deployment.Awaited != host || !MustGoOn(deployment), limit);
                if (!hasMovedOn && host is not null && _world.Failure is null && !_standbys.Accept(deployment))
                    FailAt(deployment, host, limit);
            }

            // If the outside APIs have ended with the client, a wait cannot be watched for longer.
            if (_world.Failure is null)
                _standbys.Accept(deployment);
        }

        bool MustGoOn(Deployment deployment) =>
            deployment.IsPending && _world.Failure is null && !(_options.Apis.Count > 0 && hasClientExited());
    }

    /// <summary>Names the lock that a migration or a start waits for.</summary>
    public void ExplainFailure()
    {
        if (_world.Failure is null or { Property: Symptoms.Property })
            return;
        foreach (var host in _all.Select(deployment => deployment.Awaited).OfType<ProgramHost>())
        {
            if (_locks.TryGetValue(host.Processes[^1], out var chain))
                Unsupported.Hint($"{host.Node} has waited for the database.{chain.Text}");
        }
    }

    public SeedResult AddTo(SeedResult result)
    {
        if (_all.Count == 0)
            return result;
        var builds = string.Join(", ", _all.SelectMany(deployment => deployment.Builds));
        _logs?.Complete();
        var counts = _all.ConvertAll(deployment => deployment.Tally.Complete());
        // If a failure has ended the deployment, the waits are not why the client has missed its end.
        if (result.Verdict == SeedVerdict.Failed)
            counts = counts.ConvertAll(count => count with { OutlastsPlan = false, OutlastsPlannedRollback = false });
        // A symptom belongs to no single deployment. The summary prints it after all of them.
        counts[^1] = counts[^1] with { Notes = [.. _symptoms?.Notes ?? []] };
        return _standbys.AddTo(_symptoms?.AddTo(result) ?? result) with
        {
            Violation = result.Violation is { } violation ? $"{violation}\n  Builds: {builds}." : null,
            Deployments = counts,
            HasDeploymentBegun = _all.Exists(deployment => deployment.HasBegun),
        };
    }

    private bool IsClientWorking() => Client is null or { HasEnded: false, Role.Checks.HasClientEnded: false };

    private void WatchSymptoms()
    {
        _symptoms = new Symptoms(run, _options, _all);
        _logs = new LogWatch(_symptoms);
        var waits = new WaitWatch(_world, _symptoms, _witness.Requests, databases, IsClientWorking);
        _witness.Requests.Ended += new RequestWatch(_symptoms, _all, databases).Judge;
        _witness.Requests.Ended += waits.Ended;
        _witness.Thrown += _logs.Thrown;
        _witness.Logged += _logs.Logged;
        waits.Poll();
    }

    /// <summary>A timeout has often ended the statement when its program fails, so this looks earlier.</summary>
    private void WatchLocks()
    {
        foreach (var process in _all.Select(deployment => deployment.Awaited?.Running).OfType<ProgramProcess>())
        {
            var name = process.Host.Node.Name;
            if (!_locks.ContainsKey(process) && LockChain.Of(databases, name) is { } chain && chain.Host == name)
                _locks[process] = chain;
        }

        _all.ForEach(_standbys.Look);
        if (databases.Count > 0 && _all.Exists(deployment => deployment.IsPending))
            _world.After(_lockInterval, WatchLocks);
    }

    private void WithoutBreaks(Action action)
    {
        var network = _world.Network.Options.Conditions;
        _world.Network.SetConditions(network with { Break = Ratio.Zero });
        action();
        _world.Network.SetConditions(network);
    }

    private void FailAt(Deployment deployment, ProgramHost host, TimeSpan limit)
    {
        var details = $"after {Seconds.Duration(limit)} without faults; its last output: {host.LastOutput}";
        if (host.IsMigration)
            _world.Fail(Deployment.MigrationSucceeds, $"{host.Node} has not exited {details}");
        else if (deployment.HasStarted(host))
            _world.Fail(Deployment.ListensAgain,
                $"{deployment.Service.Name} listened before the deployment, but none of its copies does now. "
                + $"{host.Node} has opened no port {details}");
        else
            _world.Fail("the deployment ends", $"{host.Node} has not completed its start {details}");
    }
}
