namespace RaftKv.Consensus;

/// <summary>
/// Limits the rate at which a leader sends snapshots to all followers together. Each piece, resent or not, delays the
/// next ones. When the limit allows the next piece, every waiting follower gets one. So no follower starves, and the
/// rate is exceeded by at most one piece per follower.
/// </summary>
/// <param name="bytesPerSecond">The limit; 0: none.</param>
internal sealed class SnapshotPace(long bytesPerSecond)
{
    /// <summary>When the next piece may be sent, in ticks of 100 ns.</summary>
    public long OpensAt { get; private set; }

    /// <summary>Records a sent piece.</summary>
    public void Sent(long bytes, long now)
    {
        if (bytesPerSecond > 0)
            OpensAt = Math.Max(OpensAt, now) + (bytes * TimeSpan.TicksPerSecond / bytesPerSecond);
    }
}
