namespace RaftKv.Hosting.Disk;

/// <summary>Measures how many more bytes this process can write to a directory.</summary>
internal sealed class FreeSpace(string directory)
{
    /// <summary>The result if the system does not say it. Then only a write finds out that the disk is full.</summary>
    public const long Unknown = long.MaxValue;

    // ext4 counts 2 % of its blocks as free, up to 16 MiB, but gives them not even to root. The size that it reports
    // lacks its own tables, so that is a larger part of it.
    private const long MostInternalBytes = 16 << 20;
    private const int InternalPart = 40;

    private const string UserMap = "/proc/self/uid_map";
    private const string Mounts = "/proc/self/mounts";

    /// <summary>Is set to 1 for a file system that grows on demand, and reports less space than it can give.</summary>
    public const string IgnoreVariable = "RAFTKV_IGNORE_FREE_SPACE";

    private readonly bool _isIgnored = Environment.GetEnvironmentVariable(IgnoreVariable) == "1";
    private bool? _mayUseReserve;

    /// <summary>Interprets the figures of a file system.</summary>
    /// <param name="total">Its size. That is 0 for ramfs, tmpfs without a limit, and some FUSE drivers.</param>
    /// <param name="available">The free bytes for every user.</param>
    /// <param name="reserved">The further free bytes, if this process may use the reserve of root.</param>
    public static long UsableBytes(long total, long available, long reserved)
    {
        if (total <= 0 || available < 0)
            return Unknown;
        var internalBytes = Math.Min(MostInternalBytes, total / InternalPart);
        return available + Math.Max(0, reserved - internalBytes);
    }

    /// <summary>Whether the file system of a path keeps its reserve for another user than root.</summary>
    /// <param name="mounts">The lines of <c>/proc/self/mounts</c>. A later mount hides an earlier one.</param>
    /// <param name="path">The full path.</param>
    public static bool IsReserveOfOtherUser(IEnumerable<string> mounts, string path)
    {
        var options = "";
        foreach (var line in mounts)
        {
            if (line.Split(' ') is not [_, var escaped, _, var ofMount, ..])
                continue;
            var point = escaped.Replace(@"\040", " ", StringComparison.Ordinal).TrimEnd('/');
            if ($"{path}/".StartsWith($"{point}/", StringComparison.Ordinal))
                options = ofMount;
        }

        return options.Split(',').Any(
            option => option.StartsWith("resuid=", StringComparison.Ordinal) && option != "resuid=0");
    }

    public long Measure()
    {
        if (_isIgnored)
            return Unknown;
        var volume = Volume.Of(directory);
        var reserved = volume.FreeBytes - volume.AvailableBytes;
        if (reserved > 0)
            _mayUseReserve ??= MayUseReserve(volume.Kind);
        return UsableBytes(volume.TotalBytes, volume.AvailableBytes, _mayUseReserve == true ? reserved : 0);
    }

    /// <summary>Other file systems, such as btrfs, count space as free that no file can get.</summary>
    private bool MayUseReserve(VolumeKind kind)
    {
        try
        {
            return kind is VolumeKind.Ext or VolumeKind.Overlay && IsRootOfMachine() && !IsReserveTaken();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>The root of a rootless container is an ordinary user for the file system.</summary>
    private static bool IsRootOfMachine()
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
            return false;
        return !File.Exists(UserMap)
            || File.ReadAllText(UserMap).Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["0", "0", ..];
    }

    private bool IsReserveTaken() =>
        File.Exists(Mounts) && IsReserveOfOtherUser(File.ReadLines(Mounts), Path.GetFullPath(directory));
}
