using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

public sealed class AvailabilityTests
{
    private static readonly Dictionary<string, Func<SeedConfiguration, bool>> _services = new()
    {
        ["store"] = seed => seed is { Etcd: null, HostsClass: null, Shards: 0 },
        ["shards"] = seed => seed.Shards > 0,
        ["class"] = seed => seed.HostsClass is true,
        ["etcd"] = seed => seed.Etcd is not null,
    };

    [Theory]
    [InlineData("store")]
    [InlineData("shards")]
    [InlineData("class")]
    [InlineData("etcd")]
    public void An_outage_that_the_seed_has_not_caused_fails_it(string service)
    {
        var schedule = SchedulesWith(seed => seed.Availability is not null && _services[service](seed)).First();
        var timeout = schedule.Configuration.ElectionTimeout;

        var result = Run(schedule with { Plan = [] }, (world, cluster) =>
        {
            foreach (var host in cluster.Hosts)
            {
                world.After(timeout * 5, host.Pause);
                world.After(timeout * 17, host.Resume);
            }
        });

        Assert.Equal(AvailabilityCheck.Property, result.Property);
        Assert.InRange(result.LongestWait!.Value, 10, 11);
    }

    /// <summary>The first fault comes after two to three timeouts, and then the first call has ten more.</summary>
    [Fact]
    public void The_founding_and_the_first_fault_do_not_share_one_limit()
    {
        var schedule = SchedulesWith(seed => seed is { Availability.FaultyVoters: > 0, Shards: > 0 }).First();
        var timeout = schedule.Configuration.ElectionTimeout;

        var result = Run(schedule, (_, cluster) =>
        {
            foreach (var host in cluster.Hosts)
                host.DiskFaults.HangsUntilTicks = (timeout * 20).Ticks;
        });

        Assert.Equal(AvailabilityCheck.Property, result.Property);
        Assert.InRange(TimeSpan.FromTicks(result.FailedAtTicks!.Value) / timeout, 11.5, 13.5);
    }

    [Theory]
    [InlineData(13, true)]
    [InlineData(15, false)]
    public void A_cause_excuses_only_its_own_time(int outageSeconds, bool passes)
    {
        var world = new SimWorld(1);
        var check = new AvailabilityCheck(world, TimeSpan.FromSeconds(1));
        check.Excuse(() => true, limit: TimeSpan.FromSeconds(4));
        world.AddNode("steady", platform => _ = check.RunAsync(platform.Time, CallAsync, CallAsync)).Start();

        world.RunFor(TimeSpan.FromSeconds(20));

        Assert.Equal(passes, world.Failure is null);

        Task<bool> CallAsync() => Task.FromResult(world.Now.TotalSeconds >= outageSeconds);
    }

    [Fact]
    public void No_upgrade_is_dropped_when_the_faults_end_early()
    {
        var schedules = SchedulesWith(seed => seed.ClusterFaults is { RepairsBareMajority: true, UpgradesFrom: > 0 });
        foreach (var schedule in schedules.Take(8))
        {
            SimCluster? seen = null;

            Run(schedule, (_, cluster) => seen = cluster);

            Assert.All(seen!.Machines, machine => Assert.Equal(ProtocolVersions.Supported.Newest, machine.Protocol));
        }
    }

    private static IEnumerable<Schedule> SchedulesWith(Func<SeedConfiguration, bool> fits) =>
        Enumerable.Range(1, 5000).Select(seed => Schedule.Of((ulong)seed)).Where(each => fits(each.Configuration));

    private static SeedResult Run(Schedule schedule, Action<SimWorld, SimCluster> watch) =>
        (schedule with { Scenario = new ClusterScenario(watch: watch) }).Run();
}
