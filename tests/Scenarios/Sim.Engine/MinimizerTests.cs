using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Engine;

public sealed class MinimizerTests
{
    private const string Removal = "removes its entries";

    [Theory]
    [InlineData(3)]
    [InlineData(7)]
    [InlineData(42)]
    public void A_plan_with_all_incidents_repeats_the_run(ulong seed)
    {
        var schedule = Schedule.Of(seed);
        var original = Simulation.Run(schedule, recordsIncidents: true);

        var repeated = Simulation.Run(schedule with { Plan = original.Incidents });

        Assert.NotEmpty(original.Incidents);
        Assert.Equal(original.TraceHash, repeated.TraceHash);
    }

    /// <summary>A client without further operations closes its session, and one without any does not start.</summary>
    [Fact]
    public void The_incidents_of_a_run_that_fails_early_repeat_its_failure()
    {
        var runs = Enumerable.Range(1, 40)
            .Select(seed => Schedule.Of((ulong)seed) with { Until = "Leader in term 3" })
            .Select(schedule => (Schedule: schedule, Result: Simulation.Run(schedule, recordsIncidents: true)))
            .Where(run => run.Result.Violation is not null).ToArray();

        Assert.NotEmpty(runs);
        Assert.All(runs, run => Assert.Equal(
            run.Result.TraceHash, Simulation.Run(run.Schedule with { Plan = run.Result.Incidents }).TraceHash));
    }

    [Fact]
    public void Nothing_can_be_left_out_of_a_minimal_schedule()
    {
        // Some seeds need no incident, because late messages alone cause elections and unknown outcomes.
        var (minimizer, before) = Enumerable.Range(1, 100)
            .Select(seed => Minimizer.Of(Clusters.Small((ulong)seed), IsWanted)).OfType<Minimizer>()
            .Select(Reduce).First(reduced => reduced.Minimizer.Smallest.Plan!.Count > 0);

        var smallest = minimizer.Smallest;
        Assert.False(minimizer.WasStopped);
        Assert.InRange(smallest.Plan!.Count, 1, before / 4);
        Assert.True(IsWanted(Simulation.Run(smallest)));
        Assert.All(smallest.Plan, incident => Assert.False(
            IsWanted(Simulation.Run(smallest with { Plan = [.. smallest.Plan.Where(other => other != incident)] }))));

        static bool IsWanted(SeedResult result) => result.Elections >= 3 && result.UnknownOperations > 0;

        static (Minimizer Minimizer, int Before) Reduce(Minimizer minimizer)
        {
            var before = minimizer.Smallest.Plan!.Count;
            minimizer.Run();
            return (minimizer, before);
        }
    }

    [Fact]
    public void The_minimizer_also_reduces_a_run_up_to_a_given_event()
    {
        var minimizer = UpToRemoval();

        minimizer.Run();

        var result = Simulation.Run(minimizer.Smallest, TextWriter.Null);
        Assert.InRange(minimizer.Smallest.Plan!.Count, 0, 12);
        Assert.Contains(Removal, result.Violation, StringComparison.Ordinal);
        var file = ScheduleFile.Of(minimizer.Smallest, result, result.Trace);
        Assert.Equal(Removal, file.Schedule.Until);
    }

    [Fact]
    public void A_reduction_that_is_stopped_keeps_a_smaller_schedule_that_still_fails()
    {
        var minimizer = UpToRemoval();
        var before = minimizer.Smallest.Plan!.Count;

        minimizer.Run(mustStop: () => minimizer.Smallest.Plan!.Count < before);

        Assert.True(minimizer.WasStopped);
        Assert.InRange(minimizer.Smallest.Plan!.Count, 0, before - 1);
        Assert.Equal(minimizer.Failure.Violation, Simulation.Run(minimizer.Smallest).Violation);
    }

    [Fact]
    public void The_minimizer_names_the_settings_that_a_result_needs()
    {
        var minimizer = Enumerable.Range(1, 100)
            .Select(seed => Clusters.ScheduleOf((ulong)seed, Clusters.SmallSettings, WithLeases))
            .Select(schedule => Minimizer.Of(schedule, ReadsByLease)).First(found => found is not null)!;
        minimizer.Run();

        Assert.Contains("LeaseReads True → False", minimizer.NeededSettings());

        static SeedConfiguration WithLeases(SeedConfiguration small) =>
            small with { Raft = small.Raft with { LeaseReads = true } };

        static bool ReadsByLease(SeedResult result) => result.HasReached(Situation.ReadByLease);
    }

    [Fact]
    public void A_schedule_file_contains_the_whole_schedule_and_its_outcome()
    {
        var path = Path.GetTempFileName();
        try
        {
            var schedule = Clusters.Small(3);
            var original = Simulation.Run(schedule, TextWriter.Null, recordsIncidents: true);
            schedule = schedule with { Plan = original.Incidents };
            ScheduleFile.Of(schedule, original with { Property = "nothing" }, original.Trace).Write(path);

            var read = ScheduleFile.Read(path, ClusterScenario.Instance);

            Assert.Equal(schedule.Configuration, read.Schedule.Configuration);
            Assert.Equal(schedule.Plan, read.Schedule.Plan);
            Assert.Equal($"{Simulation.Run(read.Schedule).TraceHash:x32}", read.TraceHash);
            Assert.Contains(read.Incidents!, line => line.What.StartsWith("calls c1.1 ", StringComparison.Ordinal));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Theory]
    [InlineData("{}", "is not a schedule of this version")]
    [InlineData("no JSON", "is not a schedule of this version")]
    public void A_file_without_a_schedule_is_refused(string content, string reason)
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, content);
            using var output = new StringWriter();
            using var error = new StringWriter();

            Assert.Equal(ExitCode.WrongUsage, SimCommandLine.Run(["replay", path], output, error));

            Assert.Contains(reason, $"{error}", StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>A leader that is cut off appends entries, which it removes when it is back.</summary>
    private static Minimizer UpToRemoval() => Enumerable.Range(1, 100)
        .Select(seed => Minimizer.Of(Clusters.Small((ulong)seed) with { Until = Removal }))
        .First(found => found is not null)!;
}
