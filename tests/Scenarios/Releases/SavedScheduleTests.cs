using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Scenarios.Documents;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>The schedules that releases saved, one for each focus. Nothing may rewrite these files.</summary>
public sealed class SavedScheduleTests
{
    public static TheoryData<string> Focuses => ["consensus", "etcd", "operations", "operator"];

    [Theory]
    [MemberData(nameof(Focuses))]
    public void A_schedule_runs_with_its_faults(string focus)
    {
        var file = ScheduleFile.Read(PathOf($"{focus}.json"), ClusterScenario.Instance);

        var result = file.Schedule.Run(TextWriter.Null);

        Assert.Null(result.Violation);
        Assert.Equal(focus, ClusterScenario.Instance.FocusOf(file.Schedule.Settings));
        // The trace changes with the servers' code, so a fault that aims at a state may find none.
        var planned = file.Schedule.Plan!.Select(each => each.Incident).ToHashSet();
        var happened = result.Trace.Count(line => line.Incident is { } incident && planned.Contains(incident));
        Assert.NotEqual(0, happened);
    }

    [Theory]
    [MemberData(nameof(Focuses))]
    public void Every_setting_of_a_schedule_is_kept(string focus)
    {
        var saved = JsonNode.Parse(File.ReadAllText(PathOf($"{focus}.json")))!["settings"]!;

        var schedule = ScheduleFile.Read(PathOf($"{focus}.json"), ClusterScenario.Instance).Schedule;

        AssertKept(saved, JsonSerializer.SerializeToNode(schedule.Configuration, ScheduleFile.Json));
    }

    [Fact]
    public void A_schedule_with_the_focus_parts_runs_its_cluster_and_the_check_for_leaks()
    {
        var schedule = ScheduleFile.Read(PathOf("../e9dd8e5/parts.json"), ClusterScenario.Instance).Schedule;

        var result = (schedule with { Until = null }).Run();

        Assert.Null(result.Violation);
        Assert.True(ClusterScenario.Instance.HasFocus(schedule.Settings, "parts"));
        Assert.NotEqual(0, result.Operations);
        Assert.Contains("leaks", result.Checks, StringComparison.Ordinal);
    }

    internal static string PathOf(string file) =>
        Path.Combine(Repository.Root, "tests/Scenarios/Releases/Simulator/fdd79b6", file);

    /// <summary>Later releases may add members.</summary>
    private static void AssertKept(JsonNode? saved, JsonNode? now)
    {
        if (saved is JsonObject members)
            Assert.All(members, member => AssertKept(member.Value, now![member.Key]));
        else
            Assert.Equal(saved?.ToJsonString(), now?.ToJsonString());
    }
}
