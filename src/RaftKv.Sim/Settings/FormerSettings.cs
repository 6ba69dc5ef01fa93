using System.Text.Json.Nodes;

namespace RaftKv.Sim.Settings;

/// <summary>Settings that saved schedules may have, and the simulator no longer knows.</summary>
internal static class FormerSettings
{
    private static readonly string[] _names =
    [
        // Separate budgets of a turn. Sizes.SliceWork does their job.
        "snapshotStepKeys", "watchesPerTurn", "replyBytesPerTurn", "deletedPerTurn", "keysPerTurn", "revisionsPerTurn",
        "bytesPerTurn",

        // The time for which renewals were held back.
        "renewalWindow",

        // History moved to the disk although the memory had space.
        "warmHistoryBlocks",

        // These imitated an earlier simulator or server. All schedules run with today's.
        "hasOwnLanes", "slowLeaderAfter", "hasOlderFollowers",
    ];

    public static void Remove(JsonObject settings)
    {
        foreach (var name in _names)
            settings.Remove(name);
        foreach (var part in settings.Select(each => each.Value).OfType<JsonObject>())
            Remove(part);
    }
}
