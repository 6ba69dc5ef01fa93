using Microsoft.Win32.SafeHandles;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Deletes a file without waiting until its space is free, which takes time in proportion to its size. Unix frees it
/// when the last handle is closed, so another thread closes that.
/// </summary>
internal static class LargeFile
{
    /// <summary>A disk may need a millisecond for each MiB. A segment of the log is large.</summary>
    private const long LeastBytes = 4 << 20;

    /// <summary>Removes the name of a file at once.</summary>
    /// <param name="path">The file. It may be small or absent.</param>
    /// <param name="delete">Deletes the file, and closes its other handles.</param>
    /// <param name="freeing">Closes the last handle.</param>
    /// <returns>Completes when the space is free; <see langword="null"/> if it is free already.</returns>
    public static Task? Delete(string path, Action delete, TaskScheduler freeing)
    {
        var last = KeepIfLarge(path);
        try
        {
            delete();
        }
        catch
        {
            last?.Dispose();
            throw;
        }

        return last is null
            ? null
            : Task.Factory.StartNew(last.Dispose, CancellationToken.None, TaskCreationOptions.LongRunning, freeing);
    }

    private static SafeFileHandle? KeepIfLarge(string path) =>
        new FileInfo(path) is { Exists: true, Length: >= LeastBytes } ? UnixFile.TryOpen(path) : null;
}
