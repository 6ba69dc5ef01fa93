using System.Text;
using System.Text.RegularExpressions;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim;

/// <summary>Failure messages and trace lines name the server, the client and the part that matters.</summary>
public sealed class FailureMessageTests
{
    private static readonly ReadOnlyMemory<byte> _paddedValue = Encoding.UTF8.GetBytes("1.1".PadRight(1200) + " ");

    [Fact]
    public void The_message_names_a_waiting_operation_and_its_last_problem()
    {
        var world = new SimWorld(1);
        var store = new CheckedStore(world, Schedule.Of(1, Benchmarks.Plain).Configuration);
        var calls = new CheckedCalls(world, () => store, () => "c2.7");
        var observer = Observer(world.Scheduler, client: 2, calls);
        var put = new ClerkOperation(7, KvRequest.Put("k0", _paddedValue));

        observer.Invoked(put);
        observer.Retrying(put, "n1: it does not lead");

        Assert.Matches(
            @"^c2\.7 put k0 '1\.1 .*' \(called at 0\.0000000 s; last problem: n1: it does not lead\)$",
            Assert.Single(calls.Waiting));
        observer.Failed(put, "timed out");
        Assert.Empty(calls.Waiting);
    }

    [Theory]
    [InlineData(ReadConsistency.Log, "through the log")]
    [InlineData(ReadConsistency.ReadIndex, "by ReadIndex")]
    [InlineData(ReadConsistency.Lease, "by lease or ReadIndex")]
    [InlineData(ReadConsistency.Stale, "stale")]
    public void The_trace_shows_how_and_when_a_read_was_served(ReadConsistency consistency, string how)
    {
        var scheduler = new Scheduler(new Trace(record: true));
        var observer = Observer(scheduler, client: 1);
        var get = new ClerkOperation(3, KvRequest.Get("k0")) { Consistency = consistency };

        observer.Invoked(get);
        observer.Completed(get, new KvResult(KvStatus.Ok));

        Assert.Equal(
            [$"calls c1.3 get k0 {how}", $"done  c1.3 read nothing from k0 {how}, called at 0.0000000 s"],
            scheduler.Trace.Lines.Select(line => line.Text));
    }

    [Fact]
    public void A_failure_that_is_found_late_ends_the_trace_where_it_happened()
    {
        var world = new SimWorld(1, new WorldOptions { RecordsTrace = true });
        foreach (var second in new[] { 1, 2, 3 })
            world.After(TimeSpan.FromSeconds(second), () => Record(world, $"event {second}"));
        world.RunFor(TimeSpan.FromSeconds(4));

        world.Scheduler.FailEarlier(
            TimeSpan.FromSeconds(2).Ticks, new InvariantViolationException("linearizability", "an impossible answer"));

        Assert.Equal(
            ["event 1", "event 2", "linearizability: an impossible answer (at 2.0000000 s)"],
            world.Trace.Lines.Select(line => line.Text));

        static void Record(SimWorld world, string text) =>
            world.Scheduler.Record(null, TraceKind.Client, 0, 0, $"{text}");
    }

    [Fact]
    public void Operations_within_one_tick_keep_their_order()
    {
        var scheduler = new Scheduler(new Trace());
        var history = new HistoryRecorder<KvInput, KvOutput>();
        var observer = new HistoryObserver(history, new HistoryClock(scheduler), new RevisionOrder(), scheduler, 1);
        var put = new ClerkOperation(1, KvRequest.Put("k0", _paddedValue));
        var get = new ClerkOperation(2, KvRequest.Get("k0"));
        observer.Invoked(put);
        observer.Completed(put, new KvResult(KvStatus.Ok) { Revision = 1 });
        observer.Invoked(get);
        observer.Completed(get, new KvResult(KvStatus.Ok) { Revision = 1 });

        Assert.Equal(Verdict.Illegal, Checker.Check(new KvModel(), history.ToHistory()).Verdict);
    }

