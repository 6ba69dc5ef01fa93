using System.Runtime.InteropServices;

namespace RaftKv.Hosting.Disk;

/// <summary>The file systems that need a treatment of their own, by their numbers in Linux's <c>magic.h</c>.</summary>
internal enum VolumeKind : uint
{
    Unknown = 0,
    Ext = 0xEF53,
    Xfs = 0x58465342,
    Btrfs = 0x9123683E,

    /// <summary>It reports the space of the file system below it, but not which one that is.</summary>
    Overlay = 0x794C7630,
}

/// <summary>The file system of a directory, as <c>df</c> sees it.</summary>
/// <param name="Kind">Its type. Only Linux tells it.</param>
/// <param name="TotalBytes">Its size; 0 if the system does not say it.</param>
/// <param name="FreeBytes">The free bytes, with the reserve of root.</param>
/// <param name="AvailableBytes">The free bytes for every user.</param>
internal readonly partial record struct Volume(VolumeKind Kind, long TotalBytes, long FreeBytes, long AvailableBytes)
{
    /// <summary>Whether <see cref="LinuxFigures"/> has the layout of this system, with glibc or with musl.</summary>
    private static bool HasLinuxFigures =>
        OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    /// <summary>Measures the file system. All figures are 0 if that fails.</summary>
    /// <remarks>
    /// <see cref="DriveInfo"/> is right only on macOS. On Linux it multiplies by the preferred size of a transfer,
    /// which is 256 blocks on virtiofs. On Windows it measures the drive letter, and not a volume in a folder.
    /// </remarks>
    public static Volume Of(string directory)
    {
        if (HasLinuxFigures)
            return StatFileSystem(directory, out var figures) == 0 ? figures.ToVolume() : default;
        if (OperatingSystem.IsWindows())
        {
            // The name of a network share needs the last backslash.
            var folder = Path.EndsInDirectorySeparator(directory) ? directory : directory + @"\";
            if (GetDiskFreeSpaceEx(folder, out var available, out var total, out var free))
                return new Volume(VolumeKind.Unknown, total, free, available);
        }

        try
        {
            var drive = new DriveInfo(directory);
            return new Volume(VolumeKind.Unknown, drive.TotalSize, drive.TotalFreeSpace, drive.AvailableFreeSpace);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return default;
        }
    }

    /// <summary>The call behind <c>statvfs</c>. It has the same figures, and also the type.</summary>
    [LibraryImport("libc", EntryPoint = "statfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatFileSystem(string path, out LinuxFigures figures);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpaceEx(string folder, out long available, out long total, out long free);

    /// <summary>Linux's <c>struct statfs</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 120)]
    internal struct LinuxFigures
    {
        [FieldOffset(0)]
        public VolumeKind Kind;

        /// <summary><c>f_bsize</c>.</summary>
        [FieldOffset(8)]
        public long TransferBytes;

        [FieldOffset(16)]
        public long Blocks;

        [FieldOffset(24)]
        public long FreeBlocks;

        [FieldOffset(32)]
        public long AvailableBlocks;

        /// <summary><c>f_frsize</c>. Some file systems leave it 0.</summary>
        [FieldOffset(72)]
        public long BlockBytes;

        public readonly Volume ToVolume()
        {
            var unit = BlockBytes > 0 ? BlockBytes : TransferBytes;
            return new Volume(Kind, Blocks * unit, FreeBlocks * unit, AvailableBlocks * unit);
        }
    }
}
