namespace RaftKv.Sim.Programs;

/// <summary>The host on which the migrations of a service run. It is down at all other times.</summary>
internal sealed class MigrationJob(ProgramHost host, ServiceOptions service, LoadedPrograms code)
{
    private readonly PreviousBuild _previous = service.Previous!;

    public ProgramHost Host => host;

    /// <summary>Whether the deployment begins with a migration. A control run has none at that time.</summary>
    public bool IsDue => _previous.Migration is not null && host.Options.OnlyBuild is null;

    /// <summary>Creates the schema of production, if the previous build has a program for that.</summary>
    public void BeforeSetups()
    {
        if (_previous.PreviousMigration is not { } job)
            return;
        var arguments = service.Split(job.Arguments, copy: 1);
        var options = host.Options;
        host.Install(BuildOf(BuildAge.Previous) with { Code = code.PreviousMigrationOf(service) });
        host.ResumeRole();
        host.StartAs(HostRole.Server(service, options).ForSetup(arguments));
        if (!host.World.RunUntil(() => host.HasEnded, options.Recovery))
            host.World.Fail("the setup succeeds", $"{host.Node} has not exited; its last output: {host.LastOutput}");
        host.ResumeRole();
        host.KeepDown();
        PrepareControlRun();
    }

    /// <summary>Without such a program, the tables that the migration changes come from the setups.</summary>
    public void AfterSetups()
    {
        if (_previous.PreviousMigration is null)
            PrepareControlRun();
    }

    public void Start()
    {
        InstallNew();
        host.Revive();
    }

    /// <summary>
    /// Runs the migration once, for a run of the new build alone. It may fail, because the new build's setup may have
    /// done its work.
    /// </summary>
    private void PrepareControlRun()
    {
        if (_previous.Migration is null || host.Options.OnlyBuild != BuildAge.New || host.World.Failure is not null)
            return;
        InstallNew();
        host.StartAs(host.Role with { Restarts = true });
        host.World.RunUntil(() => !host.Node.IsRunning, host.Options.Recovery);
        host.KeepDown();
    }

    private void InstallNew() => host.Install(BuildOf(BuildAge.New) with
    {
        Code = code.MigrationOf(service),
        Arguments = service.Split(_previous.Migration!, copy: 1),
    });

    private HostBuild BuildOf(BuildAge age) => HostBuild.Of(age, host.Options, service, copy: 1, code);
}
