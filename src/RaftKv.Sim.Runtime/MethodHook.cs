namespace RaftKv.Sim.Runtime;

/// <summary>A managed method of the runtime's core library that a simulator can replace.</summary>
/// <param name="Type">The full name of the type.</param>
/// <param name="Method">The name of the method.</param>
/// <param name="Parameters">The names of its parameter types, separated by spaces.</param>
/// <param name="Slot">The name of the hook.</param>
internal sealed record MethodHook(string Type, string Method, string Parameters, string Slot)
{
    private const string Threading = "System.Threading.";
    private const string Files = "System.IO.RandomAccess";
    private const string Loader = "System.Runtime.Loader.AssemblyLoadContext";
    private const string Libraries = "System.Runtime.InteropServices.NativeLibrary";
    private const string Signals = "System.Runtime.InteropServices.PosixSignalRegistration";
    private const string Stores = "System.Security.Cryptography.X509Certificates.OpenSsl";
    private const string Changes = "System.Net.NetworkInformation.NetworkChange";

    /// <summary>The replaced methods of System.Security.Cryptography. They would use real certificate stores.</summary>
    public static IReadOnlyList<MethodHook> OfCryptography { get; } =
    [
        new(Stores + "DirectoryBasedStoreProvider", "CloneTo", "X509Certificate2Collection", "UserStoreList"),
        new(Stores + "DirectoryBasedStoreProvider", "Add", "ICertificatePal", "UserStoreAdd"),
        new(Stores + "DirectoryBasedStoreProvider", "Remove", "ICertificatePal", "UserStoreRemove"),
        new(Stores + "CachedDirectoryStoreProvider", "GetNativeCollection", "", "UserStoreForChain"),
        new(Stores + "CachedSystemStoreProvider", "GetCollections", "", "MachineStores"),
    ];

    /// <summary>The replaced methods of System.Net.NetworkInformation. They would watch the real network.</summary>
    public static IReadOnlyList<MethodHook> OfNetworkInformation { get; } =
    [
        new(Changes, "add_NetworkAddressChanged", "NetworkAddressChangedEventHandler", "WatchNetwork"),
        new(Changes, "add_NetworkAvailabilityChanged", "NetworkAvailabilityChangedEventHandler", "WatchNetwork"),
    ];

