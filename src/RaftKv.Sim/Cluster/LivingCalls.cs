using System.Reflection;
using System.Runtime.CompilerServices;
using RaftKv.Etcd.Services;
using RaftKv.Etcd.Snapshots;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// The objects that the unfinished calls of a node can still release. Like a garbage collector, it begins at some
/// roots, and follows tasks and the locals of async methods. It never enters the parts that calls share.
/// </summary>
internal sealed class LivingCalls(IEnumerable<object> roots)
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The queues in which calls wait, and the types that hold something for one call.</summary>
    private static readonly HashSet<Type> _followed =
    [
        typeof(TurnShare), typeof(PendingReads), typeof(RangeReader), typeof(KvViews), typeof(KvView),
        typeof(KvExecution), typeof(KvSlices), typeof(SnapshotExport), typeof(KvRevisionReader), typeof(WatchSet),
        typeof(Watch), typeof(WaitingWatches.Waiting), typeof(KvEventReader), typeof(EventPage), typeof(MemoryHold),
        typeof(ReplyQueue), typeof(ReadScope), typeof(LoopSemaphore), typeof(FairQueue<Action>),
        typeof(FairQueue<TaskCompletionSource>),
    ];

    private static readonly ConditionalWeakTable<Type, FieldInfo[]?> _fields = [];

    private readonly HashSet<object> _found = new(ReferenceEqualityComparer.Instance);

    /// <summary>Most of the time, a node holds nothing. So the search waits for the first question.</summary>
    private HashSet<object> Found
    {
        get
        {
            foreach (var root in _found.Count == 0 ? roots : [])
                Reach(root);
            return _found;
        }
    }

    public bool Own(object held) => Found.Contains(held);

    public IEnumerable<T> All<T>() => Found.OfType<T>();

    /// <summary>The number of calls that wait inside the async method with this state machine.</summary>
    public int Inside(Type frame) => Found.Count(found => found.GetType() == frame);

    private static bool IsFollowed(Type type) => type switch
    {
        { IsArray: true } => IsFollowed(type.GetElementType()!),
        { IsEnum: true } => false,
        // A priority queue keeps its items in tuples.
        { Namespace: "System.Collections.Generic" } or { Name: "ValueTuple`2" } =>
            type.GenericTypeArguments.Any(IsFollowed),
        { Namespace: "System.Threading.Tasks" or "System.Runtime.CompilerServices" } => true,
        // The compiler makes these for async methods and closures.
        { Name: ['<', ..] } => true,
        _ => _followed.Contains(type) || type == typeof(Action),
    };

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : type.GetFields(OwnFields)
        .Where(field => field.FieldType == typeof(object) || field.FieldType.IsInterface || IsFollowed(field.FieldType))
        .Concat(FieldsOf(type.BaseType));

    private void Reach(object? value)
    {
        // A task that has ended releases nothing more.
        if (value is null or Task { IsCompleted: true })
            return;
        // A task with several waiters keeps them in such a list.
        if (value is List<object> waiters && _found.Add(waiters))
            waiters.ForEach(Reach);
        var fields = _fields.GetValue(value.GetType(), type => IsFollowed(type) ? [.. FieldsOf(type)] : null);
        // A subscription leads to its neighbours, which belong to other calls.
        if (fields is null || !_found.Add(value) || value is WaitingWatches.Waiting)
            return;
        foreach (var field in fields)
            Reach(field.GetValue(value));
        foreach (var item in value as Array ?? Array.Empty<object>())
            Reach(item);
    }
}
