using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Outages fail a deployment, and nothing else does. The program is <c>Notes.cs</c>.</summary>
[Trait("Length", "long")]
public sealed class DeploymentVerdictTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private const string Rename = "ALTER TABLE notes RENAME body TO content";
    private const string AddColumn = "ALTER TABLE notes ADD IF NOT EXISTS title text";
    private const string ReadBody = "SELECT body FROM notes";
    private const ulong CanarySeed = 3;

    private static readonly string _program = SampleRunTests.ProgramOf("tests/Fixtures/LibraryPrograms");

    private static SimService Plain =>
        SimService.Of("web", _program).WithCopies(2).WithArguments("notes").WithPrevious(_program);

    private static SimService Renaming => Migrating(Rename).WithPreviousEnvironment("Query", ReadBody);

    [PostgresFact]
    public void Neither_starts_nor_setups_race_on_the_empty_database()
    {
        var other = SimService.Of("other", _program).WithArguments("notes").WithEnvironment("CreatesTable", "yes");
        var system = SystemOf(Plain.WithEnvironment("CreatesTable", "yes"));

        Assert.Null(workers.Run(system with { Services = [.. system.Services, other.Options] }, 1).Single().Violation);
        Assert.Null(Run(Plain.WithSetup("creates-notes")).Violation);
    }

    [PostgresFact]
    public void An_early_caller_does_not_make_the_copies_race()
    {
        var caller = SimService.Of("caller", _program).WithArguments("visits 10 work");
        var system = SystemOf(Plain.WithEnvironment("CreatesTable", "yes"));

        Assert.Null(workers.Run(system with { Services = [caller.Options, .. system.Services] }, 1).Single().Violation);
    }

    [PostgresFact]
    public void A_client_that_a_server_starts_early_and_that_ends_before_the_service_has_tested_nothing()
    {
        var caller = SimService.Of("caller", _program).WithArguments("gets http://client");
        var idle = SimService.Of("idle", _program).WithCopies(3).WithArguments("migrates hangs");
        var system = SystemOf(Plain);

        var results = workers.Run(system with { Services = [caller.Options, idle.Options, .. system.Services] }, 1, 2);

        Assert.All(results, result => Assert.Null(result.Violation));
        var sums = DeploymentCount.Sum(results.SelectMany(result => result.Deployments));
        Assert.Contains("has served nothing. The deployment had to wait", DeploymentCount.ProblemOf(sums));
    }

    [PostgresFact]
    public void Copies_that_need_each_other_come_up() => Assert.Null(Run(Plain.WithArguments("meets {i}")).Violation);

    [PostgresFact]
    public void The_migration_waits_for_the_warm_up_of_the_previous_build() =>
        Assert.Contains("42703", Run(Renaming.WithPreviousEnvironment("WarmUp", "10")).Violation);

    [PostgresFact]
    public void A_copy_is_replaced_only_when_the_one_before_is_ready()
    {
        foreach (var delay in (string[])["StartDelay", "WarmUp"])
        {
            var service = Plain.WithEnvironment(delay, "8").WithPreviousEnvironment(delay, "");

            var result = workers.Trace(SystemOf(service), 1).Single();

            Assert.Null(result.Violation);
            var stops = result.Trace.Where(line => line.Text.Contains("is stopped", StringComparison.Ordinal)).ToList();
            Assert.InRange(new TimeSpan(stops[1].TimeTicks - stops[0].TimeTicks).TotalSeconds, 9, 12);
        }
    }

    [PostgresFact]
    public void A_start_that_waits_for_an_old_copy_fails_and_names_the_lock()
    {
        var service = Plain.WithSetup("creates-notes").WithEnvironment("AtStart", AddColumn)
            .WithPreviousEnvironment("AtStart", "").WithPreviousEnvironment("Export", "10000");

        Assert.Matches(@"(?s)has the previous build.*waits for a lock: ALTER.*holds the lock", Run(service).Violation);
    }

    [PostgresFact]
    public void Under_faults_a_new_copy_whose_migration_times_out_starts_again()
    {
        var service = Plain.WithEnvironment("CreatesTable", "yes").WithEnvironment("AtStart", AddColumn)
            .WithPreviousEnvironment("AtStart", "").WithPreviousEnvironment("Export", "50");
        var system = SystemOf(service) with { Faults = FaultKinds.Clocks, Targets = "db" };
        var seed = Enumerable.Sequence(1UL, 50UL, 1UL).First(each => !system.ScheduleOf(each).Settings.Faults.IsCalm);

        Assert.Null(workers.Run(system, seed).Single().Violation);
    }

    [PostgresFact]
    public void A_repeated_status_that_only_the_deployment_causes_fails()
    {
        Assert.Contains("got status 401", Run(Renaming.WithEnvironment("Status", "401"), CanarySeed).Violation);
        Assert.Contains("got status 404", Run(Renaming.WithEnvironment("Status", "404"), CanarySeed).Violation);
    }

    [PostgresFact]
    public void The_503_of_a_warm_up_does_not_hide_that_of_an_outage() => Assert.Contains(
        "got status 503", Run(Renaming.WithEnvironment("Status", "503").WithEnvironment("WarmUp", "2")).Violation);

    [PostgresFact]
    public void A_rare_conflict_is_a_note() => Assert.Contains(
        "got status 409", NotesOf(Run(Renaming.WithEnvironment("Status", "409").WithEnvironment("IsRare", "yes"))));

    [PostgresFact]
    public void Probes_and_long_polls_are_no_outage()
    {
        var probed = Run(Renaming.WithEnvironment("Status", "503"), paths: "ready?");

        Assert.DoesNotContain("got status", NotesOf(probed));
        Assert.Equal(1, probed.Deployments[0].Finished);
        Assert.Empty(NotesOf(Run(Plain, CanarySeed, "work poll")));
    }

    [PostgresFact]
    public void A_long_wait_names_the_lock_and_opens_the_picture_at_the_migration()
    {
        foreach (var cancels in (string[])["", "yes"])
        {
            var result = workers.Trace(SystemOf(BehindExport(17).WithEnvironment("Cancels", cancels)), 1).Single();

            Assert.Matches(
                $@"got no answer for 10.*\n  web\d waits for a lock: .*{ReadBody}\n"
                + $@"  web-migration blocks it, and waits: {AddColumn}\n  web\d holds the lock: .*SELECT count",
                result.Violation);
            var alter = result.Trace.First(
                line => line.Kind == TraceKind.Deliver && line.Text.Contains("ALTER", StringComparison.Ordinal));
            Assert.InRange(Timeline.Of(result).OpensAt!.Value - Timeline.Micros(alter.TimeTicks), -100_000, 100_000);
        }
    }

    [PostgresFact]
    public void A_short_lock_passes() => Assert.Null(Run(BehindExport(6)).Violation);

    [PostgresFact]
    public void A_planned_pause_allows_waits_and_status_503_but_not_500()
    {
        var pause = TimeSpan.FromSeconds(40);

        Assert.Null(Run(BehindExport(17).WithAllowedPause(pause)).Violation);
        Assert.Null(Run(Renaming.WithEnvironment("Status", "503").WithAllowedPause(pause)).Violation);
        Assert.Contains("status 500", Run(Renaming.WithEnvironment("Status", "500").WithAllowedPause(pause)).Violation);
    }

    [PostgresFact]
    public void Only_a_logged_schema_error_fails_in_background_work()
    {
        var reading = Migrating(Rename).WithPreviousEnvironment("Job", ReadBody);
        var writing = Migrating("ALTER TABLE notes ADD CHECK (false) NOT VALID")
            .WithPreviousEnvironment("Job", "INSERT INTO notes VALUES ('a')");

        Assert.Contains("the program logged PostgresException: 42703", Run(reading).Violation);
        Assert.Contains("42703", NotesOf(Run(reading.WithEnvironment("IsQuiet", "yes"))));
        Assert.Contains("23514", NotesOf(Run(writing)));
    }

    [PostgresFact]
    public void A_migration_can_be_another_program()
    {
        var service = Plain.WithMigration(SmallSystems.Program, "migrates succeeds");

        Assert.Matches("^the migration succeeds: .*There is no program migrates", Run(service).Violation);
        Assert.StartsWith(
            "the setup succeeds: web-migration has ended with exit code 3",
            Run(service.WithPreviousMigration(_program, "migrates exits")).Violation);
    }

    [PostgresFact]
    public void A_stuck_client_is_told_of_its_most_repeated_failure()
    {
        var service = SimService.Of("web", _program).WithArguments("notes")
            .WithEnvironment("Query", ReadBody).WithEnvironment("Status", "401");
        var system = SystemOf(service) with { ClientArguments = "visits 1000 work", Faults = FaultKinds.None };

        var violation = workers.Run(system with { Recovery = TimeSpan.FromSeconds(5) }, 1).Single().Violation;

        Assert.Matches(@"has failed \d+ times since the repair.* GET /work/\S+ got status 401", violation);
        Assert.DoesNotContain("retry storm", violation);
    }

    [PostgresFact]
    public void A_repeated_error_rules_out_a_retry_storm_unless_an_overload_may_cause_it()
    {
        foreach (var isQuiet in (string[])["", "yes"])
        {
            Assert.DoesNotContain("retry storm", ViolationOf("the ticket is unreadable"));
            Assert.Contains("retry storm", ViolationOf("the pool is exhausted"));

            string? ViolationOf(string error)
            {
                var service = SimService.Of("web", _program).WithArguments("notes")
                    .WithEnvironment("Throws", error).WithEnvironment("IsQuiet", isQuiet);
                var system = SystemOf(service) with { ClientArguments = "visits 1000 work", Faults = FaultKinds.None };
                return workers.Run(system with { Recovery = TimeSpan.FromSeconds(5) }, 1).Single().Violation;
            }
        }
    }

    private static SimService Migrating(string sql) =>
        Plain.WithPreviousMigration(_program, "creates-notes").WithMigration(_program, $"sql {sql}");

    private static SimService BehindExport(int seconds) =>
        Migrating(AddColumn).WithEnvironment("Query", ReadBody).WithPreviousEnvironment("Export", $"{seconds}");

    private static ProgramOptions SystemOf(SimService service, string paths = "work") => new()
    {
        Services = [SmallSystems.Database, service.Options],
        Client = _program,
        ClientArguments = $"visits 80 {paths}",
        Duration = TimeSpan.FromSeconds(12),
    };

    /// <summary>Returns the notes of a seed that must pass.</summary>
    private static string NotesOf(SeedResult result)
    {
        Assert.Null(result.Violation);
        return string.Join('\n', result.Deployments[0].Notes.Select(note => note.Text));
    }

    private SeedResult Run(SimService service, ulong seed = 1, string paths = "work") =>
        workers.Run(SystemOf(service, paths), seed).Single();
}
