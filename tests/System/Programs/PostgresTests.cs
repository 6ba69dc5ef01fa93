using System.Diagnostics;
using System.Runtime.CompilerServices;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>The programs of <c>tests/Fixtures/Databases</c> use a real PostgreSQL server in lock-step.</summary>
public sealed class PostgresTests
{
    [PostgresFact]
    public void Clocks_chance_locks_deadlocks_notifications_and_copies_work_and_repeat()
    {
        var results = RunTwice("features", FaultKinds.Pieces, seeds: 4);
        var orders = results.Select(result => LinesOf(result).Single(line => line.Contains("woken:"))).Distinct();
        Assert.True(orders.Count() > 1, "waiters wake in the same order in each seed");
    }

    [PostgresFact]
    [Trait("Length", "long")]
    public void Transactions_survive_faults_and_some_commits_lose_their_answer()
    {
        var results = RunTwice("transfers", FaultKinds.All, seeds: 5);

        // Further seeds run only while a case is missing.
        using var workers = new SharedWorkers();
        var further = workers.Trace(OptionsOf("transfers", FaultKinds.Connections), seeds: 30);
        var lines = results.Concat(further).SelectMany(LinesOf);
        Assert.Contains(lines, line => line.Contains("the failed commit has taken place"));
        Assert.Contains(lines, line => line.Contains("deadlock detected"));
    }

    [PostgresFact]
    public void EF_Core_migrates_a_database_and_sees_a_conflict() =>
        Assert.NotEmpty(RunTwice("migration", FaultKinds.None, seeds: 1));

    [PostgresFact]
    public void A_setup_meets_no_broken_connection_and_a_service_may_crash_while_its_database_is_down()
    {
        var store = SimService.Of("store", SampleRunTests.ProgramOf("tests/Fixtures/Databases")).WithSetup("transfers");
        var options = new ProgramOptions
        {
            Services = [ServiceOptions.Postgres("db"), store.WithArguments("impatient").WithRestarts().Options],
        };
        var schedule = options.ScheduleOf(1) with
        {
            Settings = new() { Faults = new() { Break = new(1, 10), Duration = TimeSpan.FromSeconds(5) } },
        };
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), options);
        var result = worker.Run(schedule, TextWriter.Null, recordsIncidents: false);
        Assert.Null(result.Violation);
        var lines = LinesOf(result).ToLookup(line => line.Contains("breaks") || line.Contains("exits with code 0"));
        Assert.Contains("exits with code 0", lines[true].First(), StringComparison.Ordinal);
        Assert.True(lines[false].Count(line => line.StartsWith("unhandled exception", StringComparison.Ordinal)) > 1);
    }

    [PostgresFact]
    public void Servers_have_folders_of_their_own_and_delete_them()
    {
        string[] folders;
        using (PostgresServer first = new("db"), second = new("db"))
        {
            Assert.Null(first.Reset());
            Assert.Null(second.Reset());
            folders = [first.Folder, second.Folder];
            Assert.Equal(2, folders.Distinct().Count(Directory.Exists));
        }

        Assert.DoesNotContain(folders, Directory.Exists);
    }

    [PostgresFact]
    public async Task A_killed_simulator_leaves_no_server_and_no_folder()
    {
        using var directory = new TemporaryDirectory();
        var temp = Directory.CreateTempSubdirectory("pg");
        try
        {
            if (!OperatingSystem.IsWindows())
                temp.UnixFileMode |= UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
            await File.WriteAllTextAsync(directory.File("system.json"), """
                { "services": [ { "name": "db", "kind": "postgres" } ] }
                """);
            using var simulator = Process.Start(new ProcessStartInfo("dotnet",
            [
                SampleRunTests.ProgramOf("src/RaftKv.Sim"), "run", directory.File("system.json"),
                "--client", SampleRunTests.ProgramOf("tests/Fixtures/Databases"),
                "--client-args", "transfers", "--jobs", "1",
            ])
            {
                Environment = { ["TMPDIR"] = temp.FullName },
                WorkingDirectory = directory.File(""),
            })!;
            var hasStarted = await ComesTrueAsync(() => simulator.HasExited || Servers().Any(
                folder => File.Exists(Path.Combine(folder, "data", "postmaster.pid")))) && !simulator.HasExited;
            simulator.Kill();
            Assert.True(hasStarted, "no server has started");
            Assert.True(await ComesTrueAsync(() => Servers().Length == 0), "the folder is still there");
            Assert.DoesNotContain(
                Directory.GetDirectories("/proc").Select(WorkingFolderOf), folder => folder.StartsWith(temp.FullName));
        }
        finally
        {
            temp.Delete(recursive: true);
        }

        string[] Servers() => Directory.GetDirectories(temp.FullName, "raftkv-sim-postgres.*");
    }

    private static ProgramOptions OptionsOf(string program, FaultKinds faults) => new()
    {
        Services = [ServiceOptions.Postgres("db")],
        Client = SampleRunTests.ProgramOf("tests/Fixtures/Databases"),
        ClientArguments = program,
        Faults = faults,
    };

    /// <summary>Runs seeds that must pass, and then again in the opposite order.</summary>
    private static List<SeedResult> RunTwice(string program, FaultKinds faults, int seeds)
    {
        var options = OptionsOf(program, faults);
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), options);
        var results = Enumerable.Range(1, seeds)
            .Select(seed => worker.Run(options.ScheduleOf((ulong)seed), TextWriter.Null, recordsIncidents: false))
            .ToList();
        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.All(
            Enumerable.Reverse(results), first => Assert.Equal(first.TraceHash, worker.Run(first.Seed).TraceHash));
        return results;
    }

    private static IEnumerable<string> LinesOf(SeedResult result) => result.Trace.Select(line => line.Text);

    private static string WorkingFolderOf(string process)
    {
        try
        {
            return new DirectoryInfo(Path.Combine(process, "cwd")).LinkTarget ?? "";
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private static async Task<bool> ComesTrueAsync(Func<bool> condition)
    {
        for (var attempt = 0; attempt < 3000; attempt++)
        {
            if (condition())
                return true;
            await Task.Delay(100);
        }

        return false;
    }
}

/// <summary>A test that needs PostgreSQL; skipped where it is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PostgresFactAttribute : FactAttribute
{
    public PostgresFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = ProgramFactAttribute.Missing ?? (PostgresServer.Programs is null ? PostgresServer.HowToInstall : null);
}
