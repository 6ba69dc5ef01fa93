using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The functions through which SQLite reaches its operating system: <c>sqlite3_vfs</c> and <c>sqlite3_io_methods</c>.
/// They convert their arguments and call <see cref="SqliteFiles"/>.
/// </summary>
internal static unsafe class SqliteVfs
{
    /// <summary>Version 2 has a write-ahead log, but no memory-mapped files.</summary>
    private const int FileMethodsVersion = 2;
    private const long UnixEpochInJulianMilliseconds = 210_866_760_000_000;

    private static readonly void** _fileMethods = ProcessSqlite.Table(
        (void*)FileMethodsVersion, (delegate* unmanaged<nint, int>)&Close,
        (delegate* unmanaged<nint, byte*, int, long, int>)&Read,
        (delegate* unmanaged<nint, byte*, int, long, int>)&Write, (delegate* unmanaged<nint, long, int>)&Truncate,
        (delegate* unmanaged<nint, int>)&Sync, (delegate* unmanaged<nint, long*, int>)&FileSize,
        (delegate* unmanaged<nint, int, int>)&Lock, (delegate* unmanaged<nint, int, int>)&Unlock,
        (delegate* unmanaged<nint, int*, int>)&CheckReservedLock, (delegate* unmanaged<int>)&FileControl,
        (delegate* unmanaged<int>)&SectorSize, (delegate* unmanaged<int>)&DeviceCharacteristics,
        (delegate* unmanaged<nint, int, int, int, nint*, int>)&ShmMap,
        (delegate* unmanaged<nint, int, int, int, int>)&ShmLock, (delegate* unmanaged<int>)&Succeed,
        (delegate* unmanaged<nint, int>)&ShmUnmap);

    private static SqliteFiles Files => ProcessSqlite.Current.Files;

    /// <summary>
    /// Overwrites the functions of each VFS that would reach the real system. Their names keep working, and so do those
    /// that build on them, such as <c>memdb</c>.
    /// </summary>
    /// <param name="first">The head of SQLite's list.</param>
    public static void Replace(void** first)
    {
        const int Next = 2, Name = 3;
        for (var vfs = first; vfs is not null; vfs = (void**)vfs[Next])
        {
            if (!MemoryMarshal.CreateReadOnlySpanFromNullTerminated((byte*)vfs[Name]).StartsWith("unix"u8))
                continue;
            vfs[5] = (delegate* unmanaged<nint, byte*, void***, int, int*, int>)&Open;
            vfs[6] = (delegate* unmanaged<nint, byte*, int, int>)&Delete;
            vfs[7] = (delegate* unmanaged<nint, byte*, int, int*, int>)&Access;
            vfs[8] = (delegate* unmanaged<nint, byte*, int, byte*, int>)&FullPathname;
            vfs[9] = (delegate* unmanaged<nint>)&DlOpen;
            vfs[10] = (delegate* unmanaged<nint, int, byte*, void>)&DlError;
            vfs[13] = (delegate* unmanaged<nint, int, byte*, int>)&Randomness;
            vfs[14] = (delegate* unmanaged<nint, int, int>)&Sleep;
            vfs[16] = (delegate* unmanaged<int>)&Succeed; // xGetLastError
            vfs[17] = (delegate* unmanaged<nint, long*, int>)&CurrentTimeInt64;
        }
    }

    /// <summary>Stands for each function that has nothing to do.</summary>
    [UnmanagedCallersOnly]
    public static int Succeed() => SqliteResult.Ok;

    /// <summary>
    /// Runs a call that may block. No exception may pass through native code, so the threads of an ended process get
    /// errors until they have left SQLite.
    /// </summary>
    private static int Blocking(Func<int> call)
    {
        using var outside = HookTable.Leave();
        try
        {
            ProgramProcess.Current.ThrowIfEnded();
            return call();
        }
        catch (ProcessEndedException)
        {
            return SqliteResult.InputOutput;
        }
    }

    private static bool TryWrite(string text, byte* buffer, int size) =>
        Encoding.UTF8.TryGetBytes(text + '\0', new Span<byte>(buffer, size), out _);

    [UnmanagedCallersOnly]
    private static int Open(nint vfs, byte* path, void*** file, int flags, int* granted)
    {
        var result = Blocking(() => Files.Open((nint)file, Marshal.PtrToStringUTF8((nint)path), flags));
        *file = result == SqliteResult.Ok ? _fileMethods : null;
        if (granted is not null)
            *granted = flags;
        return result;
    }

    [UnmanagedCallersOnly]
    private static int Delete(nint vfs, byte* path, int flushesFolder) =>
        Blocking(() => Files.Delete(FileCalls.Text(path), flushesFolder != 0));

