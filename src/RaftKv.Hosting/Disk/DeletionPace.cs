namespace RaftKv.Hosting.Disk;

/// <summary>
/// Spreads the deletions that follow a snapshot. A disk that discards freed blocks serves no flush meanwhile, so
/// several deletions in a row would hold up the log for their sum. Use it on the loop only.
/// </summary>
internal sealed class DeletionPace(TimeProvider time)
{
    /// <summary>The log grows during the rests, so a disk with less free space gets none.</summary>
    public const long LeastFreeBytes = 1 << 30;

    /// <summary>A rest is so much longer than its deletion, because other members may share the disk.</summary>
    private const int RestFactor = 4;

    private static readonly TimeSpan _longestRest = TimeSpan.FromMilliseconds(250);

    /// <summary>A longer series goes on without rests, so that deletions keep up with any log.</summary>
    private static readonly TimeSpan _longestSeries = TimeSpan.FromSeconds(2);

    private long _seriesBegan;
    private long? _lastEnded;

    /// <summary>Waits until a deleted file's space is free, and then leaves the disk to the log for a while.</summary>
    public async Task RestAfterAsync(Task freed, long freeBytes)
    {
        var began = time.GetTimestamp();
        if (_lastEnded is not { } ended || time.GetElapsedTime(ended) > _longestRest)
            _seriesBegan = began;
        await freed;
        var rest = time.GetElapsedTime(began) * RestFactor;
        if (freeBytes >= LeastFreeBytes && time.GetElapsedTime(_seriesBegan) < _longestSeries)
            await Task.Delay(rest < _longestRest ? rest : _longestRest, time);
        _lastEnded = time.GetTimestamp();
    }
}
