using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>The system calls on real files, for those that a program only reads.</summary>
internal static unsafe class RealFiles
{
    private const string Library = "libSystem.Native";

    [DllImport(Library, EntryPoint = "SystemNative_Open")]
    public static extern nint Open(byte* path, int flags, int mode);

    [DllImport(Library, EntryPoint = "SystemNative_Close")]
    public static extern int Close(nint descriptor);

    [DllImport(Library, EntryPoint = "SystemNative_Read")]
    public static extern int Read(nint descriptor, byte* buffer, int length);

    [DllImport(Library, EntryPoint = "SystemNative_PRead")]
    public static extern int PRead(nint descriptor, byte* buffer, int length, long offset);

    [DllImport(Library, EntryPoint = "SystemNative_MMap")]
    public static extern nint MMap(nint address, ulong length, int protection, int flags, nint descriptor, long offset);

    [DllImport(Library, EntryPoint = "SystemNative_LSeek")]
    public static extern long LSeek(nint descriptor, long offset, int whence);

    [DllImport(Library, EntryPoint = "SystemNative_FStat")]
    public static extern int FStat(nint descriptor, FileState* state);

    [DllImport(Library, EntryPoint = "SystemNative_Stat")]
    public static extern int Stat(byte* path, FileState* state);

    [DllImport(Library, EntryPoint = "SystemNative_LStat")]
    public static extern int LStat(byte* path, FileState* state);

    [DllImport(Library, EntryPoint = "SystemNative_ReadLink")]
    public static extern int ReadLink(byte* path, byte* buffer, int length);

    [DllImport(Library, EntryPoint = "SystemNative_RealPath")]
    public static extern nint RealPath(byte* path);

    [DllImport(Library, EntryPoint = "SystemNative_OpenDir")]
    public static extern nint OpenDir(byte* path);

    [DllImport(Library, EntryPoint = "SystemNative_ReadDir")]
    public static extern int ReadDir(nint handle, FileCalls.Entry* entry);

    [DllImport(Library, EntryPoint = "SystemNative_CloseDir")]
    public static extern int CloseDir(nint handle);
}

/// <summary>The state of a file, as <c>libSystem.Native</c> returns it.</summary>
internal struct FileState
{
    public int Flags;
    public int Mode;
    public uint User;
    public uint Group;
    public long Size;
    public long AccessSeconds;
    public long AccessNanoseconds;
    public long ChangeSeconds;
    public long ChangeNanoseconds;
    public long StatusSeconds;
    public long StatusNanoseconds;
    public long BirthSeconds;
    public long BirthNanoseconds;
    public long Device;
    public long RealDevice;
    public long Number;
    public uint UserFlags;
}
