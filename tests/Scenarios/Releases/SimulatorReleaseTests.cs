using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;
using static RaftKv.Rigs.ReleasedSimulator;

namespace RaftKv.Scenarios.Releases;

/// <summary>The schedules and the test binary of release 779ffae. Nothing may rewrite these files.</summary>
public sealed class SimulatorReleaseTests
{
    [Fact]
    public void A_saved_schedule_of_a_cluster_replays()
    {
        var result = ScheduleFile.Read(PathOf("cluster.json"), ClusterScenario.Instance).Schedule.Run();

        // The trace hash changes with the servers' code, but the faults depend on the schedule alone.
        Assert.Equal("reached: the power failed (at 1.5872345 s on n2)", result.Violation);
    }

    [Fact]
    public void Every_setting_of_a_saved_schedule_is_kept()
    {
        var saved = JsonNode.Parse(File.ReadAllText(PathOf("cluster.json")))!["configuration"]!.AsObject();

        var schedule = ScheduleFile.Read(PathOf("cluster.json"), ClusterScenario.Instance).Schedule;

        var read = JsonSerializer.SerializeToNode(schedule.Configuration, ScheduleJson.Options)!.AsObject()
            .SelectMany(member => member.Value is JsonObject group ? group.ToArray() : [member]).ToDictionary();
        Assert.Equal(64, saved.Count);
        Assert.All(saved, setting => AssertKept(
            setting.Value!, read[setting.Key == "electionTimeout" ? "timeScale" : setting.Key]!));
        Assert.True(schedule.Settings.Faults.FailsFlushes);

        // Later releases may add members.
        static void AssertKept(JsonNode old, JsonNode now)
        {
            if (old is JsonObject members)
                Assert.All(members, member => AssertKept(member.Value!, now[member.Key]!));
            else
                Assert.Equal(old.ToJsonString(), now.ToJsonString());
        }
    }

    [Fact]
    public void A_test_binary_of_the_release_runs_its_world_with_the_same_hash() =>
        Assert.Equal(
            "nothing is stored: 5 bytes (at 49165.5879741 s on server) b4e6af4395d13f506503e59698ddcfea",
            CallOldTest("World"));
}
