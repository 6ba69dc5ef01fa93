using System.Globalization;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;

namespace RaftKv.Mutation;

/// <summary>What a seed does without any mutant.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="TraceHash">The hash of its events.</param>
/// <param name="Differences">
/// For the id of each mutant that it reaches, how often the mutant would act differently, counted up to ten.
/// </param>
internal sealed record SeedReach(ulong Seed, UInt128 TraceHash, IReadOnlyDictionary<int, int> Differences)
{
    public (string Focus, bool Inspects) Kind { get; init; } = KindOf((SeedConfiguration)Schedule.Of(Seed).Settings);

    /// <summary>Reads a file with one line for each seed.</summary>
    public static SeedReach[] Read(string file) => [.. File.ReadLines(file).Select(Parse)];

    /// <summary>
    /// The seeds in which a mutant acts differently most often. The kinds of seeds have different checks, so they take
    /// turns.
    /// </summary>
    public static SeedReach[] Choose(IEnumerable<SeedReach> seeds, int mutant, int count) =>
    [
        .. seeds.Where(seed => seed.Differences.GetValueOrDefault(mutant) > 0)
            .OrderByDescending(seed => seed.Differences[mutant])
            .GroupBy(seed => seed.Kind)
            .SelectMany(kind => kind.Index())
            .OrderBy(ranked => ranked.Index)
            .Select(ranked => ranked.Item)
            .Take(count),
    ];

    /// <summary>The seed's line in such a file.</summary>
    public override string ToString() =>
        string.Join(' ', [$"{Seed}", $"{TraceHash}", .. Differences.Select(each => $"{each.Key}:{each.Value}")]);

    private static (string, bool) KindOf(SeedConfiguration settings) =>
        (ClusterScenario.Instance.FocusOf(settings), settings.Inspects);

    private static SeedReach Parse(string line)
    {
        var words = line.Split(' ');
        var differences = words.Skip(2).Select(word => word.Split(':')).ToDictionary(
            pair => int.Parse(pair[0], CultureInfo.InvariantCulture),
            pair => int.Parse(pair[1], CultureInfo.InvariantCulture));
        var seed = ulong.Parse(words[0], CultureInfo.InvariantCulture);
        return new SeedReach(seed, UInt128.Parse(words[1], CultureInfo.InvariantCulture), differences);
    }
}
