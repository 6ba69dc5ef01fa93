using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The account of a node's disk. Each segment, snapshot and spill takes its space here before it grows, and spare files
/// give way to more important ones. <see cref="DiskBalance"/> has the rules. Use it on the loop only.
/// </summary>
/// <remarks>
/// The account knows the free space from the last measurement, less what was taken since. Other programs and the
/// scratch files use the disk, too, so a write may still find it full. Callers treat that like a refusal.
/// </remarks>
/// <param name="segmentBytes">The length of a whole segment of the log.</param>
/// <param name="platform">The node's platform; <see langword="null"/> for a tool, which ends on a full disk.</param>
internal sealed class DiskAccount(long segmentBytes, NodePlatform? platform = null)
{
    /// <summary>Two directories whose free space differs by no more are on one disk.</summary>
    private const long SameDiskBytes = 1 << 20;

    /// <summary>An ample disk has twice what the next snapshots and so many segments need.</summary>
    private const int AmpleSegments = 5;

    private readonly List<IDiskTenant> _tenants = [];
    private readonly List<Task> _deletions = [];
    private TaskCompletionSource? _nextRound;
    private bool _isClosed;

    // The free space at the last measurement, less what was taken since.
    private long _freeBytes = DiskBalance.Unknown;
    private long? _freeLogBytes;

    // All that was ever taken, and the part of it that went to the log.
    private (long All, long Log) _taken;
    private long _ampleBytes;

    // The length of the deleted files that the last measurement may still have counted.
    private long _freeingBytes;

    /// <summary>Raised when a deleted file has given its space back.</summary>
    public event Action? Freed;

    /// <summary>Raised when something has happened that the next round must look at.</summary>
    public event Action? RoundRequested;

    /// <summary>Whether the account belongs to a node, which survives a full disk.</summary>
    public bool IsOfNode => platform is not null;

    /// <summary>Whether somebody calls <see cref="EndRound"/>, so that the log can wait for space.</summary>
    public bool HasRounds { get; set; }

    /// <summary>Whether the log waits for space.</summary>
    public bool IsLogWaiting => _nextRound is not null;

    /// <summary>Whether files are being deleted, and do not count as free yet.</summary>
    public bool IsFreeing => _deletions.Count > 0;

    /// <summary>Whether no rule can apply before the next measurement, so that nobody needs the balance.</summary>
    public bool IsAmple => _freeBytes > _ampleBytes && !(_freeLogBytes < AmpleSegments * segmentBytes);

    /// <summary>The space that blank segments have taken, but not written yet. The disk still calls it free.</summary>
    public long UnwrittenLogBytes { get; set; }

    /// <summary>Describes the files of the log.</summary>
    public Func<LogFiles> Log { get; set; } = static () => default;

    /// <summary>The present state of the disk.</summary>
    public DiskBalance Balance
    {
        get
        {
            var files = new DiskShare { SpareBytes = _freeingBytes };
            foreach (var tenant in _tenants)
                files = files.Plus(tenant.Share);
            return new DiskBalance(_freeBytes, _freeLogBytes, files, Log(), segmentBytes);
        }
    }

    public void Add(IDiskTenant tenant)
    {
        _tenants.Add(tenant);
        EstimateAmple();
    }

    public void Remove(IDiskTenant tenant) => _tenants.Remove(tenant);

    /// <summary>A view of a directory whose new files grow only as far as their use may.</summary>
    public IDisk Limit(IDisk disk, DiskUse use) => IsOfNode ? new AccountedDisk(disk, this, use) : disk;

    /// <summary>Takes space if it is there without a wait.</summary>
    public bool TryTake(DiskUse use, long bytes)
    {
        var isSmall = bytes <= segmentBytes;
        if (!(IsAmple && isSmall) && !Balance.Fits(use, bytes))
            return false;
        Take(use, bytes);
        return true;
    }

    /// <summary>Takes space. Spare files give way, as far as the use allows it.</summary>
    /// <exception cref="DiskFullException">There is no room.</exception>
    public async ValueTask TakeAsync(DiskUse use, long bytes)
    {
        if (!await TryMakeRoomAsync(use, bytes))
            throw Refusal(use, bytes);
        Take(use, bytes);
    }

    /// <summary>Requires that a file of this length could be written, and takes nothing.</summary>
    /// <exception cref="DiskFullException">It could not.</exception>
    public async ValueTask RequireRoomAsync(DiskUse use, long bytes)
    {
        if (bytes <= Balance.RoomFor(use))
            return;
        await MeasureAsync();
        if (bytes > Balance.RoomFor(use))
            throw Refusal(use, bytes);
    }

    /// <summary>Deletes spare files until so many bytes fit.</summary>
    /// <returns>Whether they do.</returns>
    public async ValueTask<bool> TryMakeRoomAsync(DiskUse use, long bytes)
    {
        if (Balance.Fits(use, bytes))
            return true;
        await MeasureAfterDeletionsAsync();
        foreach (var files in Enum.GetValues<SpareFiles>().Where(files => GivesWay(files, use, bytes)))
        {
            foreach (var tenant in _tenants.OrderByDescending(SpareBytesOf).ToArray())
                await EvictAsync(tenant, files, () => Balance.Fits(use, bytes));
        }

        return Balance.Fits(use, bytes);
    }

