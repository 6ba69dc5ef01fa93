using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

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
    [InlineData("views that wait")]
    [InlineData("watches")]
    [InlineData("permits of long reads")]
    [InlineData("bytes for requests")]
    [InlineData("bytes for watches")]
    [InlineData("bytes for answers")]
    [InlineData("bytes for events")]
    public void A_leak_is_found_at_rest(string leaked)
    {
        var violation = RunWith((world, cluster) => Later(world, cluster, server => Leak(server, leaked)));

        Assert.Matches($@"{Leftovers.Property}: .* n1 has \d+ {leaked}", violation);
    }

    [Fact]
    public void A_failed_assertion_fails_the_seed_although_its_caller_catches_the_exception()
    {
        var violation = RunWith((world, cluster) => Later(world, cluster, server =>
            Assert.Throws<InvariantViolationException>(() => server.Node.Memory.Add(MemoryUse.Answers, -1))));

        Assert.Matches($"^{Assertions.Property}: the account has -1 bytes for Answers.* on n1", violation);
    }

    [Fact]
    public void Servers_that_send_far_more_than_their_heartbeats_are_found_at_rest()
    {
        var violation = RunWith((_, cluster) => cluster.Configure(options =>
        {
            var raft = options.Replica.Raft with { HeartbeatInterval = options.Replica.Raft.HeartbeatInterval / 20 };
            return options with { Replica = options.Replica with { Raft = raft } };
        }));

        Assert.StartsWith("an idle cluster is quiet", violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Servers_must_give_the_disk_of_deleted_data_back(bool reclaims)
    {
        var settings = Calm() with { ChecksShrinking = true, Sizes = new() { ShrunkBytes = 500 } };
        var sizes = reclaims ? settings.Sizes : new() { ShrunkBytes = int.MaxValue };
        var scenario = new ClusterScenario(watch: (_, cluster) =>
            cluster.Configure(options => options with { KeyValue = options.KeyValue with { Sizes = sizes } }));

        var result = new Schedule(scenario, 1, settings).Run();

        Assert.Equal(reclaims ? null : ShrinkCheck.Property, result.Property);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_follower_of_a_large_store_must_catch_up_under_writes(bool spills)
    {
        var settings = Calm() with { ChecksCatchUp = true };
        var sizes = spills ? settings.Sizes : settings.Sizes with { SpilledStates = 0 };
        var scenario = new ClusterScenario(watch: (_, cluster) => cluster.Configure(WithSizes));

        var result = new Schedule(scenario, 1, settings).Run();

        Assert.Equal(spills ? null : CatchUpCheck.Property, result.Property);

        KvServerOptions WithSizes(KvServerOptions options) =>
            options with { Replica = options.Replica with { Raft = options.Replica.Raft with { Sizes = sizes } } };
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_of_a_large_store_must_restart_without_a_snapshot(bool spills)
    {
        var settings = Calm() with { ChecksRollingRestart = true };
        var sizes = spills ? settings.Sizes : settings.Sizes with { SpilledStates = 0 };
        var scenario = new ClusterScenario(watch: (_, cluster) => cluster.Configure(WithSizes));

        var result = new Schedule(scenario, 1, settings).Run();

        Assert.Equal(spills ? null : RollingRestartCheck.Property, result.Property);

        KvServerOptions WithSizes(KvServerOptions options) =>
            options with { Replica = options.Replica with { Raft = options.Replica.Raft with { Sizes = sizes } } };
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

    private static void Leak(KvServer server, string leaked)
    {
        var store = server.StateMachine;
        switch (leaked)
        {
            case "pins of its history":
                new KvViews(store).Open(store.State, new KvScan(), store.History.End);
                break;
            case "views that wait":
                new KvViews(store).Await(new KvCommand(KvRequest.Get("key"), default, new(1), new(1)));
                break;
            case "watches":
                server.Watches.Subscribe(KvScan.Of("idle"), store.Revision + 1, _ => { });
                break;
            case "permits of long reads":
                _ = server.Reads.PermitsFor(KvRequest.Get("key"))[0].Acquire();
                break;
            default:
                server.Node.Memory.Add(Enum.Parse<MemoryUse>(leaked["bytes for ".Length..], ignoreCase: true), 1);
                break;
        }
    }

    private static void Later(SimWorld world, SimCluster cluster, Action<KvServer> defect) =>
        world.After(TimeSpan.FromSeconds(4), () => cluster.Hosts[0].Post(() => defect(cluster.ServerOn(0)!)));

    private static string? RunWith(Action<SimWorld, SimCluster> defect) =>
        new Schedule(new ClusterScenario(watch: defect), 1, Calm()).Run().Violation;

    private static SeedConfiguration Calm()
    {
        var drawn = Schedule.Of(1, Benchmarks.Plain).Configuration;
        var faults = new FaultSettings { Duration = TimeSpan.FromSeconds(5), TimeScale = drawn.ElectionTimeout };
        return drawn with { Faults = faults, ChecksState = true };
    }
}
