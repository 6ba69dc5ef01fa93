using Microsoft.Win32.SafeHandles;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Deletes a file without waiting until its space is free, which takes time in proportion to its size. Unix frees it
/// when the last handle is closed, so another thread closes that.
/// </summary>
internal static class LargeFile
{
    private const long LeastBytes = 32 << 20;

    /// <summary>Removes the name of a file at once.</summary>
    /// <param name="path">The file. It may be small or absent.</param>
    /// <param name="delete">Deletes the file, and closes its other handles.</param>
    /// <param name="freeing">Closes the last handle.</param>
    /// <returns>Completes when the space is free.</returns>
    public static Task Delete(string path, Action delete, TaskScheduler freeing)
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
            ? Task.CompletedTask
            : Task.Factory.StartNew(last.Dispose, CancellationToken.None, TaskCreationOptions.LongRunning, freeing);
    }

    private static SafeFileHandle? KeepIfLarge(string path) =>
        new FileInfo(path) is { Exists: true, Length: >= LeastBytes } ? UnixFile.TryOpen(path) : null;
}
