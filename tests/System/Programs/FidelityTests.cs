using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.SystemTests.Programs.SmallSystems;

namespace RaftKv.SystemTests.Programs;

/// <summary>The behaviour of Linux and of the servers that needs faults or time, which a comparison lacks.</summary>
[Collection(nameof(SmallSystemsGroup))]
public sealed class FidelityTests(SharedWorkers workers)
{
    [ProgramFact]
    public void A_connection_outlasts_partitions_and_keeps_its_bytes_in_order()
    {
        var system = With(Method("Tcp", "OutlastPartitionsAsync"), FaultKinds.Partitions, Service("peer", "echo"));
        var results = workers.Trace(system, seeds: 10).ToList();
        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.Contains(results, result => result.Lines(TraceKind.Lose).Any());
    }

    [ProgramFact]
    public void Keep_alive_notices_a_peer_that_has_lost_its_power()
    {
        var system = With(Method("Tcp", "ProbeAsync"), FaultKinds.PowerLosses, Service("peer", "silent"));
        var results = workers.Trace(system, seeds: 12)
            .Where(result => result.Lines(TraceKind.Crash).Any(line => line.Contains("the power failed"))).ToList();
        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.Contains("ConnectionReset", results.SelectMany(result => result.Lines(TraceKind.Output)));
    }

    [ProgramFact]
    public void A_sender_waits_for_its_reader() => Assert.Null(RunOnce("Tcp", "FillAsync", Bus).Violation);

    [ProgramFact]
    public void A_folder_is_renamed_whole_and_the_seed_orders_its_names()
    {
        var system = new ProgramOptions { Services = [Service("moves")], Faults = FaultKinds.PowerLosses };
        var results = workers.Trace(system, seeds: 8).ToList();
        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.Equal(6, results.SelectMany(result => result.Lines(TraceKind.Output)).Distinct().Count());
    }

    [PostgresFact]
    public void PostgreSQL_has_the_simulated_date_and_applies_a_time_out_when_its_statement_runs() =>
        Assert.Null(RunOnce("Features", "UsePostgresAsync", Database).Violation);

    [PostgresFact]
    public void Two_runs_that_differ_late_in_a_long_answer_show_the_place()
    {
        var system = With(Method("Features", "ReadRealClockAsync"), FaultKinds.None, Database);
        using var twice = new TwiceRunner(PrivateRuntime.Prepare(), system);
        var difference = twice.Run(1).Violation!.Split('\n')[^2];
        Assert.True(difference.Contains("xxx20", StringComparison.Ordinal), difference);
    }

    [ProgramFact]
    public void Redis_runs_Lua_and_a_missing_command_gets_a_note_below_the_headline()
    {
        var result = RunOnce("Features", "UseRedisAsync", Redis);

        var timeline = Timeline.Of(result);
        Assert.Matches(@"^no unhandled exception: Redis\w+: ERR unknown command [^\n]*$", timeline.Violation);
        var note = Assert.Single(timeline.Sections.Single(section => section.Title == "Details").Lines);
        Assert.Matches("^Note: cache is Microsoft.Garnet, .* It did not know: XADD events", note);
    }

    [ProgramFact]
    public void Messages_expire_in_simulated_time_and_the_trace_shows_them()
    {
        var result = RunOnce("Features", "UseRabbitMqAsync", Bus);

        Assert.Null(result.Violation);
        Assert.Contains(result.Lines(TraceKind.Deliver), line => line.EndsWith("BasicPublish '' 'waiting': order 7"));
        Assert.Contains(result.Lines(TraceKind.Deliver), line => line.EndsWith("BasicGetOk 1 '' 'due': order 7"));
    }

    /// <summary>The comparison meets these cases only after thousands of calls.</summary>
    [ProgramTheory]
    [InlineData("ReuseConsumerTagAsync")]
    [InlineData("RequeueIntoFullQueueAsync")]
    public void The_broker_follows_RabbitMQ_in_rare_cases(string method) =>
        Assert.Null(RunOnce("Features", method, Bus).Violation);

    [ProgramFact]
    public void The_broker_follows_RabbitMQ_4_in_redeliveries_and_locators() =>
        Assert.Null(RunOnce("Redeliveries", "RunAsync", Bus).Violation);

    [ProgramTheory]
    [InlineData("throw", null)]
    [InlineData("exit", null)]
    [InlineData("late", "no unhandled exception: BrokerUnreachableException")]
    [InlineData("probe", "no unhandled exception: BrokerUnreachableException")]
    [InlineData("bug", "no unhandled exception: InvalidOperationException")]
    public void A_service_may_end_only_because_a_database_is_away_during_its_start(string way, string? violation)
    {
        var system = new ProgramOptions
        {
            Services = [Bus, Service("app", $"start {way}") with { Copies = 3 }],
            Faults = FaultKinds.Crashes,
        };

        var results = workers.Trace(system, seeds: 30).Where(result => result.Lines(TraceKind.Exit).Any());

        Assert.Equal(violation, results.First().Violation?[..violation!.Length]);
    }

    [ProgramFact]
    public void A_program_that_exits_with_code_0_starts_again_only_if_its_database_is_away()
    {
        var job = Service("app", "start job");
        var lost = job with { Environment = Variables.With(Variables.None, "ConnectionStrings__bus", "amqp://bus:1") };

        Assert.Equal(["started"], OutputOf(job));
        // It starts at 0, 1 and 2 seconds, at the repair, and once more without an excuse.
        Assert.Equal(Enumerable.Repeat("gives up", 5), OutputOf(lost));

        IEnumerable<string> OutputOf(ServiceOptions service)
        {
            var system = new ProgramOptions
            {
                Services = [Bus, service],
                Faults = FaultKinds.None,
                Duration = TimeSpan.FromSeconds(2.9),
            };
            return workers.Trace(system, seeds: 1).Single().Lines(TraceKind.Output);
        }
    }

    [ProgramFact]
    public void A_service_that_never_reaches_its_database_fails()
    {
        var wrong = Variables.With(Variables.None, "ConnectionStrings__bus", "amqp://bus:1");
        var system = new ProgramOptions
        {
            Services = [Bus, Service("app", "start throw") with { Environment = wrong }],
            Faults = FaultKinds.None,
            Duration = TimeSpan.FromSeconds(8),
        };

        Assert.Contains("WithRestarts", workers.Trace(system, seeds: 1).Single().Violation, StringComparison.Ordinal);
    }

    private SeedResult RunOnce(string type, string method, ServiceOptions server) =>
        workers.Trace(With(Method(type, method), FaultKinds.None, server), seeds: 1).Single();
}
