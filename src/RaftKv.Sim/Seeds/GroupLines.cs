using System.Text.RegularExpressions;
using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>Chooses the trace lines that concern one group, and those that concern all.</summary>
internal static partial class GroupLines
{
    public static bool Concerns(GroupId group, in TraceLine line) => GroupOf(line) is not { } other || other == group;

    /// <summary>The group of a line; null if the line concerns all groups.</summary>
    private static GroupId? GroupOf(in TraceLine line)
    {
        if (Named().Match(line.Text) is { Success: true } named)
            return new(named.ValueSpan[^1] - '0');
        // The clients of side groups are c91, c92 and so on.
        if (Client().Match($"{line.Node} {line.Text}") is { Success: true } client)
            return new(client.ValueSpan[^1] - '0');
        return line.Kind is TraceKind.State
            || (line.Kind is TraceKind.Deliver or TraceKind.Node && OfServers().IsMatch(line.Text))
            ? GroupId.First : null;
    }

    [GeneratedRegex(@"(?<=group )\d")]
    private static partial Regex Named();

    [GeneratedRegex(@"^c9\d|(?<=(from|to) c9)\d")]
    private static partial Regex Client();

    /// <summary>A message between servers, or a line from a server's log.</summary>
    [GeneratedRegex(@"n\d+->n\d+ |^n\d+ (?!was busy)")]
    private static partial Regex OfServers();
}
