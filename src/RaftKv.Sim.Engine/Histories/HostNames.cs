using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Puts the names of hosts into the checker's sentences, which know clients only by their numbers.</summary>
internal static partial class HostNames
{
    /// <summary>The number of a caller that is no host. It is so large that no model's own text has it.</summary>
    private const int Scenario = 1_987_650_000;

    /// <summary>Returns the client's number of a host; null stands for the scenario's own code.</summary>
    public static int ClientOf(int? host) => Scenario + (host + 1 ?? 0);

    public static string In(string sentence, SimWorld world) => Client().Replace(sentence, match =>
    {
        var host = int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture) - ClientOf(0);
        return world.Nodes.ElementAtOrDefault(host)?.Name ?? "the scenario";
    });

    [GeneratedRegex(@"\bclient (198765[0-9]{4})\b")]
    private static partial Regex Client();
}
