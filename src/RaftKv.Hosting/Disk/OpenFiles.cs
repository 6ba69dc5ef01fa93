using Microsoft.Win32.SafeHandles;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// The open files of a disk, by their paths. If a copy takes the place of one, writes still go to the original, which
/// the next start does not read. Use it on the disk thread only.
/// </summary>
internal sealed class OpenFiles
{
    private List<(string Path, SafeFileHandle Handle)> _files = [];

    public void Add(string path, SafeFileHandle handle)
    {
        _files.RemoveAll(file => file.Handle.IsClosed);
        _files.Add((path, handle));
    }

    public void Rename(string from, string to)
    {
        Remove(to);
        _files = _files.ConvertAll(file => file.Path == from ? (to, file.Handle) : file);
    }

    public void Remove(string path) => _files.RemoveAll(file => file.Path == path);

    /// <summary>Whether a path certainly leads to another file than the open one. This works on Linux only.</summary>
    public bool IsReplaced(string path) => _files.Exists(file => file.Path == path && IsReplaced(path, file.Handle));

    /// <inheritdoc cref="IsReplaced(string)"/>
    public static bool IsReplaced(string path, SafeFileHandle handle)
    {
        if (!OperatingSystem.IsLinux())
            return false;
        try
        {
            // The simulator of programs has no such links, so it never meets statx, which it forbids.
            var link = new FileInfo($"/proc/self/fd/{handle.DangerousGetHandle()}");
            return !handle.IsClosed && link.LinkTarget is { } target && target != path
                && UnixFile.InodeOf(link.FullName) is { } open && UnixFile.InodeOf(path) is { } named && open != named;
        }
        catch (Exception failure)
            when (failure is IOException or UnauthorizedAccessException or EntryPointNotFoundException)
        {
            return false;
        }
    }
}
