namespace RaftKv.Terminals;

/// <summary>The state of a long task.</summary>
/// <param name="Share">The part that is done, from 0 to 1; null if the total is unknown.</param>
/// <param name="Text">The task and its counts, such as "46 of 1000 seeds".</param>
internal sealed record Progress(double? Share, string Text)
{
    private const int BarWidth = 20;

    /// <summary>What the share says about the remaining time.</summary>
    public Forecast Forecast { get; init; }

    /// <summary>The progress of a task that goes through a number of bytes.</summary>
    public static Progress OfBytes(string task, long done, long total)
    {
        var (unit, name) = total >= 10_000_000 ? (1_000_000, "MB") : (1_000, "kB");
        var share = (double)done / Math.Max(total, 1);
        return new(share, $"{task}: {Math.Min(done, total) / unit} of {total / unit} {name}");
    }

    /// <summary>The progress of a search that may end at any time, and ends at its time limit at the latest.</summary>
    public static Progress OfSearch(string task, TimeSpan elapsed, TimeSpan? limit) =>
        new(elapsed / limit, task) { Forecast = Forecast.UpperBound };

    /// <summary>Formats the bar, the time and the text. The text comes last, because a narrow line is cut.</summary>
    public string Line(TimeSpan elapsed)
    {
        if (Share is not { } share)
            return $"{Clock(elapsed)}  {Text}";
        share = Math.Clamp(share, 0, 1);
        var bar = new string('█', (int)(share * BarWidth)).PadRight(BarWidth, '░');
        if (Forecast == Forecast.None || share == 0)
            return $"{bar}  {Clock(elapsed)}  {Text}";
        var left = TimeSpan.FromSeconds(Math.Min(elapsed.TotalSeconds * (1 - share) / share, int.MaxValue));
        return $"{bar}  {(Forecast == Forecast.UpperBound ? "at most " : "")}{Clock(left)} left  {Text}";
    }

    private static string Clock(TimeSpan time) => time.TotalHours >= 1
        ? $"{(long)time.TotalHours}:{time.Minutes:00}:{time.Seconds:00}"
        : $"{time.Minutes}:{time.Seconds:00}";
}

/// <summary>How the remaining time of a task follows from its progress.</summary>
internal enum Forecast
{
    /// <summary>The task goes on at its speed so far.</summary>
    Steady,

    /// <summary>The task may end earlier.</summary>
    UpperBound,

    /// <summary>The remaining time is unknown.</summary>
    None,
}
