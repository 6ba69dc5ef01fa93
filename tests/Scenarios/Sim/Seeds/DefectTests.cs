using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>Gives the servers of a seed a defect, which the checks must name.</summary>
public sealed class DefectTests
{
    [Fact]
    public void A_handler_that_is_added_for_each_command_is_found_at_rest()
    {
        var leaking = new ClusterScenario(watch: (_, cluster) => cluster.ServerStarted += (_, server, _, _) =>
            server.StateMachine.Applied += (_, _, _) => server.Replica.Failed += _ => { });

        var violation = new Schedule(leaking, 1, Calm() with { ChecksLeaks = true }).Run().Violation;

        Assert.Matches(@"nothing is left: n\d has \d+ items in Replica`1.Failed", violation);
    }

    [Theory]
    [InlineData("pins of its history")]
    [InlineData("reserved bytes")]
    [InlineData("subscriptions")]
    public void A_leak_is_found_although_a_restart_frees_it(string leaked)
    {
        var violation = RunWith((world, cluster) =>
        {
            var machine = cluster.Machines[0];
            world.After(TimeSpan.FromSeconds(1), () => machine.Host.Post(() => Leak(machine.Server!)));
            world.After(TimeSpan.FromSeconds(3), () => machine.Exit("a restart"));
        });

        Assert.Contains($"{Holders.Property}: n1 holds 1 {leaked}", violation, StringComparison.Ordinal);

        void Leak(KvServer server)
        {
            if (leaked == "reserved bytes")
                server.Memory.PendingBytes++;
            else if (leaked == "subscriptions")
                server.Watches.Subscribe(KvScan.Of("idle"), server.StateMachine.Revision + 1, _ => { });
            else
                server.StateMachine.State.Pin(server.StateMachine.History.End);
        }
    }

    [Fact]
    public void A_stuck_cluster_says_what_its_servers_refuse()
    {
        var violation = RunWith((world, cluster) =>
        {
            // The link stays down after the repair, so n5 asks the others for votes while they hear their leader.
            world.Scheduler.CallbackEnded += _ =>
            {
                if (world.Now > TimeSpan.FromSeconds(1))
                    world.Network.Link(cluster.Hosts[0].Index, cluster.Hosts[4].Index).IsUp = false;
            };
        });

        Assert.Contains("only 4 of 5", violation, StringComparison.Ordinal);
        Assert.Matches("n2: .* refused PreVote from n5 .* because it still hears a leader", violation);
        Assert.Contains("n1: does not reach n5", violation, StringComparison.Ordinal);
    }

    private static string? RunWith(Action<SimWorld, SimCluster> defect) =>
        new Schedule(new ClusterScenario(watch: defect), 1, Calm()).Run().Violation;

    private static SeedConfiguration Calm()
    {
        var drawn = Schedule.Of(1, SeedConfiguration.Benchmark).Configuration;
        var faults = new FaultSettings { Duration = TimeSpan.FromSeconds(5), TimeScale = drawn.ElectionTimeout };
        return drawn with { Faults = faults, ChecksState = true };
    }
}
