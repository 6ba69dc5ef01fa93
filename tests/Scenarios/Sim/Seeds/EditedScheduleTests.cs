using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Play;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Users edit the settings of a schedule. A wrong number must not look like a bug of the servers.</summary>
public sealed class EditedScheduleTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData("nodes", "0", "settings.nodes must be positive")]
    [InlineData("nodes", "100", "settings.nodes must be at most 15")]
    [InlineData("workload.keys", "0", "settings.workload.keys must be positive")]
    [InlineData("faults.crashEvery", "\"-00:00:01\"", "settings.faults.crashEvery must not be negative")]
    [InlineData("storage.segmentBytes", "1", "SegmentBytes")]
    [InlineData("raft.heartbeatInterval", "\"00:01:00\"", "HeartbeatInterval")]
    public void A_setting_outside_its_range_is_named(string setting, string value, string expected)
    {
        Edit(Saved("consensus"), setting, JsonNode.Parse(value)!);

        var refusal = Assert.Throws<InvalidDataException>(() => ScheduleFile.Read(_path, ClusterScenario.Instance));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("consensus")]
    [InlineData("etcd")]
    [InlineData("operations")]
    [InlineData("operator")]
    public void Each_number_may_be_zero_or_is_refused(string focus)
    {
        var failures = new List<string>();
        foreach (var (setting, zero) in NumbersIn(Saved(focus)["settings"]!, ""))
        {
            Edit(Saved(focus), setting, zero);
            try
            {
                if (ScheduleFile.Read(_path, ClusterScenario.Instance).Schedule.Run().Violation is { } violation)
                    failures.Add($"{setting}: {violation}");
            }
            catch (InvalidDataException refusal)
            {
                Assert.Contains("cannot run", refusal.Message, StringComparison.Ordinal);
            }
        }

        Assert.True(failures.Count == 0, string.Join("\n", failures));
    }

    [Fact]
    public void All_settings_that_the_simulator_writes_are_in_range()
    {
        Assert.Null(SettingRanges.ProblemOf(Playground.Settings));
        for (var seed = 1UL; seed <= 3000; seed++)
        {
            var settings = Schedule.Of(seed).Configuration;
            Assert.Null(SettingRanges.ProblemOf(settings));
            foreach (var simplify in seed <= 300 ? ClusterSimplifications.All : [])
            {
                settings = simplify(settings);
                Assert.Null(SettingRanges.ProblemOf(settings));
            }
        }
    }

    private static JsonNode Saved(string focus) =>
        JsonNode.Parse(File.ReadAllText(ReleasedSchedules.PathOf($"{focus}.json")))!;

    private static IEnumerable<(string Setting, JsonNode Zero)> NumbersIn(JsonNode? node, string path) => node switch
    {
        JsonObject members => members.SelectMany(member => NumbersIn(member.Value, $"{path}.{member.Key}")),
        JsonValue number when number.GetValueKind() == JsonValueKind.Number && $"{number}" != "0" => [(path[1..], 0)],
        JsonValue text when TimeSpan.TryParse($"{text}", null, out var time) && time != TimeSpan.Zero =>
            [(path[1..], "00:00:00")],
        _ => [],
    };

    private void Edit(JsonNode file, string setting, JsonNode value)
    {
        var names = setting.Split('.');
        names[..^1].Aggregate(file["settings"]!, (node, name) => node[name]!)[names[^1]] = value;
        file["incidents"] = null;
        File.WriteAllText(_path, file.ToJsonString());
    }
}