    [UnmanagedCallersOnly]
    private static int Access(nint vfs, byte* path, int question, int* answer) => Blocking(() =>
    {
        *answer = Files.Has(FileCalls.Text(path), countsEmptyFile: question != 0) ? 1 : 0;
        return SqliteResult.Ok;
    });

    [UnmanagedCallersOnly]
    private static int FullPathname(nint vfs, byte* path, int size, byte* full) => Blocking(() =>
        TryWrite(Path.GetFullPath(FileCalls.Text(path), ProgramProcess.Current.Files.WorkingFolder), full, size)
            ? SqliteResult.Ok
            : SqliteResult.CannotOpen);

    [UnmanagedCallersOnly]
    private static nint DlOpen() => 0;

    [UnmanagedCallersOnly]
    private static void DlError(nint vfs, int size, byte* message) =>
        TryWrite("the simulator does not load extensions of SQLite", message, size);

    [UnmanagedCallersOnly]
    private static int Randomness(nint vfs, int length, byte* bytes)
    {
        ProgramProcess.Current.NativeRandom.Fill(new Span<byte>(bytes, length));
        return length;
    }

    [UnmanagedCallersOnly]
    private static int Sleep(nint vfs, int microseconds) => Blocking(() =>
    {
        new Waiter(ProgramProcess.Current).Wait(microseconds * TimeSpan.TicksPerMicrosecond);
        return microseconds;
    });

    [UnmanagedCallersOnly]
    private static int CurrentTimeInt64(nint vfs, long* time)
    {
        *time = UnixEpochInJulianMilliseconds + ProgramProcess.Current.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        return SqliteResult.Ok;
    }

    [UnmanagedCallersOnly]
    private static int Close(nint file) => Files.Close(file);

    [UnmanagedCallersOnly]
    private static int Read(nint file, byte* bytes, int length, long offset) =>
        Blocking(() => Files.Read(file, offset, new Span<byte>(bytes, length)));

    [UnmanagedCallersOnly]
    private static int Write(nint file, byte* bytes, int length, long offset) =>
        Blocking(() => Files.Write(file, offset, new Span<byte>(bytes, length)));

    [UnmanagedCallersOnly]
    private static int Truncate(nint file, long length) => Blocking(() => Files.Truncate(file, length));

    [UnmanagedCallersOnly]
    private static int Sync(nint file) => Blocking(() => Files.Flush(file));

    [UnmanagedCallersOnly]
    private static int FileSize(nint file, long* size)
    {
        *size = Files.LengthOf(file);
        return SqliteResult.Ok;
    }

    [UnmanagedCallersOnly]
    private static int Lock(nint file, int level) =>
        Files.LocksOf(file).TryLock(file, (SqliteLocks.Level)level) ? SqliteResult.Ok : SqliteResult.Busy;

    [UnmanagedCallersOnly]
    private static int Unlock(nint file, int level)
    {
        Files.LocksOf(file).Unlock(file, (SqliteLocks.Level)level);
        return SqliteResult.Ok;
    }

    [UnmanagedCallersOnly]
    private static int CheckReservedLock(nint file, int* isReserved)
    {
        *isReserved = Files.LocksOf(file).HasWriter ? 1 : 0;
        return SqliteResult.Ok;
    }

    [UnmanagedCallersOnly]
    private static int FileControl() => SqliteResult.NotFound;

    [UnmanagedCallersOnly]
    private static int SectorSize() => 4096;

    /// <summary>SQLITE_IOCAP_POWERSAFE_OVERWRITE, as on Linux: a power loss changes only written bytes.</summary>
    [UnmanagedCallersOnly]
    private static int DeviceCharacteristics() => 0x1000;

    [UnmanagedCallersOnly]
    private static int ShmMap(nint file, int region, int bytes, int extends, nint* memory)
    {
        *memory = Files.LocksOf(file).MapIndex(file, region, extends != 0 ? bytes : null);
        return SqliteResult.Ok;
    }

    [UnmanagedCallersOnly]
    private static int ShmLock(nint file, int first, int count, int flags)
    {
        const int Release = 1, Shared = 4;
        var (locks, slots) = (Files.LocksOf(file), ((1 << count) - 1) << first);
        if ((flags & Release) != 0)
            locks.UnlockIndex(file, slots);
        else if (!locks.TryLockIndex(file, slots, isShared: (flags & Shared) != 0))
            return SqliteResult.Busy;
        return SqliteResult.Ok;
    }

    [UnmanagedCallersOnly]
    private static int ShmUnmap(nint file)
    {
        Files.LocksOf(file).UnmapIndex(file);
        return SqliteResult.Ok;
    }
}
