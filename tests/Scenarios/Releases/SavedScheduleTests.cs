using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;
using static RaftKv.Rigs.ReleasedSchedules;

namespace RaftKv.Scenarios.Releases;

/// <summary>The schedules that releases saved, one for each focus. Nothing may rewrite these files.</summary>
public sealed class SavedScheduleTests
{
    public static TheoryData<string, string> Schedules => new()
    {
        { "fdd79b6", "consensus" }, { "fdd79b6", "etcd" }, { "fdd79b6", "operations" }, { "fdd79b6", "operator" },
        { "e9dd8e5", "consensus" }, { "e9dd8e5", "etcd" }, { "e9dd8e5", "operations" }, { "e9dd8e5", "operator" },
        { "e9dd8e5", "parts" }, { "e9dd8e5", "class" },
        { "19f6340", "consensus" }, { "19f6340", "etcd" }, { "19f6340", "operations" }, { "19f6340", "operator" },
        { "19f6340", "class" },
        { "8a6ae6b", "consensus" }, { "8a6ae6b", "etcd" }, { "8a6ae6b", "operations" }, { "8a6ae6b", "operator" },
        { "8a6ae6b", "class" },
        { "dd800ef", "consensus" }, { "dd800ef", "etcd" }, { "dd800ef", "operations" }, { "dd800ef", "operator" },
        { "dd800ef", "class" },
        { "38d721e", "consensus" }, { "38d721e", "etcd" }, { "38d721e", "operations" }, { "38d721e", "operator" },
        { "38d721e", "class" },
        { "52048eb", "consensus" }, { "52048eb", "etcd" }, { "52048eb", "operations" }, { "52048eb", "operator" },
        { "52048eb", "class" }, { "52048eb", "availability" },
        { "74d4547", "consensus" }, { "74d4547", "etcd" }, { "74d4547", "operations" }, { "74d4547", "operator" },
        { "74d4547", "class" }, { "74d4547", "availability" }, { "74d4547", "directories" },
        { "63d0f2d", "consensus" }, { "63d0f2d", "etcd" }, { "63d0f2d", "operations" }, { "63d0f2d", "operator" },
        { "63d0f2d", "class" }, { "63d0f2d", "availability" }, { "63d0f2d", "directories" }, { "63d0f2d", "crossed" },
        { "f30f851", "consensus" }, { "f30f851", "etcd" }, { "f30f851", "operations" }, { "f30f851", "operator" },
        { "f30f851", "class" }, { "f30f851", "availability" }, { "f30f851", "directories" }, { "f30f851", "crossed" },
        { "f30f851", "embedded" }, { "f30f851", "disks" }, { "f30f851", "shards" }, { "f30f851", "grown" },
        { "a732600", "consensus" }, { "a732600", "etcd" }, { "a732600", "operations" }, { "a732600", "operator" },
        { "a732600", "class" }, { "a732600", "availability" }, { "a732600", "directories" }, { "a732600", "crossed" },
        { "a732600", "embedded" }, { "a732600", "disks" }, { "a732600", "shards" }, { "a732600", "grown" },
        { "a732600", "commands" }, { "a732600", "sick" },
        { "0eae8c94", "consensus" }, { "0eae8c94", "etcd" }, { "0eae8c94", "operations" }, { "0eae8c94", "operator" },
        { "0eae8c94", "class" }, { "0eae8c94", "availability" }, { "0eae8c94", "directories" },
        { "0eae8c94", "crossed" }, { "0eae8c94", "embedded" }, { "0eae8c94", "disks" }, { "0eae8c94", "shards" },
        { "0eae8c94", "grown" }, { "0eae8c94", "commands" }, { "0eae8c94", "sick" }, { "0eae8c94", "hiccups" },
        { "0eae8c94", "aimed" },
    };

    [Theory]
    [MemberData(nameof(Schedules))]
    public void A_schedule_runs_with_its_faults(string release, string kind)
    {
        var file = ScheduleFile.Read(PathOf($"{kind}.json", release), ClusterScenario.Instance);

        var result = file.Schedule.Run(TextWriter.Null);

        Assert.Null(result.Violation);
        Assert.True(ClusterScenario.Instance.HasFocus(file.Schedule.Settings, kind));
        // The trace changes with the servers' code, so a fault that aims at a state may find none.
        var planned = file.Schedule.Plan!.Select(each => each.Incident).ToHashSet();
        var happened = result.Trace.Count(line => line.Incident is { } incident && planned.Contains(incident));
        Assert.NotEqual(0, happened);
    }

    [Theory]
    [MemberData(nameof(Schedules))]
    public void Every_setting_of_a_schedule_is_kept(string release, string kind)
    {
        var saved = JsonNode.Parse(File.ReadAllText(PathOf($"{kind}.json", release)))!["settings"]!;
        // The servers' separate budgets of a turn are one now, and none of them decided a result.
        RaftKv.Sim.Settings.FormerSettings.Remove(saved.AsObject());

        var schedule = ScheduleFile.Read(PathOf($"{kind}.json", release), ClusterScenario.Instance).Schedule;

        AssertKept(saved, JsonSerializer.SerializeToNode(schedule.Configuration, ScheduleJson.Options));
    }

    /// <summary>These schedules name protocol versions that only releases before a732600 speak.</summary>
    [Theory]
    [InlineData("older-servers")]
    [InlineData("older-founders")]
    [InlineData("upgrades")]
    public void A_schedule_with_members_of_older_releases_runs(string name)
    {
        var result = ScheduleFile.Read(PathOf($"{name}.json", "a732600"), ClusterScenario.Instance).Schedule.Run();

        Assert.Null(result.Violation);
        Assert.NotEqual(0, result.Operations);
    }

    [Fact]
    public void A_schedule_with_the_focus_parts_runs_its_cluster_and_the_check_for_leaks()
    {
        var schedule = ScheduleFile.Read(PathOf("parts.json", "e9dd8e5"), ClusterScenario.Instance).Schedule;

        var result = schedule.Run();

        Assert.Null(result.Violation);
        Assert.True(ClusterScenario.Instance.HasFocus(schedule.Settings, "parts"));
        Assert.NotEqual(0, result.Operations);
        Assert.Contains("leaks", result.Checks, StringComparison.Ordinal);
    }

    /// <summary>Later releases may add members.</summary>
    private static void AssertKept(JsonNode? saved, JsonNode? now)
    {
        if (saved is JsonObject members)
            Assert.All(members, member => AssertKept(member.Value, now![member.Key]));
        else
            Assert.Equal(saved?.ToJsonString(), now?.ToJsonString());
    }
}
