using System.Globalization;

namespace RaftKv.Sim.Commands;

/// <summary>
/// A part of a sweep for one of several machines: every <paramref name="Count"/>th seed, from the first seed plus
/// <paramref name="Index"/> on.
/// </summary>
internal readonly record struct Shard(int Index, int Count)
{
    private const int Most = 100_000;

    /// <summary>The whole sweep.</summary>
    public static Shard Whole { get; } = new(0, 1);

    /// <summary>Parses <c>I/N</c>, with I from 0 to N-1.</summary>
    public static bool TryParse(string text, out Shard shard)
    {
        shard = default;
        var parts = text.Split('/');
        if (parts.Length != 2
            || !int.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            || !int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            || index >= count || count > Most)
            return false;
        shard = new Shard(index, count);
        return true;
    }

    /// <summary>How many seeds of a range belong to this shard.</summary>
    public ulong SeedsIn(SeedRange range)
    {
        var last = range.Last - range.First;
        return last < (ulong)Index ? 0 : ((last - (ulong)Index) / (ulong)Count) + 1;
    }

    /// <summary>The seed of this shard with the given number, counted from 0.</summary>
    public ulong Seed(SeedRange range, ulong number) => range.First + (ulong)Index + (number * (ulong)Count);

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Index}/{Count}");
}
