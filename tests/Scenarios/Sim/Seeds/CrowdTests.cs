using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>Crowds of waiters for a lock, under faults.</summary>
public sealed class CrowdTests
{
    [Fact]
    public void Progress_is_not_demanded_of_disks_whose_commits_outlast_a_session()
    {
        var calm = Schedule.Of(1, Benchmarks.Plain).Configuration;
        var settings = calm with
        {
            Operations = new()
            {
                Keys = 3,
                Interval = TimeSpan.FromMilliseconds(50),
                Past = 0,
                Watches = 0,
                Leases = 0,
                Locks = 3,
                Administration = 0,
                HasCrowdedClerks = true,
            },
            Workload = calm.Workload with { Clerks = 3, Mix = WorkloadMix.Unused },
            Raft = calm.Raft with { MaxAppendBytes = 1, MaxInflightAppends = 1 },
            Storage = calm.Storage with { Limits = new() { SessionTimeout = TimeSpan.FromMilliseconds(200) } },
            Faults = calm.Faults with
            {
                Duration = TimeSpan.FromSeconds(2),
                FlushLatency = TimeSpan.FromMilliseconds(50),
            },
        };

        var result = (Schedule.Of(1) with { Settings = settings }).Run();

        Assert.Null(result.Violation);
        Assert.InRange(result.Operations, 20, long.MaxValue);
    }
}
