using System.Text.Json.Serialization;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The last phase of a seed, in which a minority of a new cluster falls sick and stays so.</summary>
internal sealed record SickMinoritySettings
{
    /// <summary>A dead member is the case that every other seed has, so the others get more seeds.</summary>
    private static readonly (int Weight, Sickness Choice)[] _weights =
    [
        (1, Sickness.Crash), (1, Sickness.Pause), (3, Sickness.DiskHangs), (2, Sickness.AppliesNothing),
        (2, Sickness.CutOff), (1, Sickness.Deaf), (2, Sickness.Mute), (1, Sickness.SomeLinksDown),
        (1, Sickness.LongLinks), (2, Sickness.NarrowLinks), (3, Sickness.DiskFull), (2, Sickness.SlowReturn),
    ];

    /// <summary>The fault of the first member.</summary>
    public required Sickness First { get; init; }

    /// <summary>The fault of the second member of five; null: the cluster has three members.</summary>
    public Sickness? Second { get; init; }

    /// <summary>Whether the first member leads when it falls sick.</summary>
    public bool HitsLeader { get; init; }

    /// <summary>Whether the members keep most values on their disks.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsMemoryShort { get; init; }

    public static SickMinoritySettings Draw(IDecisions choose)
    {
        var first = Weighted(choose, "sickness", _weights);
        var second = Weighted(choose, "second sickness", _weights);
        var hasSecond = choose.Choose("five members", 5) == 0;
        var hitsLeader = choose.Choose("sick leader", 3) == 0;
        // A leader keeps its office on slow links, and a member forwards writes over them. The manual says both.
        return new SickMinoritySettings
        {
            First = first,
            Second = hasSecond && !HasSlowLinks(first) && !HasSlowLinks(second) ? second : null,
            HitsLeader = hitsLeader && !HasSlowLinks(first),
            IsMemoryShort = choose.Choose("short memory", 2) == 1,
        };
    }

    public static bool HasSlowLinks(Sickness sickness) => sickness is Sickness.LongLinks or Sickness.NarrowLinks;
}
