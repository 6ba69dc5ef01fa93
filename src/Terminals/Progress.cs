namespace RaftKv.Terminals;

/// <summary>The state of a long task.</summary>
/// <param name="Share">The part that is done, from 0 to 1; null if the total is unknown.</param>
/// <param name="Text">The task and its counts, such as "46 of 1000 seeds".</param>
internal sealed record Progress(double? Share, string Text)
{
    /// <summary>The progress of a task that goes through a number of bytes.</summary>
    public static Progress OfBytes(string task, long done, long total)
    {
        var (unit, name) = total >= 10_000_000 ? (1_000_000, "MB") : (1_000, "kB");
        var share = (double)done / Math.Max(total, 1);
        return new(share, $"{task}: {Math.Min(done, total) / unit} of {total / unit} {name}");
    }
}
