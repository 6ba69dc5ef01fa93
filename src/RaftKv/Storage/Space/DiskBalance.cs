namespace RaftKv.Storage;

/// <summary>
/// Divides a node's disk at one moment. It has every rule of the <see cref="DiskAccount"/>, and no state. The rules
/// keep room for the next full snapshots and the log's reserve, so that deleting data always frees space.
/// </summary>
/// <param name="FreeBytes">The free space in the data directory.</param>
/// <param name="FreeLogBytes">That of the log's own disk; <see langword="null"/> if it has none.</param>
/// <param name="Files">The snapshots and spare files of all groups.</param>
/// <param name="Log">The files of the log.</param>
/// <param name="SegmentBytes">The length of a whole segment.</param>
internal readonly record struct DiskBalance(
    long FreeBytes, long? FreeLogBytes, DiskShare Files, LogFiles Log, long SegmentBytes)
{
    /// <summary>The free space of a disk that does not report it. Sums of a few such figures do not overflow.</summary>
    public const long Unknown = 1L << 60;

    /// <summary>
    /// The units of the reserve: one for the log until a snapshot is worth its cost, one for the log during that
    /// snapshot, and one because only a whole segment gives its space back.
    /// </summary>
    private const int UnitsOfReserve = 3;

    private const int UnitsOfSmallDisk = 16;
    private const int LeastUnitBytes = 4096;
    private const int FloorPartOfUnit = 8;

    /// <summary>A short segment has a sector each for its header and its end, and two for records.</summary>
    private const int LeastFloorBytes = 2048;

    /// <summary>Each further group has a line in that header, a vote, and a note that lets its old files go.</summary>
    private const int RecordBytesOfGroup = 256;

    /// <summary>A full snapshot that is not urgent must free this part of what it writes.</summary>
    private const int WorthwhilePart = 16;

    /// <summary>The measure of all reserves: a segment, or less on a disk that would hold only a few.</summary>
    public long UnitBytes => Math.Min(SegmentBytes, Math.Max(LeastUnitBytes, SizeBytes / UnitsOfSmallDisk));

    /// <summary>The space for the log beside the next full snapshots.</summary>
    public long ReserveBytes => UnitsOfReserve * UnitBytes;

    /// <summary>
    /// The last free space. Only records without a command get it: votes, and the notes that let old files go.
    /// </summary>
    public long FloorBytes => Math.Max(LeastFloorBytes, UnitBytes / FloorPartOfUnit);

    /// <summary>The space that full snapshots could get.</summary>
    public long AvailableBytes => FreeBytes + Files.SpareBytes + Files.ReceivedBytes + Files.UnfinishedBytes;

    /// <summary>The space that the next full snapshots and the log need in the data directory.</summary>
    public long NeededBytes => Files.NextBytes + (SharesDisk ? LogNeedBytes : 2 * FloorBytes);

    /// <summary>The part of the reserve that no segment has yet.</summary>
    public long LogNeedBytes => ReserveBytes - Math.Min(Log.UnusedBytes, ReserveBytes - UnitBytes);

    /// <summary>The space in the data directory beyond <see cref="NeededBytes"/>. It may be negative.</summary>
    public long DataSurplusBytes => AvailableBytes - NeededBytes;

    /// <summary>The same for the log's own disk.</summary>
    public long LogSurplusBytes => (FreeLogBytes - LogNeedBytes) ?? Unknown;

    /// <summary>The smaller one of both.</summary>
    public long SurplusBytes => Math.Min(DataSurplusBytes, LogSurplusBytes);

    /// <summary>Below this surplus, snapshots are full and early, so that they end before writes must wait.</summary>
    public long MarginBytes => (UnitBytes / 2) + (Files.NextBytes / WorthwhilePart);

    /// <summary>The bytes that the log could still take, without the room of snapshots that are being saved.</summary>
    /// <remarks>Replaced files do not count: the record that frees them may share its batch with commands.</remarks>
    public long LogSpaceBytes => Log.UnusedBytes + (FreeLogBytes
        ?? (FreeBytes + Files.SpareBytes - Files.ReplacedBytes + Files.ReceivedBytes - Files.ClaimedBytes));

    /// <summary>Whether a whole segment leaves the room of the next full snapshots. Otherwise it is shorter.</summary>
    public bool FitsWholeSegment => (FreeLogBytes ?? (AvailableBytes - Files.NextBytes)) >= SegmentBytes + UnitBytes;

    /// <summary>Whether the next full snapshots could be written, even if the log then lacks its reserve.</summary>
    public bool FitsNextSnapshots => Files.NextBytes <= AvailableBytes - FloorBytes;

    /// <summary>The part of the log that snapshots of all groups would free.</summary>
    public long OldLogBytes => Math.Max(Files.UncutLogBytes, IsLogShared ? Log.ClosedBytes : 0);

    /// <summary>The space in the data directory that full snapshots of all groups would gain.</summary>
    public long GainOfAllSnapshots => GainOfSnapshot(Files with { UncutLogBytes = OldLogBytes });

    /// <summary>By how much the states must shrink for a surplus; <see cref="Unknown"/> if that cannot help.</summary>
    /// <remarks>A byte less counts once for the next snapshots. If those then fit, it leaves the disk, too.</remarks>
    public long LackingBytes
    {
        get
        {
            if (LogSurplusBytes <= 0 && FitsNextSnapshots)
                return Unknown;
            var toFit = Files.NextBytes - (AvailableBytes - FloorBytes);
            var withSnapshots = Math.Max(toFit, (-DataSurplusBytes - GainOfAllSnapshots) / 2);
            return Math.Max(0, Math.Min(-DataSurplusBytes, withSnapshots));
        }
    }

    /// <summary>
    /// Whether the groups must let the oldest segment go. In a shared log, the few entries that one group keeps can
    /// hold on to the entries of all others.
    /// </summary>
    public bool CallsForShorterLog => IsLogShared
        && IsWorthFreeing(Log.ClosedBytes, Files.NextBytes, SharesDisk ? DataSurplusBytes : LogSurplusBytes);

    private bool IsLogShared => Log.Groups > 1;

    private bool SharesDisk => FreeLogBytes is null;

    /// <summary>The part of the smaller disk that the node has, or could get.</summary>
    private long SizeBytes => FreeLogBytes is { } freeLogBytes
        ? Math.Min(AvailableBytes + Files.ChainBytes, freeLogBytes + Log.Bytes)
        : AvailableBytes + Files.ChainBytes + Log.Bytes;

    /// <summary>One group's part of a figure that is meant for the whole node.</summary>
    public long PartOf(long bytes) => bytes / Math.Max(1, Log.Groups);

    /// <summary>Whether commands leave the log its floor. A batch cannot span two segments.</summary>
    public bool FitsCommands(long bytes)
    {
        var lostBytes = bytes > Log.UnusedBytes ? Math.Max(0, Log.UnusedBytes) : 0;
        // The record that frees the old files may need a further segment, after those of the commands.
        var isReplacingFiles = Files.ClaimedBytes > 0 || Files.UnfinishedBytes > 0 || Files.ReplacedBytes > 0;
        var keptBytes = isReplacingFiles ? 2 * FloorBytes : FloorBytes;
        return LogSpaceBytes - lostBytes - bytes >= keptBytes;
    }

    /// <summary>The space in the data directory that a tenant would gain by a full snapshot.</summary>
    public long GainOfSnapshot(in DiskShare share) =>
        share.ChainBytes + (SharesDisk ? share.UncutLogBytes : 0) - share.NextBytes;

    /// <summary>Whether a tenant should take a snapshot before it is due, because space is getting short.</summary>
    /// <param name="share">The tenant's files.</param>
    /// <param name="isUrgent">Whether the tenant waits for space.</param>
    public bool CallsForSnapshot(in DiskShare share, bool isUrgent)
    {
        if (LogSurplusBytes < UnitBytes && share.UncutLogBytes >= UnitBytes)
            return true;
        // Many groups may each have less than a unit of obsolete data in their snapshots.
        var gainBytes = Math.Max(GainOfSnapshot(share), (share.ChainBytes - share.NextBytes) * Log.Groups);
        return IsWorthFreeing(gainBytes, share.NextBytes, isUrgent ? 0 : DataSurplusBytes);
    }

    /// <summary>Whether a file may grow now, without any other giving way.</summary>
    public bool Fits(DiskUse use, long bytes) => use == DiskUse.Log
        ? bytes <= (FreeLogBytes ?? FreeBytes)
        : bytes <= FreeBytes - KeptFrom(use) && !TakesRoomOfNextSnapshots(use, bytes);

    /// <summary>Whether changes would use what the next full snapshots need. No spare file could help then.</summary>
    public bool TakesRoomOfNextSnapshots(DiskUse use, long bytes) =>
        use == DiskUse.Changes && bytes > AvailableBytes - Files.NextBytes - FloorBytes;

    /// <summary>The most bytes that a use could get, after the files that give way to it have done so.</summary>
    public long RoomFor(DiskUse use) => use switch
    {
        DiskUse.Spill or DiskUse.OptionalSnapshot => FreeBytes,
        DiskUse.Reception => FreeBytes + Files.SpareBytes,
        _ => FreeBytes + Files.SpareBytes + Files.ReceivedBytes,
    } - KeptFrom(use);

    /// <summary>The free space that a use must leave to those that stand above it.</summary>
    public long KeptFrom(DiskUse use)
    {
        // A batch may be waiting for its segment.
        var floorBytes = FloorBytes + (SharesDisk ? Math.Max(0, -Log.UnusedBytes) : 0);
        if (SharesDisk && IsLogShared)
            floorBytes += RecordBytesOfGroup * (Log.Groups - 1);
        return floorBytes + use switch
        {
            DiskUse.Spill => Files.ClaimedBytes + (SharesDisk ? ReserveBytes : FloorBytes),
            DiskUse.OptionalSnapshot or DiskUse.Reception => Files.ClaimedBytes + (SharesDisk ? UnitBytes : 0),
            DiskUse.Changes => Files.ClaimedBytes,
            _ => 0,
        };
    }

    private bool IsWorthFreeing(long gainBytes, long writtenBytes, long surplusBytes) => surplusBytes < MarginBytes
        && gainBytes >= Math.Max(UnitBytes, surplusBytes > 0 ? writtenBytes / WorthwhilePart : 0);
}

/// <summary>The segments of a node's log.</summary>
/// <param name="Bytes">Their length.</param>
/// <param name="UnusedBytes">The part that is left for further batches. It is negative if those need more.</param>
internal readonly record struct LogFiles(long Bytes, long UnusedBytes)
{
    /// <summary>The length of the segments before the one that is being written.</summary>
    public long ClosedBytes { get; init; }

    /// <summary>The number of groups that share the log.</summary>
    public int Groups { get; init; }
}
