using System.Globalization;

namespace RaftKv.Sim.Commands;

/// <summary>Seeds from <paramref name="First"/> to <paramref name="Last"/>, both included.</summary>
internal readonly record struct SeedRange(ulong First, ulong Last)
{
    /// <summary>All seeds.</summary>
    public static SeedRange Endless { get; } = new(1, ulong.MaxValue - 1);

    /// <summary>Whether the range has no last seed, so that only a time limit ends the sweep.</summary>
    public bool IsEndless => Last == Endless.Last;

    /// <summary>Parses <c>A..B</c>, <c>A..</c> or a single seed.</summary>
    public static bool TryParse(string text, out SeedRange range)
    {
        var separator = text.IndexOf("..", StringComparison.Ordinal);
        var (first, last) = separator < 0 ? (text, text) : (text[..separator], text[(separator + 2)..]);
        range = default;
        if (separator > 0 && last.Length == 0)
            last = Endless.Last.ToString(CultureInfo.InvariantCulture);
        if (!ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var a)
            || !ulong.TryParse(last, NumberStyles.None, CultureInfo.InvariantCulture, out var b)
            || a > b || b == ulong.MaxValue)
            return false;
        range = new SeedRange(a, b);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{First}..{(IsEndless ? null : (ulong?)Last)}");
}
