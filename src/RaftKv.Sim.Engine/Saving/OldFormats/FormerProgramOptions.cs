using System.Text.Json.Nodes;

namespace RaftKv.Sim;

/// <summary>Converts the options of programs in a saved schedule that names options which are gone.</summary>
internal static class FormerProgramOptions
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
