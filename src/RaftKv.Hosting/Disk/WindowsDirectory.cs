using System.Runtime.Versioning;

namespace RaftKv.Hosting.Disk;

/// <summary>Flushes a directory as etcd does: with <c>FlushFileBuffers</c> on a handle for writing.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsDirectory
{
    /// <summary><c>FILE_FLAG_BACKUP_SEMANTICS</c>. Without it, <c>CreateFile</c> opens no directory.</summary>
    private const FileOptions BackupSemantics = (FileOptions)0x02000000;

    private const int InvalidFunction = unchecked((int)0x80070001);
    private const int NotSupported = unchecked((int)0x80070032);

    /// <summary>Makes the names in a directory durable.</summary>
    /// <exception cref="IOException">The directory could not be opened or flushed.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not create files in it.</exception>
    public static void Flush(string directory)
    {
        using var handle = HeldFiles.Open(() => File.OpenHandle(
            directory, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, BackupSemantics));
        try
        {
            RandomAccess.FlushToDisk(handle);
        }
        catch (IOException failure) when (failure.HResult is InvalidFunction or NotSupported)
        {
            // A network share may lack this call. Then its server decides when names are durable.
        }
    }
}