    /// <summary>
    /// The replaced methods. All asynchronous code goes through the queue of the thread pool and the timer queue. All
    /// blocking code goes through monitors, wait handles and threads.
    /// </summary>
    public static IReadOnlyList<MethodHook> All { get; } =
    [
        new(Threading + "ThreadPoolWorkQueue", "Enqueue", "Object Boolean", "PoolEnqueue"),
        new(Threading + "ThreadPoolWorkQueue", "EnqueueAtHighPriority", "Object", "PoolEnqueueHigh"),
        new(Threading + "ThreadPool", "NotifyThreadBlocked", "", "PoolThreadBlocked"),
        new(Threading + "ThreadPool", "SetMinThreads", "Int32 Int32", "SetMinThreads"),
        new(Threading + "ThreadPool", "SetMaxThreads", "Int32 Int32", "SetMaxThreads"),
        new(Threading + "ThreadPool", "GetMinThreads", "Int32& Int32&", "GetMinThreads"),
        new(Threading + "ThreadPool", "GetMaxThreads", "Int32& Int32&", "GetMaxThreads"),
        new(Threading + "ThreadPool", "GetAvailableThreads", "Int32& Int32&", "GetAvailableThreads"),
        new(Threading + "TimerQueue", "SetTimer", "UInt32", "TimerSet"),
        new(Threading + "Thread", "GetCurrentProcessorId", "", "ProcessorId"),
        new(Threading + "Thread", "Join", "Int32", "ThreadJoin"),
        new(Threading + "Thread", "SpinWait", "Int32", "ThreadSpins"),
        new(Threading + "Thread", "Interrupt", "", "ThreadInterrupt"),
        new(Threading + "Thread", "get_ThreadState", "", "StateOfThread"),
        new(Threading + "Thread", "set_IsBackground", "Boolean", "SetBackground"),
        new(Threading + "Thread", "GetHashCode", "", "ThreadHashCode"),
        new(Threading + "Tasks.TaskExceptionHolder", "AddFaultException", "Object", "TaskFails") { IsAnnounced = true },
        new(Files, "ReadAtOffset", "SafeFileHandle Span`1 Int64", "ThreadUsesFile") { IsAnnounced = true },
        new(Files, "WriteAtOffset", "SafeFileHandle ReadOnlySpan`1 Int64", "ThreadUsesFile") { IsAnnounced = true },
        new(Threading + "Monitor", "Wait", "Object Int32", "MonitorWait"),
        new(Threading + "Monitor", "Pulse", "Object", "MonitorPulse"),
        new(Threading + "Monitor", "PulseAll", "Object", "MonitorPulseAll"),
        new("System.Random/ThreadSafeRandom", "get_LocalRandom", "", "LocalRandom"),
        new("System.Environment", "Exit", "Int32", "Exit"),
        new("System.Environment", "FailFast", "StackCrawlMark& String Exception String", "FailFast"),
        new(Signals, "Register", "PosixSignal Action`1", "RegisterSignal"),
        new(Signals, "Unregister", "", "UnregisterSignal"),
        new("System.Environment", "get_ProcessId", "", "ProcessId"),
        new("System.Environment", "GetCommandLineArgs", "", "CommandLineArgs"),
        new("System.Diagnostics.StackFrameHelper", "InitializeSourceInfo", "Boolean Exception", "SourceInfo"),
        new("System.Diagnostics.Debug", "Fail", "String String", "DebugFail"),
        new("System.Diagnostics.DebugProvider", "FailCore", "String String String String", "TraceFail"),
        new("System.Diagnostics.DebugProvider", "WriteCore", "String", "DebugWrite"),
        new("System.GC", "WaitForPendingFinalizers", "", "WaitForFinalizers"),
        new("System.GC", "Collect", "", "Collect"),
        new("System.GC", "Collect", "Int32 GCCollectionMode Boolean Boolean", "CollectsGeneration")
        {
            IsAnnounced = true,
        },
        new("System.WeakReference", "Create", "Object Boolean", "WeakReferenceCreated") { IsAnnounced = true },
        new("System.WeakReference`1", "Create", "T Boolean", "WeakReferenceCreated") { IsAnnounced = true },
        new("System.WeakReference", "set_Target", "Object", "WeakTargetSet") { IsAnnounced = true },
        new("System.WeakReference`1", "SetTarget", "T", "WeakTargetSet") { IsAnnounced = true },
        new("System.AppContext", "get_BaseDirectory", "", "BaseDirectory"),
        new("System.Reflection.Assembly", "GetEntryAssembly", "", "EntryAssembly"),
        new("System.Environment", "GetEnvironmentVariableCore", "String", "GetVariable"),
        new("System.Environment", "SetEnvironmentVariableCore", "String String", "SetVariable"),
        new("System.Environment", "GetEnvironmentVariables", "", "GetVariables"),
        new("System.GC", "GetTotalMemory", "Boolean", "TotalMemory"),
        new("System.GC", "GetTotalAllocatedBytes", "Boolean", "AllocatedBytes"),
        new("System.GC", "CollectionCount", "Int32", "Collections"),
        new("System.GC", "GetTotalPauseDuration", "", "CollectionPauses"),
        new("System.GC", "GetGCMemoryInfo", "GCKind", "MemoryInfo"),
        new("System.AppContext", "GetData", "String", "HostData"),
        new("System.AppDomain", "GetAssemblies", "", "LoadedAssemblies"),
        new("System.Reflection.RuntimeAssembly", "get_Location", "", "AssemblyLocation"),
        new(Loader, "get_CurrentContextualReflectionContext", "", "ReflectionContext"),
        new(Loader, "LoadFromAssemblyPath", "String", "LoadFromPath"),
        new(Loader, "InternalLoad", "ReadOnlySpan`1 ReadOnlySpan`1", "LoadFromMemory"),
        new(Libraries, "LoadFromPath", "String Boolean", "LoadLibrary"),
        new(Libraries, "LoadLibraryByName", "String Assembly Nullable`1 Boolean", "LoadLibraryByName"),
        new(Libraries, "SetDllImportResolver", "Assembly DllImportResolver", "SetLibraryResolver"),
        new("System.Reflection.RtFieldInfo", "GetValue", "Object", "GetField"),
        new("System.Reflection.RtFieldInfo", "SetValue", "Object Object BindingFlags Binder CultureInfo", "SetField"),
        new("System.Reflection.Emit.DynamicILGenerator", "Emit", "OpCode FieldInfo", "EmitField"),
        new("System.Reflection.Emit.RuntimeILGenerator", "Emit", "OpCode FieldInfo", "EmitField"),
        new("System.Runtime.CompilerServices.RuntimeHelpers", "RunClassConstructor", "RuntimeTypeHandle", "Initialize"),
    ];

    /// <summary>True if the hook only runs before the method, instead of replacing it.</summary>
    public bool IsAnnounced { get; init; }
}
