using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>Draws the order and the delays of an operator's steps, wherever the manual leaves them open.</summary>
internal static class Ordering
{
    /// <summary>Whether the operator takes the other of two possible orders.</summary>
    public static bool Reorders(this Site site) => site.Configuration.Operator!.VariesOrder && site.Often("reorders");

    /// <summary>Often no time, or that of a few messages, and sometimes enough for an election.</summary>
    public static TimeSpan DrawDelay(this Site site)
    {
        if (!site.Reorders())
            return TimeSpan.Zero;
        var faults = site.Configuration.Faults;
        var isLong = site.Choose.Choose("long delay", 4) == 0;
        var longest = isLong ? site.ElectionTimeout * 3 : (faults.Latency + faults.FlushLatency) * 8;
        return site.Choose.Between("delay", TimeSpan.Zero, longest);
    }

    /// <summary>Waits for a drawn time before the next step.</summary>
    public static void Hesitate(this Site site)
    {
        if (site.DrawDelay() is { Ticks: > 0 } delay)
            site.World.Sleep(delay);
    }

    public static T[] Shuffled<T>(this Site site, IEnumerable<T> items) =>
        site.Configuration.Operator!.VariesOrder ? site.Pick(items, int.MaxValue) : [.. items];

    /// <summary>Takes a step for each item, in a drawn order and with drawn delays between them.</summary>
    public static void InAnyOrder<T>(this Site site, IEnumerable<T> items, Action<T> step)
    {
        foreach (var (position, item) in site.Shuffled(items).Index())
        {
            if (position > 0)
                site.Hesitate();
            step(item);
        }
    }
}
