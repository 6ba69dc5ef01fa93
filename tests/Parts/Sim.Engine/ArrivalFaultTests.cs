using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.World;
using Samples;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>Pauses and restarts hit the moments at which messages arrive.</summary>
public sealed class ArrivalFaultTests
{
    [Theory]
    [InlineData(FaultKinds.Pauses, "an answer is fresh")]
    [InlineData(FaultKinds.Crashes, "a new process has time")]
    public void Aimed_faults_hit_a_rare_message_among_many_heartbeats_far_more_often(FaultKinds kind, string property)
    {
        var schedules = Enumerable.Range(1, 100).Select(seed => Exchange(kind).ScheduleOf((ulong)seed))
            .Where(schedule => schedule.Settings.Faults is { AimsAtArrivals: true, IsCalm: false }).ToArray();

        var aimed = schedules.Count(schedule => schedule.Run().Property == property);
        var random = schedules.Count(schedule => WithoutAim(schedule).Run().Property == property);

        Assert.InRange(aimed, (schedules.Length / 2) + 1, schedules.Length);
        Assert.InRange(random, 0, aimed / 3);
    }

    [Fact]
    public void Without_pauses_and_crashes_nothing_is_aimed() =>
        Assert.Equal(ExitCode.Good, Exchange(FaultKinds.Clocks).Sweep(20).ExitCode);

    [Fact]
    public void The_bytes_of_a_connection_wait_for_the_end_of_the_pause()
    {
        var shop = new ShopScenario(flushesFirst: true);
        var faults = new FaultSettings { PauseEvery = Ms(4000), AimsAtArrivals = true };

        var result = new Schedule(shop, 1, new ScenarioSettings { Faults = faults }).Run(TextWriter.Null);

        Assert.Null(result.Violation);
        var lines = result.Trace.Where(line => line is { Node: "shop", Kind: not TraceKind.Clock }).ToArray();
        var afterAimed = lines.Zip(lines.Skip(1))
            .Where(pair => pair.First.Kind == TraceKind.Pause
                && pair.First.Incident?.Lane == Lanes.Services.PausesAtArrivals.Number)
            .Select(pair => pair.Second.Kind);
        Assert.Equal([TraceKind.Resume], afterAimed.Distinct());
    }

    private static Schedule WithoutAim(Schedule schedule) => schedule with
    {
        Settings = schedule.Settings with { Faults = schedule.Settings.Faults with { AimsAtArrivals = false } },
    };

    private static ScenarioTest Exchange(FaultKinds kind) => new(run =>
    {
        var client = run.World.AddNode("client", async (node, _) =>
            node.Serve<Question>(_ => new Answer(run.World.Now)));
        var server = run.World.AddNode("server", async (node, _) =>
        {
            var started = run.World.Now;
            node.On<Question>((_, _) => Require("a new process has time", node.Generation == 1 || !IsRecent(started)));
        });
        run.Repeat("heartbeat", client, Ms(20), async (_, _) => client.Send(server, "alive"));
        run.Repeat("tell", client, Ms(1000), async (_, _) => client.Send(server, new Question()));
        run.Repeat("ask", server, Ms(1000), async (_, _) =>
        {
            if (await server.AskAsync<Answer>(client, new Question(), Ms(300)) is { } answer)
                Require("an answer is fresh", IsRecent(answer.At));
        });
        run.RunWithFaults(server);

        bool IsRecent(TimeSpan moment) => run.World.Now - moment < Ms(25);

        void Require(string property, bool holds)
        {
            if (!holds)
                run.Fail(property, "");
        }
    })
    { Faults = kind };

    private sealed record Question;

    private sealed record Answer(TimeSpan At);
}
