using System.Collections.Frozen;

namespace RaftKv.Sim.Runtime;

/// <summary>The ways to treat a system call of a simulated program.</summary>
internal enum CallTreatment
{
    /// <summary>The simulator answers the call.</summary>
    Simulated,

    /// <summary>The call goes to the operating system, because its result is the same in every run.</summary>
    Harmless,

    /// <summary>The call fails the seed, because the simulator cannot answer it.</summary>
    Forbidden,
}

/// <summary>
/// The native functions that the framework calls. All functions of <c>libSystem.Native</c>, the framework's door to the
/// operating system, are listed, without their prefix <c>SystemNative_</c>. Of other libraries, only those are listed
/// whose result would differ between runs. <see cref="RuntimeVersion"/> has those that not every version calls.
/// </summary>
internal static class SystemCalls
{
    private const string Prefix = "SystemNative_";

    private static readonly string[] _simulated = Names("""
        Open Close FStat Stat LStat Access PRead PReadV PWrite PWriteV Read Write LSeek FTruncate FAllocate PosixFAdvise
        FSync FLock LockFileRegion Unlink Rename MkDir RmDir OpenDir ReadDir CloseDir ReadLink ChMod
        FChMod UTimensat FUTimens CopyFile GetCwd ChDir MksTemps MkdTemp RealPath Link MMap
        INotifyInit INotifyAddWatch INotifyRemoveWatch GetSpaceInfoForMountPoint GetNetworkInterfaces
        Socket Bind Listen Accept Connect Connectx Send SendMessage Receive ReceiveMessage Poll Shutdown Disconnect
        GetSockName GetPeerName GetSocketErrorOption GetSocketType GetSockOpt SetSockOpt GetRawSockOpt SetRawSockOpt
        GetLingerOption SetLingerOption SetReceiveTimeout SetSendTimeout GetBytesAvailable
        TryChangeSocketEventRegistration FcntlSetIsNonBlocking FcntlGetIsNonBlocking FcntlGetFD FcntlSetFD
        GetHostEntryForName FreeHostEntry GetNameInfo GetHostName
        GetSystemTimeAsTicks GetTimestamp GetLowResolutionTimestamp GetBootTimeTicks GetPid SchedGetCpu
        GetCpuUtilization Kill
        GetNonCryptographicallySecureRandomBytes GetCryptographicallySecureRandomBytes
        EnablePosixSignalHandling DisablePosixSignalHandling SetPosixSignalHandler
        CryptoNative_GetRandomBytes CryptoNative_BioNewFile CryptoNative_SslWrite
        ThreadNative_YieldThread ObjectNative_GetHashCodeSlow
        """);

    /// <summary>Functions of the C library that programs call directly.</summary>
    private static readonly string[] _ofLibC = Names("""
        libc_open libc_close libc_fsync libc_fdatasync libc_flock libc_umask libc_eventfd libc__exit libc_write
        libc_fallocate libc_link libc_sync_file_range libc_statfs
        libc_epoll_create1 libc_epoll_ctl libc_epoll_wait
        """);

    private static readonly string[] _harmless = Names("""
        Malloc Calloc Realloc Free AlignedAlloc AlignedFree AlignedRealloc GetErrNo SetErrNo StrErrorR
        ConvertErrorPalToPlatform ConvertErrorPlatformToPal SNPrintF_1I SNPrintF_1S Log LogError
        LowLevelMonitor_Acquire LowLevelMonitor_Create LowLevelMonitor_Destroy LowLevelMonitor_Release
        LowLevelMonitor_Signal_Release LowLevelMonitor_Wait
        GetAddressFamily SetAddressFamily GetIPv4Address SetIPv4Address GetIPv6Address SetIPv6Address GetPort SetPort
        GetSocketAddressSizes GetDomainSocketSizes GetMaximumAddressSize GetControlMessageBufferSize MapTcpState
        PlatformSupportsDualModeIPv4PacketInfo TryGetIPPacketInformation InterfaceNameToIndex
        CreateSocketEventPort CloseSocketEventPort CreateSocketEventBuffer FreeSocketEventBuffer
        CanGetHiddenFlag LChflagsCanSetHiddenFlag IsMemfdSupported FcntlCanGetSetPipeSz
        GetDefaultSearchOrderPseudoHandle GetOSArchitecture GetUnixRelease GetUnixVersion GetProcessPath
        SysConf MUnmap MSync MAdvise
        GetEUid GetEGid GetGroups GetGroupList GetGroupName GetPwNamR GetPwUidR GetDeviceIdentifiers
        GetPlatformSignalNumber GetSignalForBreak SetSignalForBreak HandleNonCanceledPosixSignal
        InitializeTerminalAndSignalHandling InitializeConsoleBeforeRead UninitializeConsoleAfterRead
        UninitializeTerminal SetTerminalInvalidationHandler SetKeypadXmit GetControlCharacters GetWindowSize IsATty
        ConfigureTerminalForChildProcess SetDelayedSigChildConsoleConfigurationHandler StdinReady
        RegisterForSigChld SchedGetAffinity GetPriority GetDomainName
        """);

