using Microsoft.Win32.SafeHandles;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A directory whose files can be found after it was renamed. Windows needs no handle for that, because it renames no
/// directory with an open file.
/// </summary>
internal sealed class OpenDirectory(string path) : IDisposable
{
    private readonly SafeFileHandle? _handle = UnixFile.TryOpen(path);

    /// <summary>Whether a file is certainly gone, or shorter than this. An error proves nothing.</summary>
    public bool HasLost(string name, long bytes)
    {
        try
        {
            var file = new FileInfo(Path.Combine(path, name));
            if (file.Exists && file.Length >= bytes)
                return false;
            using var found = _handle is null
                ? File.OpenHandle(file.FullName, share: FileShare.ReadWrite | FileShare.Delete)
                : UnixFile.OpenIn(_handle, name);
            return RandomAccess.GetLength(found) < bytes;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure is FileNotFoundException;
        }
    }

    /// <exception cref="IOException">The path leads to another directory by now.</exception>
    public void RequireInPlace()
    {
        if (_handle is not null && OpenFiles.IsReplaced(path, _handle))
            throw new IOException($"Another directory has replaced {path} since the start, and stays as it is.");
    }

    public void Dispose() => _handle?.Dispose();
}
