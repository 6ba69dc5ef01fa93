using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The deployments of all services in one seed. Most systems have none.</summary>
internal sealed class SeedDeployments(SimWorld world, ProgramOptions options, FaultSettings faults)
{
    private readonly List<Deployment> _all = [];
    private RequestWatch? _requests;

    public void Add(Deployment deployment)
    {
        _all.Add(deployment);
        deployment.Install();
    }

    /// <summary>Call this after the setups, and before the programs start.</summary>
    public void Start()
    {
        if (options.OnlyBuild == BuildAge.New)
        {
            var network = world.Network.Options.Conditions;
            world.Network.SetConditions(network with { Break = Ratio.Zero });
            _all.ForEach(deployment => deployment.MigrateBeforehand());
            world.Network.SetConditions(network);
        }

        if (_all.Count > 0 && faults.IsCalm)
            Witness.Current.Requests = _requests = new RequestWatch(options, _all);
        _all.ForEach(deployment => deployment.Start());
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
                var limit = options.Recovery + Deployment.GracePeriod;
                var hasMovedOn = world.RunUntil(() => deployment.Awaited != host || !MustGoOn(deployment), limit);
                if (!hasMovedOn && host is not null && world.Failure is null)
                    FailAt(host, limit);
            }
        }

        bool MustGoOn(Deployment deployment) =>
            deployment.IsPending && world.Failure is null && !(options.Apis.Count > 0 && hasClientExited());
    }

    public SeedResult AddTo(SeedResult result)
    {
        if (_all.Count == 0)
            return result;
        var builds = string.Join(", ", _all.SelectMany(deployment => deployment.Builds));
        return result with
        {
            Violation = result.Violation is { } violation ? $"{violation}\n  Builds: {builds}." : null,
            Deployments = [.. _all.Select(deployment => deployment.Count)],
            HasDeploymentBegun = _all.Exists(deployment => deployment.HasBegun),
            FailedRequests = [.. _requests?.Kinds ?? []],
        };
    }

    private void FailAt(ProgramHost host, TimeSpan limit)
    {
        var details = $"after {Seconds.Duration(limit)} without faults; its last output: {host.LastOutput}";
        if (host.IsMigration)
            world.Fail(Deployment.MigrationSucceeds, $"{host.Node} has not exited {details}");
        else
            world.Fail("the deployment ends", $"{host.Node} has not completed its start {details}");
    }
}
