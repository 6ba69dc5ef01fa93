using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// The calls for files that .NET lacks. It cannot flush a directory, or the data of a file alone, and it ignores the
/// errors of <c>flock</c>.
/// </summary>
internal static partial class UnixFile
{
    private const int NoSuchFile = 2;
    private const int Interrupted = 4;
    private const int WouldBlockOnLinux = 11;
    private const int WouldBlockOnMac = 35;
    private const int InvalidArgument = 22;
    private const int WrongDevice = 25;
    private const int NotSupportedOnMac = 45;
    private const int FullSyncOnMac = 51;
    private const int ExclusiveWithoutWaiting = 2 | 4;
    private const int PunchHoleAndKeepSize = 2 | 1;
    private const int WithoutWaiting = 8;
    private const int WaitWriteAndWait = 1 | 2 | 4;
    private const int CloseOnExecOnLinux = 0x80000;
    private const int CloseOnExecOnMac = 0x1000000;
    private const int WorkingDirectory = -100;
    private const uint WithInode = 0x100;
    private const uint GetAttributes = 0x80086601;
    private const uint SetAttributes = 0x40086602;
    private const long Compressed = 0x4 | 0x400;
    private const long NoCopyOnWrite = 0x00800000;

    /// <summary>Whether this system has <see cref="WriteBack"/>.</summary>
    public static bool CanWriteBack => OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>The flags for reading. A child that inherited a file would keep it after its deletion.</summary>
    private static int ReadOnly => OperatingSystem.IsMacOS() ? CloseOnExecOnMac : CloseOnExecOnLinux;

