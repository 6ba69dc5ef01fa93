using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>Linux's numbers of errors.</summary>
internal static partial class SystemError
{
    public const int NotPermitted = 1;
    public const int NoSuchFile = 2;
    public const int BadDescriptor = 9;
    public const int TryAgain = 11;
    public const int AccessDenied = 13;
    public const int Busy = 16;
    public const int Exists = 17;
    public const int NotADirectory = 20;
    public const int IsADirectory = 21;
    public const int InvalidArgument = 22;
    public const int InputOutput = 5;
    public const int FileTooLarge = 27;
    public const int NoSpace = 28;
    public const int ReadOnly = 30;
    public const int NameTooLong = 36;
    public const int NotEmpty = 39;

    /// <summary>Sets the error of the current thread.</summary>
    /// <returns>-1, which says that there is one.</returns>
    public static int Set(int error)
    {
        SetErrNo(error);
        // For functions that a program declares with SetLastError: no real call will copy the error.
        Marshal.SetLastPInvokeError(error);
        return -1;
    }

    [DllImport("libSystem.Native", EntryPoint = "SystemNative_SetErrNo")]
    private static extern void SetErrNo(int error);
}
