using Microsoft.Extensions.Logging;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A node's directory that moves old segments and snapshots into a folder instead of deleting them. So the history
/// costs no write. A failure of the folder only leaves a gap, and the history gives way when the disk is nearly full.
/// </summary>
internal sealed partial class KeptHistory : IDisk, ILossDetector, IDiskTenant
{
    /// <summary>The disk keeps room for this many new files, so that a state can grow between two snapshots.</summary>
    private const int ReservedFiles = 4;

    private readonly IDisk _disk;
    private readonly Func<ValueTask<long>> _freeBytes;
    private readonly HistoryOptions _options;
    private readonly ILogger _log;
    private Task _trimming = Task.CompletedTask;
    private long? _lastNumber;
    private long _largestBytes;
    private long _keptBytes;
    private bool _mustShrink;
    private bool _hasFailed;
    private bool _isShortOfSpace;
    private bool _cannotDelete;

    /// <summary>Begins to delete what exceeds the limit.</summary>
    /// <param name="disk">The node's directory.</param>
    /// <param name="freeBytes">Asks for the free space of its disk.</param>
    /// <param name="options">The folder and its limit.</param>
    /// <param name="segmentBytes">The length of a segment of the log.</param>
    /// <param name="log">Gets the gaps.</param>
    public KeptHistory(
        IDisk disk, Func<ValueTask<long>> freeBytes, HistoryOptions options, int segmentBytes, ILogger log)
    {
        _disk = disk;
        _freeBytes = freeBytes;
        _options = options;
        _largestBytes = segmentBytes;
        _log = log;
        _ = TrimAsync();
    }

    public DiskShare Share => new() { SpareBytes = _cannotDelete ? 0 : _keptBytes };

    private long ReservedBytes => ReservedFiles * _largestBytes;

    public ValueTask<IReadOnlyList<string>> ListAsync() => _disk.ListAsync();

    /// <remarks>Each segment and snapshot begins as a temporary file, so only those need new space.</remarks>
    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        if (name.EndsWith(TemporaryFiles.Suffix, StringComparison.Ordinal) && await _freeBytes() < ReservedBytes)
        {
            // A trimming that is under way may have measured the space earlier.
            await _trimming;
            await TrimAsync();
        }

        return await _disk.OpenAsync(name);
    }

    public ValueTask RenameAsync(string from, string to) => _disk.RenameAsync(from, to);

    public async ValueTask DeleteAsync(string name)
    {
        var isWorthKeeping = await IsWorthKeepingAsync(name);
        // Files that cannot be deleted must not pile up.
        if (isWorthKeeping && !_cannotDelete)
            await KeepAsync(name);
        await _disk.DeleteAsync(name);
        if (isWorthKeeping)
            _ = TrimAsync();
    }

    public ValueTask FlushDirectoryAsync() => _disk.FlushDirectoryAsync();

    public ValueTask<string?> FindLostAsync(IReadOnlyList<(string Name, long Bytes)> files) =>
        _disk is ILossDetector detector ? detector.FindLostAsync(files) : default;

    /// <summary>Deletes the oldest file, whatever kind is asked for: each deleted snapshot arrives here.</summary>
    public async Task GiveWayAsync(SpareFiles files)
    {
        await _trimming;
        _mustShrink = true;
        await TrimAsync();
    }

    /// <summary>Only a compaction deletes the oldest of several segments. Others are unused or damaged.</summary>
    private async ValueTask<bool> IsWorthKeepingAsync(string name)
    {
        if (!SegmentHeader.TryParseName(name, out _))
            return SnapshotHeader.TryParseName(name, out _, out _);
        var names = await _disk.ListAsync();
        return names.Where(one => SegmentHeader.TryParseName(one, out _)).ToArray() is [var oldest, _, ..]
            && oldest == name;
    }

    /// <exception cref="IOException">Another program holds the file open, so the caller must try again.</exception>
    private async Task KeepAsync(string name)
    {
        try
        {
            if (_lastNumber is null)
            {
                var files = await ListKeptAsync();
                _lastNumber ??= files.Length == 0 ? 0 : HistoryNames.Parse(files[^1].Name)!.Value.Number;
            }

            _lastNumber++;
            await _options.Folder.MoveInAsync(name, HistoryNames.Of(_lastNumber.Value, name));
            _hasFailed = false;
        }
        catch (IOException failure) when (!SharingViolation.IsCauseOf(failure))
        {
            if (!_hasFailed)
                LogGap(_log, name, failure.Message);
            _hasFailed = true;
        }
    }

    private Task TrimAsync() => _trimming.IsCompleted ? _trimming = DeleteExcessAsync() : _trimming;

    private async Task DeleteExcessAsync()
    {
        try
        {
            // Further files may arrive meanwhile.
            while (await TryDeleteOldestAsync())
                continue;
            _cannotDelete = false;
        }
        catch (IOException failure)
        {
            if (!_cannotDelete)
                LogNotTrimmed(_log, failure.Message);
            _cannotDelete = true;
        }
    }

    /// <summary>Deletes the oldest files until the rest fits. So each kept snapshot has the log after it.</summary>
    /// <returns>Whether it has deleted any.</returns>
    private async Task<bool> TryDeleteOldestAsync()
    {
        var files = await ListKeptAsync();
        _largestBytes = files.Select(file => file.Bytes).Append(_largestBytes).Max();
        _keptBytes = files.Sum(file => file.Bytes);
        var beyondLimit = _keptBytes - _options.MaxBytes;
        var freeBytes = await _freeBytes();
        var lacking = ReservedBytes - freeBytes;
        if (lacking > 0 && !_isShortOfSpace)
            LogShortOfSpace(_log, freeBytes >> 20, ReservedBytes >> 20);
        _isShortOfSpace = lacking > 0;
        var excessBytes = Math.Max(Math.Max(beyondLimit, lacking), _mustShrink ? 1 : 0);
        _mustShrink = false;
        var hasDeleted = false;
        foreach (var (name, bytes) in files.TakeWhile(_ => excessBytes > 0))
        {
            await _options.Folder.DeleteAsync(name);
            excessBytes -= bytes;
            hasDeleted = true;
        }

        return hasDeleted;
    }

    private async Task<(string Name, long Bytes)[]> ListKeptAsync()
    {
        var files = await _options.Folder.ListAsync();
        var kept = files.Where(file => HistoryNames.Parse(file.Name) is not null);
        return [.. kept.OrderBy(file => file.Name, StringComparer.Ordinal)];
    }

    [LoggerMessage(LogLevel.Warning, "the history gets a gap, because {File} cannot be kept: {Reason}")]
    private static partial void LogGap(ILogger logger, string file, string reason);

    [LoggerMessage(LogLevel.Warning, "the history gets a gap until its old files can be deleted: {Reason}")]
    private static partial void LogNotTrimmed(ILogger logger, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "the history loses its oldest files early: the disk has {Free} MiB free, and the node needs {Reserved} MiB")]
    private static partial void LogShortOfSpace(ILogger logger, long free, long reserved);
}
