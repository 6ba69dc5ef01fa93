using System.Text.Json.Nodes;

namespace RaftKv.Sim.Compatibility;

/// <summary>Lets the programs of a saved schedule run under the rules of the release that saved it.</summary>
internal static class FormerRules
{
    /// <summary>Adds the options that a release did not have yet, each with the value that held in it.</summary>
    public static void AddTo(JsonObject programs)
    {
        programs.TryAdd("hasThirdRules", false);
        programs.TryAdd("hasFourthRules", false);
        programs.TryAdd("hasFifthRules", false);
        programs.TryAdd("judgesFailedStarts", false);
        programs.TryAdd("recovery", "00:01:00");
    }
}
