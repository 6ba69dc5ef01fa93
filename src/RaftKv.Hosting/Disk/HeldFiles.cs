using System.Diagnostics;
using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Operations that Windows refuses while another program, such as a virus scanner, holds a file open. Most programs do
/// that only for a moment, so these methods wait for them. Other systems refuse nothing, and never wait.
/// </summary>
internal static class HeldFiles
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Opens a file or a directory.</summary>
    public static T Open<T>(Func<T> open)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return open();
            }
            catch (IOException failure)
                when (SharingViolation.IsCauseOf(failure) && Stopwatch.GetElapsedTime(began) < _patience)
            {
                Thread.Sleep(_pause);
            }
        }
    }

    /// <summary>Renames a file, and replaces any file with the new name.</summary>
    public static void Rename(string from, string to) => Change(to, () => File.Move(from, to, overwrite: true));

    /// <summary>Deletes a file if it exists.</summary>
    public static void Delete(string path) => Change(path, () => File.Delete(path));

    /// <summary>Deletes a file if it exists, and does not wait.</summary>
    /// <param name="path">The file.</param>
    /// <param name="mustVanish">Whether it is a failure if the name stays until the file's last handle closes.</param>
    /// <exception cref="IOException">If the file is held, this is a <see cref="SharingViolation"/>.</exception>
    public static void DeleteNow(string path, bool mustVanish)
    {
        ChangeNow(path, () => File.Delete(path));
        if (mustVanish && OperatingSystem.IsWindows() && File.Exists(path))
            throw new IOException($"Cannot delete {path}: another program holds it open.", SharingViolation.Code);
    }

    private static void Change(string path, Action change) => Open(() =>
    {
        ChangeNow(path, change);
        return true;
    });

    /// <summary>Windows also says "access denied": if it must replace an open file, or delete a mapped one.</summary>
    private static void ChangeNow(string path, Action change)
    {
        try
        {
            change();
        }
        catch (UnauthorizedAccessException) when (OperatingSystem.IsWindows() && File.Exists(path))
        {
            throw new IOException(
                $"Access to {path} is denied: another program holds it open, or it is protected.",
                SharingViolation.Code);
        }
    }
}