    private static readonly string[] _forbidden = Names("""
        ForkAndExecProcess WaitIdAnyExitedNoHangNoWait WaitPidExitedNoHang SchedSetAffinity SetPriority SetEUid
        Pipe FcntlGetPipeSz FcntlSetPipeSz GetPeerID ReadStdin SysLog
        ShmOpen ShmUnlink MemfdCreate
        SymLink MkFifo MkNod FChflags LChflags
        GetAllMountPoints GetFileSystemTypeNameForMountPoint
        Select SendFile WaitForSocketEvents GetAtOutOfBandMark ReceiveSocketError
        GetIPv4MulticastOption SetIPv4MulticastOption GetIPv6MulticastOption SetIPv6MulticastOption
        EnumerateInterfaceAddresses CreateNetworkChangeListenerSocket ReadEvents
        CryptoNative_SslCtxCreate CryptoNative_RsaGenerateKey CryptoNative_DsaGenerateKey
        CryptoNative_EvpKemGeneratePkey CryptoNative_MLDsaGenerateKey CryptoNative_SlhDsaGenerateKey
        """);

    private static readonly FrozenDictionary<string, CallTreatment> _treatments =
        RuntimeVersion.All.SelectMany(TreatmentsIn).Distinct().ToFrozenDictionary();

    /// <summary>The functions that the simulator answers, in any version of .NET.</summary>
    public static IEnumerable<string> Simulated => RuntimeVersion.All.SelectMany(TreatmentsIn)
        .Where(call => call.Value == CallTreatment.Simulated).Select(call => call.Key).Distinct();

    /// <summary>Those of them that are functions of the C library.</summary>
    public static IReadOnlyList<string> OfLibC => _ofLibC;

    /// <summary>Returns the names of the listed calls that the framework of a version makes.</summary>
    public static IEnumerable<string> In(RuntimeVersion version) =>
        TreatmentsIn(version).Select(call => call.Key).Except(_ofLibC);

    /// <summary>Returns the treatment of a native function.</summary>
    /// <param name="library">The native library.</param>
    /// <param name="function">The name of the function in that library.</param>
    /// <returns>Null if the function should be listed and is not.</returns>
    public static CallTreatment? Of(string library, string function)
    {
        if (_treatments.TryGetValue(NameOf(function), out var treatment))
            return treatment;
        return library == "libSystem.Native" ? null : CallTreatment.Harmless;
    }

    /// <summary>Returns the name of a native function in this table.</summary>
    public static string NameOf(string function) =>
        function.StartsWith(Prefix, StringComparison.Ordinal) ? function[Prefix.Length..] : function;

    private static IEnumerable<KeyValuePair<string, CallTreatment>> TreatmentsIn(RuntimeVersion version) =>
    [
        .. Treat([.. _simulated, .. _ofLibC, .. Names(version.Simulated)], CallTreatment.Simulated),
        .. Treat([.. _harmless, .. Names(version.Harmless)], CallTreatment.Harmless),
        .. Treat([.. _forbidden, .. Names(version.Forbidden)], CallTreatment.Forbidden),
    ];

    private static IEnumerable<KeyValuePair<string, CallTreatment>> Treat(string[] names, CallTreatment treatment) =>
        names.Select(name => KeyValuePair.Create(name, treatment));

    private static string[] Names(string text) =>
        text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
}
