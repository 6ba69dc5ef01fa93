using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;
using static RaftKv.Rigs.ReleasedSchedules;

namespace RaftKv.Scenarios.Releases;

/// <summary>The schedules of 779ffae, in the format raftkv-schedule-1. Nothing may rewrite these files.</summary>
public sealed class FirstScheduleFormatTests
{
    [Fact]
    public void A_saved_schedule_of_a_cluster_replays()
    {
        var result = ScheduleFile.Read(PathOf("cluster.json", "779ffae"), ClusterScenario.Instance).Schedule.Run();

        // The trace hash changes with the servers' code, but the faults depend on the schedule alone.
        Assert.Equal("reached: the power failed (at 1.5872345 s on n2)", result.Violation);
    }

    [Fact]
    public void Every_setting_of_a_saved_schedule_is_kept()
    {
        var saved = JsonNode.Parse(File.ReadAllText(PathOf("cluster.json", "779ffae")))!["configuration"]!.AsObject();

        var schedule = ScheduleFile.Read(PathOf("cluster.json", "779ffae"), ClusterScenario.Instance).Schedule;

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
}
