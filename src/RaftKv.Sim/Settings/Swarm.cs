using System.Runtime.CompilerServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Settings;

/// <summary>The ways to draw a setting from its choices.</summary>
internal static class Swarm
{
    /// <summary>The set of all servers. Bit n of a set stands for server n.</summary>
    public const int AllServers = -1;

    /// <summary>The choice that <see cref="Servers"/> replaces with a random set.</summary>
    public const int SomeServers = int.MinValue;

    public static bool Often(IDecisions choose, string fault) => choose.Choose(fault, 2) == 1;

    public static T Pick<T>(IDecisions choose, string site, params ReadOnlySpan<T> values) =>
        values[choose.Choose(site, values.Length)];

    /// <summary>Draws one of a setting's choices. They are equally likely, so a common value is repeated.</summary>
    public static T One<T>(
        this IDecisions choose, T[] choices, [CallerArgumentExpression(nameof(choices))] string site = "") =>
        Pick<T>(choose, site, choices);

    /// <summary>Draws a set of servers.</summary>
    public static int Servers(
        this IDecisions choose, int[] choices, [CallerArgumentExpression(nameof(choices))] string site = "")
    {
        var servers = choose.One(choices, site);
        return servers == SomeServers ? choose.Choose($"some {site}", 256) : servers;
    }

    /// <summary>Choices that give one in so many seeds one of the values, and the others zero or false.</summary>
    public static T[] OneIn<T>(int seeds, params T[] values)
        where T : struct => [.. new T[(seeds - 1) * values.Length], .. values];

    /// <summary>Draws one of some choices, each in proportion to its weight.</summary>
    public static T Weighted<T>(IDecisions choose, string site, IReadOnlyList<(int Weight, T Choice)> choices)
    {
        var drawn = choose.Choose(site, choices.Sum(each => each.Weight));
        var position = 0;
        for (; drawn >= choices[position].Weight; position++)
            drawn -= choices[position].Weight;
        return choices[position].Choice;
    }
}
