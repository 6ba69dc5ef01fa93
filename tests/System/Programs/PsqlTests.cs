using System.Diagnostics;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary><c>debug --psql</c> lets a user read the database of a run.</summary>
public sealed class PsqlTests
{
    private static ProgramOptions Store => new()
    {
        Services =
        [
            SmallSystems.Database,
            new() { Name = "store", Program = SampleRunTests.ProgramOf("samples/Shop/Store"), Setup = "migrate" },
        ],
        Faults = FaultKinds.None,
    };

    [PostgresFact]
    public void A_user_reads_the_tables_and_the_simulated_time_without_changing_the_run()
    {
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), Store);
        List<string> answers = [];

        var stopped = worker.Run(Store.ScheduleOf(1), new Breakpoint(TimeSpan.FromSeconds(3), Look));
        worker.Run(Store.ScheduleOf(1), new Breakpoint(TimeSpan.FromDays(1), Look));
        // The stop is an event of the run, so the control needs one at the same time.
        var unread = worker.Run(Store.ScheduleOf(1), new Breakpoint(TimeSpan.FromSeconds(3), _ => { }));

        Assert.Null(stopped.Violation);
        Assert.Equal(unread.TraceHash, stopped.TraceHash);
        Assert.Collection(
            answers,
            answer => Assert.Matches(@"read-only transaction\n1000\|2026-12-31 12:00:03\+00", answer),
            answer => Assert.Matches(@"1000\|2026-12-31 12:00:25", answer));

        void Look(long ticks)
        {
            var command = $"{worker.PsqlCommands.Single()} -XAt -c 'DELETE FROM stock' "
                + "-c 'SELECT items, now() FROM stock' 2>&1";
            answers.Add(Process.RunAndCaptureText("/bin/sh", ["-c", command]).StandardOutput);
        }
    }

    [Fact]
    public void A_run_without_PostgreSQL_is_refused()
    {
        using var error = new StringWriter();

        Assert.Equal(ExitCode.WrongUsage, SimCommandLine.Run(["debug", "7", "--psql"], TextWriter.Null, error));

        Assert.Equal("--psql: seed 7 has no PostgreSQL service.", $"{error}".Trim());
    }
}
