using Microsoft.Data.Sqlite;

namespace Samples;

/// <summary>Waits out a full disk.</summary>
/// <param name="path">A file on that disk.</param>
internal sealed class DiskSpace(string path)
{
    private const int SqliteFull = 13;
    private const int SqliteCannotOpen = 14;
    private const int SqliteCannotGrowIndex = 4874;
    private const int UnixFull = 28;
    private const int WindowsFull = unchecked((int)0x80070070);

    private volatile bool _isAwaited;

    /// <summary>Whether a step waits. Any thread may read it.</summary>
    public bool IsAwaited => _isAwaited;

    /// <summary>Repeats a step until the disk has room for it. A failed attempt must do no harm.</summary>
    public async ValueTask RetryAsync(Action step, CancellationToken cancellationToken)
    {
        try
        {
            while (!TryRun(step))
            {
                _isAwaited = true;
                await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            }
        }
        finally
        {
            _isAwaited = false;
        }
    }

    private bool TryRun(Action step)
    {
        try
        {
            step();
            return true;
        }
        catch (Exception failure) when (IsLackOfSpace(failure))
        {
            return false;
        }
    }

    private bool IsLackOfSpace(Exception failure) => failure switch
    {
        SqliteException { SqliteErrorCode: SqliteFull } => true,
        SqliteException { SqliteExtendedErrorCode: SqliteCannotGrowIndex } => true,
        // SQLite does not say why it could not create a file.
        SqliteException { SqliteErrorCode: SqliteCannotOpen } =>
            new DriveInfo(Path.GetDirectoryName(Path.GetFullPath(path))!).AvailableFreeSpace < 1 << 20,
        IOException { HResult: UnixFull or WindowsFull } => true,
        _ => false,
    };
}
