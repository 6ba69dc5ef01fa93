using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Sim.Programs;

namespace RaftKv.Sim;

/// <summary>
/// Converts a schedule of the format raftkv-schedule-1. That format has all settings of a RaftKv cluster in one flat
/// object, even in the schedule of a compiled program.
/// </summary>
internal static class FirstScheduleFormat
{
    public const string Name = "raftkv-schedule-1";

    /// <summary>Changes a file to the present format.</summary>
    /// <param name="file">The content of the file.</param>
    /// <param name="clusterSettings">The type of a cluster's settings. Its groups take the settings by name.</param>
    public static void Convert(JsonObject file, Type clusterSettings)
    {
        if (!file.Remove("configuration", out var node) || node is not JsonObject flat)
            throw new JsonException("It has no configuration.");
        var programs = file["programs"].Deserialize<ProgramOptions>(ScheduleJson.Options);
        if (file["programs"] is JsonObject options)
            options["date"] = "2000-01-01T00:00:00Z";
        if (flat.Remove("electionTimeout", out var timeScale))
            flat["timeScale"] = timeScale;
        flat["failsFlushes"] = programs?.Faults.HasFlag(FaultKinds.Flushes) ?? true;
        var settings = programs is null ? flat : [];
        var type = programs is null ? clusterSettings : typeof(ScenarioSettings);
        // Fill all groups first: one of them has the name of a setting.
        var groups = type.GetProperties().Where(property => ScenarioSettings.IsGroup(property.PropertyType))
            .ToDictionary(group => JsonName(group.Name), group => Take(flat, group.PropertyType));
        // That format knows nothing of the groups that came later.
        foreach (var (name, group) in groups.Where(each => each.Value.Count > 0))
            settings[name] = group;
        file["scenario"] = programs is null ? "cluster" : ProgramScenario.FileName;
        file["settings"] = settings;
    }

    private static JsonObject Take(JsonObject flat, Type group)
    {
        var taken = new JsonObject();
        foreach (var name in group.GetProperties().Select(property => JsonName(property.Name)))
        {
            if (flat.Remove(name, out var value))
                taken[name] = value;
        }

        return taken;
    }

    private static string JsonName(string property) => JsonNamingPolicy.CamelCase.ConvertName(property);
}