    /// <summary>Makes the content and the length of a file durable.</summary>
    /// <exception cref="IOException">
    /// The flush failed. The data may be lost, even if a later flush succeeds.
    /// </exception>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        // Do not use fsync. On macOS it leaves the data in the drive's cache. On Linux it often writes the file's time
        // stamp too, which costs a second write.
        while ((OperatingSystem.IsMacOS() ? FullSync(file) : DataSync(file)) != 0)
            ThrowUnlessInterrupted("flush", path);
    }

    /// <summary>Makes the names in a directory durable.</summary>
    /// <exception cref="IOException">The directory could not be opened or flushed.</exception>
    public static void FlushDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            WindowsDirectory.Flush(directory);
            return;
        }

        int descriptor;
        while ((descriptor = Open(directory, ReadOnly)) < 0)
            ThrowUnlessInterrupted("open the directory", directory);
        try
        {
            using var handle = new SafeFileHandle(descriptor, ownsHandle: false);
            while ((OperatingSystem.IsMacOS() ? FullSync(handle) : Sync(descriptor)) != 0)
                ThrowUnlessInterrupted("flush the directory", directory);
        }
        finally
        {
            _ = Close(descriptor);
        }
    }

    /// <summary>
    /// Locks an open file against other processes. Does nothing on Windows, where opening the file locks it.
    /// </summary>
    /// <exception cref="IOException">
    /// Another process has locked the file, or the file system does not support locks.
    /// </exception>
    public static void Lock(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
            return;
        while (Lock(file, ExclusiveWithoutWaiting) != 0)
            ThrowUnlessInterrupted("lock", path);
    }

    /// <summary>Opens a file, even if it is locked; <see langword="null"/> on Windows, or if that fails.</summary>
    public static SafeFileHandle? TryOpen(string path) =>
        !OperatingSystem.IsWindows() && Open(path, ReadOnly) is >= 0 and var descriptor
            ? new SafeFileHandle(descriptor, ownsHandle: true)
            : null;

    /// <summary>Opens a file of an open directory for reading, whatever the path of that directory is by now.</summary>
    /// <exception cref="FileNotFoundException">The file or the directory is deleted.</exception>
    /// <exception cref="IOException">The file cannot be opened for another reason.</exception>
    public static SafeFileHandle OpenIn(SafeFileHandle directory, string name)
    {
        int descriptor;
        while ((descriptor = OpenAt(directory, name, ReadOnly)) < 0)
        {
            if (Marshal.GetLastPInvokeError() == NoSuchFile)
                throw new FileNotFoundException($"There is no file {name}.", name);
            ThrowUnlessInterrupted("open", name);
        }

        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>What identifies a file on Linux; <see langword="null"/> if the system does not say it.</summary>
    /// <exception cref="EntryPointNotFoundException">The C library is too old.</exception>
    public static (ulong Device, ulong Inode)? InodeOf(string path) =>
        Stat(WorkingDirectory, path, flags: 0, WithInode, out var status) == 0 && (status.Mask & WithInode) != 0
            ? (status.Device, status.Inode)
            : null;

    /// <summary>Writes the changed pages of a range. It makes nothing durable, and ignores errors.</summary>
    public static void WriteBack(SafeFileHandle file, long offset, long length) =>
        _ = SyncRange(file, offset, length, WaitWriteAndWait);

    /// <summary>Reads a part of a file if the system has it in memory, and can say so.</summary>
    public static unsafe bool TryReadCached(SafeFileHandle file, long offset, Span<byte> destination)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess)
            return false;
        fixed (byte* start = destination)
            return ReadVector(file, [(nint)start, destination.Length], 1, offset, WithoutWaiting) == destination.Length;
    }

    /// <summary>Frees the blocks of a part of a file. Where that is impossible, they stay.</summary>
    public static void PunchHole(SafeFileHandle file, long offset, long length)
    {
        if (OperatingSystem.IsLinux() && Environment.Is64BitProcess)
            _ = Allocate(file, PunchHoleAndKeepSize, offset, length);
    }

    /// <summary>
    /// Lets writes to an empty file reuse its blocks later, as <c>chattr +C</c> does. Call it only on Linux for x64 and
    /// ARM64, whose numbers these are. Where that is impossible, the file stays as it is.
    /// </summary>
    public static void DisableCopyOnWrite(SafeFileHandle file)
    {
        var attributes = 0L;
        if (ControlDevice(file, GetAttributes, ref attributes) != 0)
            return;
        // A file cannot have this attribute and one about compression.
        attributes = (attributes & ~Compressed) | NoCopyOnWrite;
        _ = ControlDevice(file, SetAttributes, ref attributes);
    }

    /// <summary>Whether a file could not be opened or locked because another process has locked it.</summary>
    public static bool IsInUse(Exception failure) =>
        failure.HResult is WouldBlockOnLinux or WouldBlockOnMac or SharingViolation.Code;

    /// <summary>Whether an error of <c>F_FULLFSYNC</c> only says that the file system lacks it.</summary>
    internal static bool LacksFullSync(int error) => error is NotSupportedOnMac or WrongDevice or InvalidArgument;

    /// <summary>Some file systems of macOS, such as network shares, offer only <c>fsync</c>.</summary>
    private static int FullSync(SafeFileHandle file)
    {
        var result = Control(file, FullSyncOnMac);
        return result != 0 && LacksFullSync(Marshal.GetLastPInvokeError()) ? Sync(file) : result;
    }

    private static void ThrowUnlessInterrupted(string what, string path)
    {
        if (Marshal.GetLastPInvokeError() != Interrupted)
            throw new IOException(
                $"Cannot {what} {path}: {Marshal.GetLastPInvokeErrorMessage()}", Marshal.GetLastPInvokeError());
    }

    [LibraryImport("libc", EntryPoint = "fallocate")]
    private static partial int Allocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "preadv2")]
    private static partial nint ReadVector(
        SafeFileHandle file, ReadOnlySpan<nint> startAndLength, int buffers, long offset, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int ControlDevice(SafeFileHandle file, nuint request, ref long argument);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int SyncRange(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int DataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "openat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenAt(SafeFileHandle directory, string name, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(int descriptor);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    private static partial int Close(int descriptor);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Stat(int directory, string path, int flags, uint mask, out FileStatus status);

    /// <summary>Linux's <c>struct statx</c>, which has the same layout on all processors.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct FileStatus
    {
        [FieldOffset(0)]
        public uint Mask;

        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(136)]
        public ulong Device;
    }
}
