using System.Text.Json.Nodes;

namespace RaftKv.Sim.Compatibility;

/// <summary>Converts the options of programs in the schedule of an earlier release.</summary>
internal static class FormerRules
{
    /// <summary>These flags chose among earlier behaviours of the simulator. All schedules run with today's.</summary>
    private static readonly string[] _flags =
        ["hasFirstRules", "hasThirdRules", "hasFourthRules", "hasFifthRules", "judgesFailedStarts"];

    public static void Convert(JsonObject programs)
    {
        foreach (var flag in _flags)
            programs.Remove(flag);
        // Before this option existed, the time was fixed.
        programs.TryAdd("recovery", "00:01:00");
    }
}
