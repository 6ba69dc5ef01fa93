using Microsoft.Win32.SafeHandles;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Gives back the blocks that XFS reserves beyond the end of a growing file. They can be as many as the file has, and
/// stay while it is open. The node would take them for another program's, and refuse writes that fit.
/// </summary>
internal static class Preallocation
{
    /// <summary>Cuts a file to its own length. No other thread may write to it meanwhile.</summary>
    public static void Free(SafeFileHandle file)
    {
        try
        {
            RandomAccess.SetLength(file, RandomAccess.GetLength(file));
        }
        catch (IOException)
        {
            // The content is unchanged, and XFS frees the blocks itself before it reports a full disk.
        }
    }
}
