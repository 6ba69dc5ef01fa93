using RaftKv.Scenarios.Documents;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>Crowds of waiters for a lock, under faults.</summary>
public sealed class CrowdTests
{
    /// <summary>Sessions last 0.2 s, and the keep-alives alone are more than these disks can commit.</summary>
    [Fact]
    public void Progress_is_not_demanded_of_disks_whose_commits_outlast_a_session()
    {
        var path = Path.Combine(Repository.Root, "tests/Scenarios/Sim/Seeds/crowd-with-short-sessions.json");

        var result = ScheduleFile.Read(path, ClusterScenario.Instance).Schedule.Run();

        Assert.Null(result.Violation);
    }
}
