using System.Text.Json.Nodes;

namespace RaftKv.Sim.Settings;

/// <summary>Settings in the schedules of earlier releases that the servers no longer have.</summary>
internal static class FormerSettings
{
    private static readonly string[] _names =
    [
        // The budgets of 0.3.0. Sizes.SliceWork does their job.
        "snapshotStepKeys", "watchesPerTurn", "replyBytesPerTurn", "deletedPerTurn", "keysPerTurn", "revisionsPerTurn",
        "bytesPerTurn",

        // The time for which 0.5.0 held renewals back.
        "renewalWindow",
    ];

    public static void Remove(JsonObject settings)
    {
        foreach (var name in _names)
            settings.Remove(name);
        foreach (var part in settings.Select(each => each.Value).OfType<JsonObject>())
            Remove(part);
    }
}