    /// <summary>Waits for the deletion of a file, and then counts its space as free.</summary>
    /// <param name="deletion">The deletion.</param>
    /// <param name="spareBytes">The length of a file that has counted as spare. It does so until it is free.</param>
    public async ValueTask FreeAsync(ValueTask deletion, long spareBytes = 0)
    {
        _freeingBytes += spareBytes;
        var freed = new TaskCompletionSource();
        _deletions.Add(freed.Task);
        try
        {
            await deletion;
            await MeasureAsync();
        }
        finally
        {
            _freeingBytes -= spareBytes;
            _deletions.Remove(freed.Task);
            freed.SetResult();
        }

        Freed?.Invoke();
    }

    /// <summary>Asks the platform for the free space.</summary>
    public async ValueTask MeasureAsync()
    {
        if (platform is null)
            return;
        // The disk works in order, so the answers include the earlier writes, and none of the later ones.
        var takenBefore = (All: _taken.All - UnwrittenLogBytes, Log: _taken.Log - UnwrittenLogBytes);
        var measuringLog = platform.FreeLogDiskBytes?.Invoke().AsTask();
        var freeBytes = Math.Clamp(await platform.FreeDiskBytes(), 0, DiskBalance.Unknown);
        var freeLogBytes = measuringLog is null ? freeBytes : Math.Clamp(await measuringLog, 0, DiskBalance.Unknown);
        var takenByLog = _taken.Log - takenBefore.Log;
        var isOneDisk = Math.Abs(freeBytes - freeLogBytes) <= SameDiskBytes;
        _freeLogBytes = isOneDisk ? null : freeLogBytes - takenByLog;
        _freeBytes = freeBytes - (_taken.All - takenBefore.All) + (isOneDisk ? 0 : takenByLog);
        EstimateAmple();
        // Only a round would notice that the space has come back.
        if (!IsAmple)
            RequestRound();
    }

    /// <summary>Lets the log wait until it is worth trying again.</summary>
    public async Task WaitForRoundAsync()
    {
        RequestRound();
        if (!_isClosed)
            await (_nextRound ??= new TaskCompletionSource()).Task;
        ObjectDisposedException.ThrowIf(_isClosed, this);
    }

    /// <summary>Wakes a node that has paused its rounds.</summary>
    public void RequestRound() => RoundRequested?.Invoke();

    /// <summary>Lets a waiting log try again.</summary>
    public void EndRound()
    {
        var round = _nextRound;
        _nextRound = null;
        round?.SetResult();
    }

    /// <summary>Ends the wait of the log, because the node has stopped.</summary>
    public void Close()
    {
        _isClosed = true;
        EndRound();
    }

    private static long SpareBytesOf(IDiskTenant tenant) => tenant.Share.SpareBytes + tenant.Share.ReceivedBytes;

    private bool GivesWay(SpareFiles files, DiskUse use, long bytes) => use switch
    {
        DiskUse.Spill or DiskUse.OptionalSnapshot => files == SpareFiles.Obsolete,
        DiskUse.Reception => files != SpareFiles.Receptions,
        DiskUse.Log => _freeLogBytes is null,
        _ => !Balance.TakesRoomOfNextSnapshots(use, bytes),
    };

    private async Task EvictAsync(IDiskTenant tenant, SpareFiles files, Func<bool> isEnough)
    {
        var spareBefore = long.MaxValue;
        while (!isEnough() && SpareBytesOf(tenant) is > 0 and var spareBytes && spareBytes < spareBefore)
        {
            spareBefore = spareBytes;
            await tenant.GiveWayAsync(files);
            await MeasureAfterDeletionsAsync();
        }
    }

    private async Task MeasureAfterDeletionsAsync()
    {
        while (IsFreeing)
            await _deletions[0];
        await MeasureAsync();
    }

    private void Take(DiskUse use, long bytes)
    {
        RequestRound();
        _taken.All += bytes;
        if (use == DiskUse.Log && _freeLogBytes is not null)
            _freeLogBytes -= bytes;
        else
            _freeBytes -= bytes;
        if (use != DiskUse.Log)
            return;
        _taken.Log += bytes;
        // The states grow with the log.
        EstimateAmple();
    }

    private void EstimateAmple() => _ampleBytes = 2 * (Balance.Files.NextBytes + (AmpleSegments * segmentBytes));

    private DiskFullException Refusal(DiskUse use, long bytes)
    {
        var balance = Balance;
        var keptBytes = balance.KeptFrom(use) + (use == DiskUse.Changes ? balance.Files.NextBytes : 0);
        return new DiskFullException(
            $"a new snapshot needs at least {bytes} more bytes, and the disk has {Math.Max(0, balance.FreeBytes)} "
            + $"free, of which the node keeps {keptBytes} for its other files");
    }
}
