using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using System.Threading.Channels;
using System.Threading.Tasks.Sources;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // This class only looks at the types of real threads.
/// <summary>
/// All private members of .NET that a world with a user's code needs. The packages roll forward to later versions, so
/// <see cref="Require"/> names every missing one before any seed could get a wrong verdict.
/// </summary>
internal static class RuntimeMembers
{
    private const string Services = "System.Runtime.CompilerServices";

    private static readonly MemberLookup _find = new();

    // The exceptions of tasks.
    public static readonly Type ExceptionHolder = _find.Type("System.Threading.Tasks.TaskExceptionHolder");
    public static readonly FieldInfo IsHandled = _find.Field(ExceptionHolder, "m_isHandled");
    public static readonly FieldInfo FaultExceptions = _find.Field(ExceptionHolder, "m_faultExceptions");
    public static readonly FieldInfo StackOfException = _find.Field(typeof(Exception), "_stackTrace");

    // The queues of the thread pool.
    public static readonly Type PoolLocals = _find.Type("System.Threading.ThreadPoolWorkQueueThreadLocals");
    public static readonly FieldInfo LocalsOfThread = _find.Field(PoolLocals, "threadLocals");
    public static readonly FieldInfo LocalQueue = _find.Field(PoolLocals, "workStealingQueue");
    public static readonly FieldInfo AssignedQueue = _find.Field(PoolLocals, "assignedGlobalWorkItemQueue");
    public static readonly MethodInfo LocalPop = _find.Method(LocalQueue?.FieldType, "LocalPop");
    public static readonly FieldInfo Pool = _find.Field(typeof(ThreadPool), "s_workQueue");
    public static readonly FieldInfo GlobalQueue = _find.Field(Pool?.FieldType, "workItems");
    public static readonly MethodInfo ExecuteTask = _find.Method(typeof(Task), "ExecuteDirectly");
    public static readonly FieldInfo QueueLock = _find.Field(typeof(ConcurrentQueue<object>), "_crossSegmentLock");
    public static readonly FieldInfo LastSegment = _find.Field(typeof(ConcurrentQueue<object>), "_tail");
    public static readonly FieldInfo NextSegment = _find.Field(LastSegment?.FieldType, "_nextSegment");
    public static readonly FieldInfo IsPreserved = _find.Field(LastSegment?.FieldType, "_preservedForObservation");
    public static readonly FieldInfo Slots = _find.Field(LastSegment?.FieldType, "_slots");
    public static readonly FieldInfo ItemOfSlot = _find.Field(Slots?.FieldType.GetElementType(), "Item");

    // The items in those queues.
    public static readonly Type Combinator = _find.Type("System.Threading.Tasks.CompletionActionInvoker");
    public static readonly Type MachineBox = _find.Type($"{Services}.AsyncTaskMethodBuilder`1+AsyncStateMachineBox`1");
    public static readonly FieldInfo StateMachine = _find.Field(MachineBox, "StateMachine");
    public static readonly Type SchedulerAndContext =
        _find.Type("System.Threading.Tasks.Sources.CapturedSchedulerAndExecutionContext");
    public static readonly Type ChannelOperation =
        _find.Type($"System.Threading.Channels.AsyncOperation, {typeof(Channel).Assembly.GetName().Name}");

    /// <summary>The fields in which a source of a <see cref="ValueTask"/> keeps its awaiter.</summary>
    public static readonly (string Callback, string State, string Context) Awaiter =
        (OfSources("_continuation"), OfSources("_continuationState"), OfSources("_capturedContext"));

    // The suspended methods of runtime async.
    public static readonly Type RuntimeAsyncTask = _find.Type($"{Services}.AsyncHelpers+RuntimeAsyncTask`1");
    public static readonly FieldInfo StateOfTask = _find.Field(typeof(Task), "m_stateObject");
    public static readonly Type Continuation = _find.Type($"{Services}.Continuation");
    public static readonly FieldInfo NextContinuation = _find.Field(Continuation, "Next");
    public static readonly FieldInfo ResumeInfo = _find.Field(Continuation, "ResumeInfo");
    public static readonly FieldInfo ResumeAddress = _find.Field(_find.Type($"{Services}.ResumeInfo"), "DiagnosticIP");
    public static readonly MethodInfo MethodAtAddress = _find.Method(typeof(StackFrame), "GetMethodFromNativeIP");

    /// <exception cref="PlatformNotSupportedException">This runtime lacks some members.</exception>
    public static void Require() => _find.RequireAll();

    private static string OfSources(string name)
    {
        _find.Field(ChannelOperation, name);
        _find.Field(typeof(ManualResetValueTaskSourceCore<>), name);
        return name;
    }
}
#pragma warning restore RS0030
