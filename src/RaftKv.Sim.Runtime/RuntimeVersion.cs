namespace RaftKv.Sim.Runtime;

/// <summary>
/// The hooks and native functions that differ between major versions of .NET. <see cref="MethodHook"/> and
/// <see cref="SystemCalls"/> list those that all versions have.
/// </summary>
/// <param name="Major">The version.</param>
/// <param name="CardBytes">The size of the structure in which <c>libSystem.Native</c> describes a network card.</param>
/// <param name="Hooks">Its own methods of the core library.</param>
/// <param name="Simulated">Its own native functions that the simulator answers, separated by white space.</param>
/// <param name="Harmless">Those that go to the operating system.</param>
/// <param name="Forbidden">Those that fail the seed.</param>
internal sealed record RuntimeVersion(
    int Major, int CardBytes, IReadOnlyList<MethodHook> Hooks, string Simulated, string Harmless, string Forbidden)
{
    private const string Threading = "System.Threading.";
    private const string Waits = Threading + "WaitSubsystem";

    /// <summary>The versions that the simulator can run on, oldest first.</summary>
    public static IReadOnlyList<RuntimeVersion> All { get; } =
    [
        new(
            Major: 11,
            CardBytes: 56,
            Hooks:
            [
                new(Threading + "ObjectHeader", "AcquireThinLock", "Object", "MonitorEnter"),
                new(Threading + "ObjectHeader", "TryAcquireThinLock", "Object Int32", "MonitorTryEnterFor"),
                new(Waits, "CreateNamedMutex", "Boolean String Boolean Boolean&", "CreateNamedMutex"),
                new(Waits, "OpenNamedMutex", "String Boolean SafeWaitHandle&", "OpenNamedMutex"),
                new(Waits, "Wait", "IntPtr Int32 Boolean", "WaitForOne"),
                new(Waits, "Wait", "ReadOnlySpan`1 Boolean Int32", "WaitForSeveral"),
                new(Waits, "SignalAndWait", "IntPtr IntPtr Int32", "SignalAndWait"),
                new(Waits, "SetEvent", "IntPtr", "SetManagedEvent"),
                new(Waits, "ReleaseMutex", "IntPtr", "ReleaseManagedMutex"),
                new(Waits, "ReleaseSemaphore", "IntPtr Int32", "ReleaseManagedSemaphore"),
                new(Waits + "/ThreadWaitInfo", "Sleep", "Int32 Boolean", "ThreadSleep"),
            ],
            Simulated: "FileSystemSupportsLocking ReadFromNonblocking WriteToNonblocking CryptoNative_SslEncrypt",
            Harmless: """
                LoadLibrary GetLoadLibraryError GetProcAddress FreeLibrary
                GetPlatformSIGSTOP IsAtomicNonInheritablePipeCreationSupported LowLevelMonitor_TimedWait
                LowLevelFutex_WaitOnAddress LowLevelFutex_WaitOnAddressTimeout LowLevelFutex_WakeByAddressSingle
                LowLevelCrossProcessMutex_Size
                """,
            Forbidden: """
                ReadV WriteV GetSid OpenAt MkDirAt UnlinkAt
                LowLevelCrossProcessMutex_Init LowLevelCrossProcessMutex_Destroy
                LowLevelCrossProcessMutex_Acquire LowLevelCrossProcessMutex_Release
                LowLevelCrossProcessMutex_IsAbandoned LowLevelCrossProcessMutex_SetAbandoned
                LowLevelCrossProcessMutex_GetOwnerProcessAndThreadId
                LowLevelCrossProcessMutex_SetOwnerProcessAndThreadId
                CryptoNative_EvpPKeyGenerateByEcCurveOid CryptoNative_X25519GenerateKey
                """),
    ];

    /// <summary>Returns a version; for an unknown one the newest, from which it differs least.</summary>
    public static RuntimeVersion Of(int major) => All.FirstOrDefault(version => version.Major == major) ?? All[^1];
}
