using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>New copies that start slowly, hang, or are standbys. The program is <c>Notes.cs</c>.</summary>
[Trait("Length", "long")]
public sealed class DeploymentStartTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private const string Never = "1000000";
    private const string Lead = "SELECT pg_advisory_lock(42)";

    private static readonly string _program = SampleRunTests.ProgramOf("tests/Fixtures/LibraryPrograms");

    private static SimService Web => Deployed("web").WithCopies(2);

    /// <summary>The service that the client calls while another one is deployed.</summary>
    private static SimService Bystander => SimService.Of("web", _program).WithArguments("notes");

    private static SimService Scheduler => Deployed("scheduler").WithCopies(2).WithEnvironment("Lock", Lead);

    [PostgresFact]
    public void A_new_build_that_never_listens_fails()
    {
        foreach (var copies in (int[])[1, 2])
            Assert.StartsWith(
                "the service listens again: web listened before the deployment, but none of its copies does now",
                ViolationOf(StartingIn(Never).WithCopies(copies)));
    }

    [PostgresFact]
    public void A_new_build_that_exits_before_it_listens_fails() => Assert.StartsWith(
        "the service listens again",
        ViolationOf(Web.WithArguments("migrates succeeds").WithPreviousArguments("notes")));

    [PostgresFact]
    public void A_test_whose_new_build_has_served_nothing_fails_but_a_single_seed_does_not()
    {
        var system = SystemOf(StartingIn("20"));

        Assert.Matches(
            "the new build has served nothing.*let the client work", DeploymentCount.ProblemOf(Pass(system, seeds: 2)));
        Assert.Null(DeploymentCount.ProblemOf(Pass(system, seeds: 1)));
    }

    [PostgresFact]
    public void A_client_that_reaches_a_new_copy_but_misses_the_end_gets_a_note()
    {
        var sums = Pass(SystemOf(StartingIn("8")), seeds: 2);

        Assert.Null(DeploymentCount.ProblemOf(sums));
        Assert.Contains("had to wait, so the client has missed", string.Join('\n', SweepFigures.Deployments(sums)));
    }

    [PostgresFact]
    public void A_start_of_more_than_a_minute_passes_with_a_long_client()
    {
        var system = SystemOf(StartingIn("70").WithCopies(1)) with
        {
            ClientArguments = "visits 450 work",
            Recovery = TimeSpan.FromMinutes(2),
        };

        Assert.Equal(1, Pass(system, seeds: 1)[0].Finished);
    }

    [PostgresFact]
    public void A_worker_without_a_port_passes() => Assert.Null(DeploymentCount.ProblemOf(
        Pass(SystemOf(Bystander, Deployed("worker").WithCopies(2).WithArguments("migrates hangs")), seeds: 2)));

    [PostgresFact]
    public void A_standby_that_waits_for_a_lock_passes_with_and_without_faults()
    {
        var sums = Pass(SystemOf(Bystander, Scheduler), seeds: 8);

        Assert.Null(DeploymentCount.ProblemOf(sums));
        Assert.InRange(sums[0].Finished, 3, 8);
    }

    [PostgresFact]
    public void A_service_whose_lock_passes_to_another_service_may_stay_silent()
    {
        var backup = SimService.Of("backup", _program).WithArguments("notes").WithEnvironment("Lock", Lead);

        Assert.Equal(1, Pass(SystemOf(Bystander, Scheduler.WithCopies(1), backup), seeds: 1)[0].Finished);
    }

    [PostgresFact]
    public void A_wait_for_a_lock_fails_if_the_previous_build_has_none() => Assert.Matches(
        "(?s)^the deployment ends.*waits for a lock: .*pg_advisory_lock",
        ViolationOf(Scheduler.WithPreviousEnvironment("Lock", "")));

    [PostgresFact]
    public void A_standby_does_not_excuse_a_migration_that_hangs_on_another_lock()
    {
        var reader = SimService.Of("reader", _program).WithArguments("notes")
            .WithSetup("creates-notes").WithEnvironment("Export", Never);
        var scheduler = Scheduler.WithEnvironment("Lock", $"ALTER TABLE notes ADD title text; {Lead}")
            .WithPreviousEnvironment("Lock", Lead);

        Assert.Matches("(?s)^the deployment ends.*waits for a lock: .*ALTER", ViolationOf(scheduler, reader));
    }

    [PostgresFact]
    public void A_standby_does_not_excuse_a_wait_for_an_advisory_lock_with_another_key()
    {
        const string Other = "SELECT pg_advisory_lock(777)";
        var holder = SimService.Of("holder", _program).WithArguments("notes").WithEnvironment("Lock", Other);
        var scheduler = Scheduler.WithEnvironment("Lock", Other).WithPreviousEnvironment("Lock", Lead);

        Assert.Matches("(?s)^the deployment ends.*waits for a lock: .*777", ViolationOf(scheduler, holder));
    }

    private static SimService Deployed(string name) =>
        SimService.Of(name, _program).WithArguments("notes").WithPrevious(_program);

    private static SimService StartingIn(string seconds) =>
        Web.WithEnvironment("StartDelay", seconds).WithPreviousEnvironment("StartDelay", "");

    private static ProgramOptions SystemOf(params SimService[] services) => new()
    {
        Services = [SmallSystems.Database, .. services.Select(service => service.Options)],
        Client = _program,
        ClientArguments = "visits 80 work",
        Duration = TimeSpan.FromSeconds(12),
        Recovery = TimeSpan.FromSeconds(30),
    };

    private string? ViolationOf(params SimService[] services) => workers.Run(SystemOf(services), 1).Single().Violation;

    private IReadOnlyList<DeploymentCount> Pass(ProgramOptions system, ulong seeds)
    {
        var results = workers.Run(system, Enumerable.Sequence(1UL, seeds, 1UL)).ToList();
        Assert.All(results, result => Assert.Null(result.Violation));
        return DeploymentCount.Sum(results.SelectMany(result => result.Deployments))!;
    }
}
