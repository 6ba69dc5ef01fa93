using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Checks at a worker's start that .NET has the private members which the hooks read. A hook that misses one would fail
/// in the middle of the user's code, or let one seed see what another has left.
/// </summary>
internal static class RequiredMembers
{
    private const string Certificates = "System.Security.Cryptography.X509Certificates";
    private const string Cryptography = ", System.Security.Cryptography";

    private static readonly (string Type, string Members)[] _ofHooks =
    [
        ("Interop+Crypto" + Cryptography, "NewX509Stack"),
        ("System.GCMemoryInfoData", "_totalAvailableMemoryBytes _highMemoryLoadThresholdBytes _memoryLoadBytes "
            + "_heapSizeBytes _totalCommittedBytes"),
        ("System.Net.Dns, System.Net.NameResolution", "s_tasks"),
        ("System.Net.Sockets.SocketAsyncContext, System.Net.Sockets", "HandleEvents"),
        ("System.Net.Sockets.SocketAsyncEngine, System.Net.Sockets", "s_registeredContexts"),
        ("System.Random+XoshiroImpl", ""),
        ("System.Runtime.ControlledExecution", "AbortThread ResetAbortThread"),
        ($"{Certificates}.OpenSslDirectoryBasedStoreProvider{Cryptography}", "_storePath _readOnly"),
        ($"{Certificates}.OpenSslX509CertificateReader{Cryptography}", "DuplicateHandles"),
        ("System.Threading.PortableThreadPool", "_waitThreadsHead"),
        ("System.Threading.Tasks.TaskReplicator+Replica, System.Threading.Tasks.Parallel",
            "_replicator _remainingConcurrency"),
        ("System.Threading.Thread", "_startHelper GetNativeHandle"),
        ("System.Threading.Thread+StartHelper", "_start"),
        ("System.Threading.TimerQueue", "Instances _currentAbsoluteThreshold"),
        ("System.WeakReference", "_taggedHandle"),
    ];

    /// <exception cref="PlatformNotSupportedException">This runtime lacks some members.</exception>
    public static void Check()
    {
        RuntimeMembers.Require();
        var find = new MemberLookup();
        foreach (var (type, members) in _ofHooks.Concat(FrameworkFields.Names).Concat(FrameworkState.Counters))
            find.Members(find.Type(type), members);
        find.RequireAll();
    }
}
