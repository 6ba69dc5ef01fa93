using System.Text.Json.Nodes;

namespace RaftKv.Sim.Settings;

/// <summary>Settings in the schedules of earlier releases that the servers no longer have.</summary>
internal static class FormerSettings
{
    // The budgets of 0.3.0. Sizes.SliceWork does their job.
    private static readonly string[] _names =
    [
        "snapshotStepKeys", "watchesPerTurn", "replyBytesPerTurn", "deletedPerTurn", "keysPerTurn", "revisionsPerTurn",
        "bytesPerTurn",
    ];

    public static void Remove(JsonObject settings)
    {
        foreach (var name in _names)
            settings.Remove(name);
        foreach (var part in settings.Select(each => each.Value).OfType<JsonObject>())
            Remove(part);
    }
}
