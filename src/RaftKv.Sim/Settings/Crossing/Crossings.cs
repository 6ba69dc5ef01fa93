using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>Gives a seed faults and clients that its kind does not draw.</summary>
internal static class Crossings
{
    /// <summary>A crossed seed is offered one in so many faults. With more, few calls would be answered.</summary>
    private const int FaultsPerOffer = 6;

    /// <summary>Adds a trait, unless the seed has it or the <see cref="Exclusions"/> forbid it.</summary>
    public static SeedConfiguration Offer(this SeedConfiguration seed, Trait trait) =>
        trait.IsIn(seed) ? seed : seed.Offer(trait.Add!(seed));

    /// <summary>Returns the changed seed, unless the <see cref="Exclusions"/> forbid it.</summary>
    public static SeedConfiguration Offer(this SeedConfiguration seed, SeedConfiguration changed) =>
        Exclusions.Allow(changed) ? changed : seed;

    public static SeedConfiguration AddFaults(SeedConfiguration seed, IDecisions choose)
    {
        var crossed = seed;
        foreach (var trait in Exclusions.Traits.Where(each => each.Add is not null))
        {
            if (choose.Choose($"crossed with {trait.Name}", FaultsPerOffer) == 0)
                crossed = crossed.Offer(trait);
        }

        return crossed == seed ? seed : crossed with { IsCrossed = true };
    }

    /// <summary>Replaces the Clerks of a seed that lasts for hours, or loses directories.</summary>
    public static SeedChoices WithOtherClients(SeedChoices seed, IDecisions choose)
    {
        if (seed.Directories is null)
            return EtcdSettings.ChoicesForLongRun(seed, choose);
        var mayHostClass = seed.Directories.Command != StartCommand.Etcd;
        if (mayHostClass && Often(choose, "class"))
            return seed with { HostsClass = true };
        if (Often(choose, "etcd's clients"))
            return EtcdSettings.ChoicesForLongRun(seed, choose);
        var operations = OperatorSettings.DrawOperations(seed.ElectionTimeout, choose) with
        {
            Interval = seed.ElectionTimeout * 2,
            HasTightServers = false,
        };
        seed = seed with { Operations = operations, Mix = WorkloadMix.Unused };
        return Often(choose, "users") ? OperationSettings.WithUsers(seed, choose) : seed;
    }
}
