namespace RaftKv.Consensus;

/// <summary>
/// The progress of a snapshot to one follower. Storage reads one chunk at a time, and a window of them is in flight.
/// The follower stores them in order, and each reply says where to continue. After a loss, the leader goes back there.
/// </summary>
/// <remarks>
/// The window begins at one chunk, and grows with each reply. It shrinks when replies come later than they did, because
/// heartbeats wait behind the chunks on a narrow link.
/// </remarks>
internal sealed class SnapshotProgress(RaftOptions options)
{
    /// <summary>Chunks may queue for this part of an election timeout.</summary>
    private const int QueuedPartOfTimeout = 6;

    // The unanswered chunks. They lie without a gap from Offset on.
    private readonly List<Chunk> _inflight = [];
    private int _windowChunks;
    private long _windowBytes;
    private int _longestChunk;
    private long _shortestRoundTrip;

    // Since when the reply to the oldest chunk is due: a later heartbeat was answered, so the chunk has left the link.
    private long? _dueSince;

    /// <summary>The snapshot being sent.</summary>
    public SnapshotId Snapshot { get; private set; }

    /// <summary>
    /// The configuration that applied at the snapshot. It is stored here, because the leader may already have a newer
    /// snapshot.
    /// </summary>
    public Configuration Configuration { get; private set; } = Configuration.Empty;

    /// <summary>The offset of the first byte that the follower has not acknowledged.</summary>
    public long Offset { get; private set; }

    /// <summary>The length of the snapshot in bytes; 0 until the first chunk is sent.</summary>
    public long TotalBytes { get; private set; }

    /// <summary>The number of the chunk that storage is reading; 0: none.</summary>
    public long Reading { get; private set; }

    /// <summary>The number of unanswered chunks.</summary>
    public int InflightChunks => _inflight.Count;

    /// <summary>The offset after the last chunk in flight.</summary>
    public long NextOffset => _inflight.Count > 0 ? _inflight[^1].End : Offset;

    /// <summary>The last chunk waits for all others, because storage may delete the snapshot once it is read.</summary>
    private bool HasRoom => _inflight.Count == 0
        || (_inflight.Count < _windowChunks && NextOffset + _longestChunk - Offset <= _windowBytes
            && NextOffset + _longestChunk < TotalBytes);

    public void Start(SnapshotId snapshot, Configuration configuration)
    {
        (Snapshot, Configuration) = (snapshot, configuration);
        TotalBytes = 0;
        ContinueAt(0);
    }

    /// <summary>Whether to send the next chunk, or to resend the oldest one because it seems lost.</summary>
    public bool NeedsChunk(long now) => Reading == 0 && (HasRoom || SeemsLost(now));

    /// <summary>Chooses the chunk to read. A resent one keeps its number, so that a late reply still counts.</summary>
    /// <returns>Its offset.</returns>
    public long Ask(long now, ref long lastNumber)
    {
        if (!SeemsLost(now))
        {
            Reading = ++lastNumber;
            return NextOffset;
        }

        _inflight.RemoveRange(1, _inflight.Count - 1);
        _windowChunks = 1;
        Reading = _inflight[0].Number;
        return Offset;
    }

    /// <summary>Records that the chunk was read and sent.</summary>
    /// <param name="chunk">The chunk. Storage may have returned the start of a newer snapshot instead.</param>
    /// <param name="windowBytes">See <see cref="Input.WindowBytes"/>.</param>
    /// <param name="lastNumber">The number of the leader's last request.</param>
    /// <param name="now">The time.</param>
    public void Sent(in InstallSnapshot chunk, long windowBytes, long lastNumber, long now)
    {
        var number = Reading;
        if (chunk.Snapshot != Snapshot || chunk.Offset != NextOffset)
            ContinueAt(chunk.Offset);
        (Snapshot, Configuration, TotalBytes) = (chunk.Snapshot, chunk.Configuration!, chunk.TotalBytes);
        Reading = 0;
        _windowBytes = windowBytes;
        _longestChunk = Math.Max(_longestChunk, chunk.Data.Length);
        _inflight.Add(new Chunk(number, chunk.Offset, chunk.Offset + chunk.Data.Length, now, lastNumber));
    }

    /// <summary>Records the reply to a heartbeat.</summary>
    public void HeartbeatAnswered(long number, long now)
    {
        if (_inflight.Count > 0 && number > _inflight[0].SentAfter)
            _dueSince ??= now;
    }

    /// <summary>Records the reply to a chunk. It also acknowledges the earlier ones.</summary>
    public void Answered(long number, long nextOffset, long now)
    {
        var position = _inflight.FindIndex(each => each.Number == number);
        if (position < 0)
            return;
        var chunk = _inflight[position];
        if (nextOffset == chunk.Offset)
        {
            // The follower could not store the chunk. Resend it after a while, not at once.
            _dueSince ??= now;
            return;
        }

        if (nextOffset != chunk.End || number == Reading)
        {
            ContinueAt(nextOffset);
            return;
        }

        _inflight.RemoveRange(0, position + 1);
        Offset = nextOffset;
        _dueSince = null;
        ResizeWindow(now - chunk.SentAt);
    }

    private bool SeemsLost(long now) => now - _dueSince >= options.ElectionTimeout.Ticks;

    private void ResizeWindow(long roundTrip)
    {
        _shortestRoundTrip = Math.Min(_shortestRoundTrip, roundTrip);
        var isQueuing = roundTrip - _shortestRoundTrip > options.ElectionTimeout.Ticks / QueuedPartOfTimeout;
        _windowChunks = Math.Clamp(_windowChunks + (isQueuing ? -1 : 1), 1, options.MaxInflightAppends);
    }

    private void ContinueAt(long offset)
    {
        Offset = offset;
        Reading = 0;
        _inflight.Clear();
        _dueSince = null;
        _windowChunks = 1;
        _shortestRoundTrip = long.MaxValue;
    }

    private readonly record struct Chunk(long Number, long Offset, long End, long SentAt, long SentAfter);
}