    [Fact]
    public void Replicas_with_different_states_are_named_with_the_part_that_differs()
    {
        var nodes = new NodeViews(3);
        var check = new StateMachineSafety(new CommittedLog(nodes));
        check.Restored(nodes[0], new LogIndex(5), StateAfterPut("x"));
        check.Restored(nodes[1], new LogIndex(5), StateAfterPut("x"));

        var failure = Assert.Throws<InvariantViolationException>(
            () => check.Restored(nodes[2], new LogIndex(5), StateAfterPut("y")));

        Assert.EndsWith(
            "n3 and n1 have applied index 5, but differ in keys and values", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_message_shows_the_position_of_each_follower()
    {
        var world = new SimWorld(1);
        var cluster = new SimCluster(world, Schedule.Of(1, Benchmarks.Plain).Configuration);
        foreach (var host in cluster.Hosts)
            host.Start();

        Assert.True(world.RunUntil(() => cluster.Unsettled() is null, TimeSpan.FromSeconds(10)));

        Assert.Matches(
            @"^leader n\d of term \d+ sees (n\d \(replicate, match \d+, next \d+, 0 appends in flight, last answer "
            + @"[\d.]+ s ago\)(, )?){4}$",
            cluster.DescribeFollowers());
    }

    [Fact]
    public void Every_fault_of_the_network_is_named()
    {
        var often = new Ratio(1, 20);
        var schedule = Clusters.ScheduleOf(3, Clusters.General, drawn => drawn with
        {
            Faults = drawn.Faults with
            {
                Delivery = DeliveryMode.Adversarial,
                Drop = often,
                Duplicate = often,
                Reorder = often,
                Break = often,
            },
        });
        var result = Simulation.Run(schedule, TextWriter.Null, recordsIncidents: true);
        var told = result.Trace.Where(line => line.Incident is not null).ToLookup(line => line.Incident!.Value);
        var faults = result.Incidents.Where(planned => planned.Incident.Concern == Concern.Network).ToArray();

        Assert.NotEmpty(faults);
        Assert.All(faults, planned => Assert.Matches(
            @"^a message from \w+ to \w+ (is lost|is late|arrives twice|breaks their connection)$",
            IncidentText.Of(planned, told[planned.Incident], result.Vocabulary)));
    }

    [Fact]
    public void A_server_of_another_group_names_the_group_in_its_log()
    {
        var schedule = Schedule.Of(3, Benchmarks.Plain);
        var trace = Simulation.Run(
            schedule with { Settings = schedule.Configuration with { SideGroups = 1 } }, TextWriter.Null).Trace;

        Assert.Contains(trace, line => IsElected(line, " in group 1"));
        Assert.Contains(trace, line => IsElected(line, ""));
        Assert.DoesNotContain(
            trace, line => GroupLines.Concerns(GroupId.First, line) && IsElected(line, " in group 1"));
        Assert.DoesNotContain(trace, line => GroupLines.Concerns(new GroupId(1), line) && IsElected(line, ""));

        static bool IsElected(TraceLine line, string group) =>
            line.Kind == TraceKind.Node && Regex.IsMatch(line.Text, $@"^n\d+{group} is Leader in term");
    }

    [Fact]
    public void A_flush_shows_the_new_name_of_a_renamed_file()
    {
        var trace = Simulation.Run(Clusters.Small(3), TextWriter.Null).Trace;
        Assert.Contains(
            trace, line => line.Text.StartsWith("flush wal-0000000000000001.log", StringComparison.Ordinal));
    }

    [Fact]
    public void All_durations_of_a_configuration_are_in_seconds()
    {
        var lines = Schedule.Of(3, Benchmarks.Plain).Configuration.Describe().ToArray();
        Assert.Contains("ElectionTimeout        0.4 s", lines);
        Assert.DoesNotContain(lines, line => line.Contains("00:00", StringComparison.Ordinal));
    }

    [Fact]
    public void No_two_settings_are_shown_under_one_name()
    {
        for (var seed = 1UL; seed <= 50; seed++)
            Assert.Distinct(Schedule.Of(seed).Settings.Describe().Select(line => line.Split(' ')[0]));
    }

    private static HistoryObserver Observer(Scheduler scheduler, int client, CheckedCalls? model = null) =>
        new(new HistoryRecorder<KvInput, KvOutput>(), new HistoryClock(scheduler), new(), scheduler, client)
        {
            Model = model,
        };

    private static ReplicaState StateAfterPut(string value) =>
        ReplicaState.Of(new KvRig(new KvOptions(), 1, KvCommands.Put("k", value)).Machine);
}
