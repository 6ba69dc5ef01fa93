namespace RaftKv.Linearizability.Pages;

/// <summary>
/// Maps times to pixels. Each time that is shown takes one step, however far apart they are. A gap stands for
/// operations that are not shown. Two intervals overlap in pixels if and only if they overlap in time.
/// </summary>
internal sealed class TimeScale
{
    private const int Step = 26;

    // A time has a width, because an operation that returns at 20 overlaps one that is called at 20.
    private const int TimeWidth = 14;
    private const int ReadableWidth = 150;
    private const int GapWidth = 90;
    private readonly SortedDictionary<long, int> _places = [];
    private readonly Dictionary<long, int> _ends = [];

    /// <param name="shown">The times to show.</param>
    /// <param name="hidden">The call times of the operations that are not shown.</param>
    /// <param name="readable">Intervals that need room for a text. The scale stretches for them.</param>
    public TimeScale(IEnumerable<long> shown, IReadOnlyList<long> hidden, IEnumerable<(long From, long To)> readable)
    {
        var ending = readable.ToLookup(interval => interval.To, interval => interval.From);
        var (at, next) = (20, 0);
        foreach (var time in shown.Distinct().Order())
        {
            var first = next;
            while (next < hidden.Count && hidden[next] < time)
                next++;
            if (next > first)
            {
                Gaps.Add((at, GapWidth, next - first));
                at += GapWidth;
            }

            _places.Add(time, at);
            var end = ending[time].Select(from => _places[from] + ReadableWidth).Append(at + TimeWidth).Max();
            _ends.Add(time, end);
            at = end + Step - TimeWidth;
        }

        if (next < hidden.Count)
        {
            Gaps.Add((at, GapWidth, hidden.Count - next));
            at += GapWidth;
        }

        Width = at + 20;
    }

    /// <summary>The gaps, each with the number of operations that were called in it.</summary>
    public List<(int At, int Width, int Operations)> Gaps { get; } = [];

    public int Width { get; }

    /// <summary>The left edge of a time.</summary>
    public int this[long time] => _places[time];

    /// <summary>The right edge of a time.</summary>
    public int End(long time) => _ends[time];
}
