using System.Diagnostics;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Timelines;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Simulated programs use TLS, SQLite and assertions.</summary>
public sealed class LibraryTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private const string Log = "PRAGMA+journal_mode=WAL";

    private static readonly string _program = SampleRunTests.ProgramOf("tests/Fixtures/LibraryPrograms");

    [ProgramFact]
    public void A_service_with_TLS_and_SQLite_keeps_its_orders_and_repeats()
    {
        var options = Orders("https", Log, FaultKinds.All);
        var ascending = Passing(options, 1, 2, 3, 4);
        Assert.Equal(ascending.Reverse(), Passing(options, 4, 3, 2, 1));
    }

    [ProgramFact]
    public void SQLite_loses_orders_in_a_power_loss_only_if_it_does_not_flush()
    {
        ulong[] seeds = [.. Enumerable.Sequence(1UL, 10UL, 1UL)];
        var careless = Orders("http", $"{Log};PRAGMA+synchronous=NORMAL", FaultKinds.PowerLosses);
        var lost = workers.Run(careless, seeds).First(result => result.Verdict != SeedVerdict.Passed);
        Assert.Contains("of 20 orders are there", lost.Violation, StringComparison.Ordinal);
        Pass(Orders("http", Log, FaultKinds.PowerLosses), lost.Seed);
        Pass(Orders("http", "PRAGMA+synchronous=EXTRA", FaultKinds.PowerLosses), seeds);
    }

    [ProgramFact]
    public void Threads_share_a_database_while_their_process_is_killed() => Pass(
        Options("transfers", FaultKinds.Crashes | FaultKinds.PowerLosses | FaultKinds.Threads), 1, 2, 3, 4, 5, 6);

    [ProgramFact]
    public void Each_process_has_its_own_databases_and_changes_no_real_file()
    {
        using (var ship = Process.Start("dotnet", [_program, "ship"]))
            ship.WaitForExit();
        var folder = Path.GetDirectoryName(_program)!;
        var shipped = File.ReadAllBytes(Path.Combine(folder, "shipped.db"));

        var hashes = Passing(Options("databases") with { Nodes = 2 }, 1, 2, 1);

        Assert.Equal(hashes[0], hashes[2]);
        Assert.Equal(shipped, File.ReadAllBytes(Assert.Single(Directory.GetFiles(folder, "*.db*"))));
    }

    [ProgramFact]
    public void Own_keys_and_certificates_work_and_repeat()
    {
        var hashes = Passing(Options("certificates") with { Nodes = 2 }, 1, 2, 1);
        Assert.Equal(hashes[0], hashes[2]);
        Assert.NotEqual(hashes[0], hashes[1]);
    }

    [ProgramFact]
    public void A_page_has_requests_and_statements_as_text()
    {
        var options = Orders("https", Log, FaultKinds.None);
        var result = workers.Trace(options, seeds: 1).Single();
        var timeline = Timeline.Of(result);

        Assert.Superset(
            new HashSet<string> { "TLS: PUT /orders/1", "TLS: PUT /orders/2", "TLS: 200 OK 20" },
            timeline.Messages.Select(message => message.Text).ToHashSet());
        Assert.Contains(
            timeline.Notes, note => note.Text == "node1  sql: INSERT OR IGNORE INTO orders VALUES (1, '<b>paid</b>')");
        Assert.DoesNotContain("<b>paid", TimelinePage.Of(timeline), StringComparison.Ordinal);
        Assert.Equal(workers.Run(options, 1).Single().TraceHash, result.TraceHash);
    }

    [ProgramFact]
    public void A_failure_has_the_exception_behind_status_500()
    {
        var result = workers.Run(Orders("http", "SELECT+*+FROM+missing", FaultKinds.None), 1).Single();
        Assert.Matches("on node1, PUT /orders/1 threw SqliteException: .*no such table: missing", result.Violation);
        Assert.Contains("at RaftKv.LibraryPrograms.Databases.Run", result.Exception, StringComparison.Ordinal);
    }

    [ProgramTheory]
    [InlineData("debug", "assertions hold: \"the stock is not negative\" failed in Assertions.cs:")]
    [InlineData("trace", "assertions hold: \"the stock is not negative\" failed in Assertions.cs:")]
    [InlineData("always", "the stock is not negative: the condition is false in Stock.cs:12, with {\"stock\":-1}")]
    [InlineData("unreachable", "an order is paid twice: it was reached in Stock.cs:12")]
    public void A_false_assertion_fails_its_seed(string kind, string violation) => Assert.StartsWith(
        violation, workers.Run(Options($"asserts {kind}") with { Restarts = true }, 1).Single().Violation,
        StringComparison.Ordinal);

    [ProgramFact]
    public void A_sweep_fails_if_no_seed_reaches_an_assertion()
    {
        var test = ProgramTest.Of(_program, nodes: 1).With(FaultKinds.None);
        test.WithArguments("asserts reaches").Run(1, 10);
        Assert.Equal(
            "a refund: the condition was never true in seeds 1 to 10",
            Assert.Throws<ProgramTestException>(() => test.WithArguments("asserts misses").Run(1, 10)).Message);

        var sweep = new Sweep(
            WorkerProcess.Factory(Options("asserts misses"), _ => { }), new SeedRange(1, 10), 1, TimeSpan.MaxValue);
        sweep.Run(null);
        Assert.Equal(SeedVerdict.Failed, sweep.Result.Verdict);
        Assert.Contains("\"a refund\" true", SweepReport.Verdict(sweep.Result), StringComparison.Ordinal);
    }

    [ProgramFact]
    public void Each_host_has_its_own_locks_and_permissions() => Pass(Options("shares") with { Nodes = 2 }, 1);

    [ProgramFact]
    public void A_race_between_two_calls_of_a_concurrent_collection_is_found() => Assert.Contains(
        workers.Run(Options("races", FaultKinds.Threads), 1, 2, 3, 4, 5, 6),
        result => result.Violation?.Contains("two threads were first", StringComparison.Ordinal) == true);

    [ProgramFact]
    public void A_cached_lambda_does_not_change_where_threads_give_way()
    {
        var hashes = Passing(Options("lambda", FaultKinds.Threads), 6, 6);
        Assert.Equal(hashes[0], hashes[1]);
    }

    private static ProgramOptions Options(string arguments, FaultKinds faults = FaultKinds.None) =>
        new() { Program = _program, Nodes = 1, Arguments = arguments, Faults = faults };

    private static ProgramOptions Orders(string scheme, string pragmas, FaultKinds faults) =>
        Options($"orders {{i}} {scheme} {pragmas}", faults) with { Client = _program };

    private void Pass(ProgramOptions options, params ulong[] seeds) =>
        Assert.All(workers.Run(options, seeds), result => Assert.Null(result.Violation));

    /// <summary>Runs seeds in a new worker, whose first seed also initializes the libraries.</summary>
    /// <returns>The trace hashes.</returns>
    private static UInt128[] Passing(ProgramOptions options, params ulong[] seeds)
    {
        var results = OrdinaryPrograms.Run(options, seeds);
        Assert.All(results, result => Assert.True(result.Violation is null, $"seed {result.Seed}: {result.Violation}"));
        return [.. results.Select(result => result.TraceHash)];
    }
}
