using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A service that starts on its previous build. The program is <c>LibraryPrograms/Deployed.cs</c>.</summary>
public sealed class PreviousBuildTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private static readonly string _program = SampleRunTests.ProgramOf("tests/Fixtures/LibraryPrograms");

    [ProgramFact]
    public void Each_build_has_its_own_files_arguments_and_variables_in_the_same_folder()
    {
        using var old = new TemporaryDirectory();
        var folder = Path.GetDirectoryName(_program)!;
        foreach (var file in Directory.GetFiles(folder))
            File.Copy(file, old.File(Path.GetFileName(file)));
        File.WriteAllText(old.File("old.shipped"), "old file");
        var service = SimService.Of("web", _program).WithArguments("deployed new none")
            .WithEnvironment("Colour", "green")
            .WithPrevious(old.File(Path.GetFileName(_program)), "migrates succeeds", rollback: true)
            .WithPreviousArguments("deployed old none").WithPreviousEnvironment("Colour", "blue");

        var results = workers.Trace(SystemOf(service), 2).ToList();

        string[] forward = [$"old blue [old file] {folder}", "the migration succeeds", $"new green [] {folder}"];
        Assert.Equal(forward, results[0].Lines(TraceKind.Output));
        Assert.Equal([.. forward, forward[0]], results[1].Lines(TraceKind.Output));
        Assert.Equal(
            ["previous build, incarnation 1", "new build, incarnation 2", "previous build, incarnation 3"],
            results[1].Lines(TraceKind.State));
    }

    [ProgramFact]
    public void Most_seeds_finish_under_faults_and_the_summary_counts_them()
    {
        var results = workers.Run(SystemOf(Web()), Enumerable.Sequence(1UL, 12UL, 1UL)).ToList();

        Assert.All(results, result => Assert.Null(result.Violation));
        var sums = DeploymentCount.Sum(results.SelectMany(result => result.Deployments))!;
        Assert.InRange(sums[0].Finished, 7, 12);
        Assert.InRange(sums[0].RolledBack, 1, 6);
        Assert.Matches(
            @"^Deployed +web in \d+ of 12 seeds, and rolled back in \d,.*\n"
            + @"Served +after the migration, \d\d+ requests by the previous build and \d\d+ by the new one\n"
            + "Note +both builds of web have the same",
            string.Join('\n', SweepFigures.Deployments(sums)));
    }

    [ProgramFact]
    public void A_test_whose_client_misses_the_deployment_fails_but_a_single_seed_does_not()
    {
        var test = ProgramTest.Of(Web()).Client(_program, "visits 1 work").WithProgress(_ => { });

        test.Run(1, 1);
        var failure = Assert.Throws<ProgramTestException>(() => test.Run(1, 2));
        Assert.StartsWith("none of 2 seeds finished the deployment of web", failure.Message);
    }

    [ProgramTheory]
    [InlineData("throws", "threw FormatException: unknown format")]
    [InlineData("handled", "threw FormatException: unknown format")]
    [InlineData("500", "got status 500")]
    [InlineData("503", "got status 503")]
    public void A_request_that_only_the_deployment_breaks_fails_the_first_seed(string symptom, string message)
    {
        var violation = FirstViolation(SystemOf(Web(symptom), "broken-in/old broken-in/new work"));

        Assert.Matches($@"^the deployment breaks no request: on web\d, GET /work/\S+ {message}", violation);
        Assert.Matches(@"Builds: .*web\d has the new build.*\n  The failure needs the deployment", violation);
        Assert.Null(FirstViolation(SystemOf(Web(symptom, isLenient: true))));
    }

    [ProgramTheory]
    [InlineData("broken-in/old")]
    [InlineData("broken-in/new")]
    [InlineData("slow")]
    public void Failures_of_one_build_alone_and_cancelled_requests_fail_no_seed(string path) =>
        Assert.Null(FirstViolation(SystemOf(Web(), $"{path} work")));

    [ProgramTheory]
    [InlineData("throws", "FormatException: no such column")]
    [InlineData("exits", "web-migration has ended with exit code 3; its last output: the migration exits")]
    [InlineData("hangs", "web-migration has not exited after")]
    public void A_failing_migration_is_named(string outcome, string message) =>
        Assert.StartsWith($"the migration succeeds: {message}", FirstViolation(SystemOf(Web(migration: outcome))));

    [ProgramFact]
    public void A_failure_of_one_build_alone_is_not_blamed_on_the_deployment()
    {
        Assert.Contains(
            "does not need the deployment: the seed also fails with the new build alone",
            FirstViolation(SystemOf(Web().WithArguments("unknown"))));
        Assert.Contains(
            "does not need the deployment, which had not begun",
            FirstViolation(SystemOf(Web().WithPreviousArguments("unknown"))));
    }

    [ProgramFact]
    public void A_reduction_keeps_the_migration_and_its_file_repeats_the_failure()
    {
        using var directory = new TemporaryDirectory();
        var system = SystemOf(Web("wrong"));
        using var worker = WorkerProcess.Of(system);
        var minimizer = Minimizer.Of(system.ScheduleOf(2))!;
        minimizer.Run();
        var path = directory.File("small.json");
        ScheduleFile.Of(minimizer.Smallest, minimizer.Failure, []).Write(path);

        var saved = ScheduleFile.Read(path, minimizer.Smallest.Scenario);
        var request = WorkerRequest.Of(saved.Schedule) with { Options = saved.Programs, RecordsTrace = true };
        var replay = worker.Run(request);

        Assert.Equal(minimizer.Failure.TraceHash, replay.TraceHash);
        Assert.Equal(2, saved.Incidents!.Count);
        Assert.Contains("the migration succeeds", replay.Lines(TraceKind.Output));
        Assert.EndsWith("needs the deployment: the seed passes with either build alone.", replay.Violation);
    }

    private static SimService Web(string symptom = "none", string migration = "succeeds", bool isLenient = false) =>
        SimService.Of("web", _program).WithCopies(2).WithArguments($"deployed new {symptom}")
            .WithPrevious(_program, $"migrates {migration}", rollback: true, isLenient)
            .WithPreviousArguments($"deployed old {symptom}");

    private static ProgramOptions SystemOf(SimService service, string paths = "work") => new()
    {
        Services = [service.Options],
        Client = _program,
        ClientArguments = $"visits 50 {paths}",
        Duration = TimeSpan.FromSeconds(8),
    };

    private string? FirstViolation(ProgramOptions system) => workers.Run(system, 1).Single().Violation;
}
