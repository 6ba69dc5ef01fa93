namespace RaftKv.Sim.Settings;

/// <summary>A feature or a fault. It meets every other trait unless the <see cref="Exclusions"/> say why not.</summary>
/// <param name="Name">Its name in the draws of a seed.</param>
/// <param name="IsIn">Says whether a seed has it.</param>
/// <param name="Add">Gives it to a seed; null: only a kind of seed can.</param>
internal sealed record Trait(
    string Name, Predicate<SeedConfiguration> IsIn, Func<SeedConfiguration, SeedConfiguration>? Add = null)
{
    /// <summary>All traits that a class declares, in the order of their names.</summary>
    public static Trait[] DeclaredBy(Type type) =>
    [
        .. type.GetProperties().Select(property => property.GetValue(null)).OfType<Trait>()
            .OrderBy(trait => trait.Name, StringComparer.Ordinal),
    ];
}
