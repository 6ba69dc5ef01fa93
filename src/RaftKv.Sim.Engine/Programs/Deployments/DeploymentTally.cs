using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Counts how much of one seed's deployment the client has tested.</summary>
internal sealed class DeploymentTally(
    SimWorld world, ProgramHost[] copies, Func<bool> isClientWorking, DeploymentCount initial)
{
    private bool _hasMigrated;

    /// <summary>Whether the service is one of ASP.NET Core, so that its requests can be told from probes.</summary>
    private bool _showsRequests;

    private DeploymentCount Count { get; set; } = initial;

    /// <summary>Finds out whether the client would see the end if no step had to wait.</summary>
    /// <param name="plan">The plan, whose times count from now.</param>
    /// <param name="startTime">The part of the plan that would be over if all programs had started at once.</param>
    public void Expect(DeploymentPlan plan, TimeSpan startTime)
    {
        if (plan.Steps.Count(step => step.Build == BuildAge.New) == copies.Length)
            IfClientOutlasts(plan.Steps[copies.Length - 1], () => Count = Count with { OutlastsPlan = true });
        if (plan.Steps[^1].Build == BuildAge.Previous)
            IfClientOutlasts(plan.Steps[^1], () => Count = Count with { OutlastsPlannedRollback = true });

        void IfClientOutlasts(DeploymentPlan.Step step, Action count)
        {
            var end = step.At + ProgramHost.RestartDelay - startTime;
            world.After(end > TimeSpan.Zero ? end : TimeSpan.Zero, () =>
            {
                if (end <= TimeSpan.Zero || isClientWorking())
                    count();
            });
        }
    }

    /// <summary>Notes the end of a step. Without a migration job, the first new copy migrates.</summary>
    public void StepEnded(bool isLast)
    {
        _hasMigrated = true;
        if (!isClientWorking())
            return;
        if (Array.TrueForAll(copies, copy => copy.Build == BuildAge.New))
            Count = Count with { Finished = 1 };
        if (isLast)
            Count = Count with { RolledBack = Count.PlannedRollbacks };
    }

    public void Notice(ServedRequest request)
    {
        var host = request.Process.Host;
        if (!copies.Contains(host))
            return;
        _showsRequests = true;
        if (request.IsProbe)
            return;
        Count = Count with { HasRequests = true };
        if (!_hasMigrated || !request.IsServed)
            return;
        Count = host.Build == BuildAge.New
            ? Count with { ServedByNew = Count.ServedByNew + 1 }
            : Count with { ServedByPrevious = Count.ServedByPrevious + 1 };
    }

    /// <summary>Returns the count at the end of the seed.</summary>
    public DeploymentCount Complete()
    {
        List<ProgramProcess> processes = [.. copies.SelectMany(copy => copy.Processes)];
        var hasNewServed = _showsRequests
            ? Count.ServedByNew > 0
            : processes.Exists(process => process is { Build: BuildAge.New, Start.HasServed: true });
        return Count with
        {
            HasPort = processes.Exists(process => process.Sockets.HasListened),
            HasNewBuildServed = hasNewServed,
        };
    }
}
