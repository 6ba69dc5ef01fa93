using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Looks at all collections and events that a node can reach. At rest, only its data may have grown with the work of
/// its clients. The census needs no list of fields, so it also sees a leak in one that no other check knows.
/// </summary>
internal sealed class Census
{
    private const BindingFlags AllFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // A collection may have some items of its own, and some for each machine and each group.
    private const int OwnItems = 6;
    private const int ItemsPerPeer = 2;

    /// <summary>The types and fields whose collections have another bound.</summary>
    private static readonly HashSet<string> _boundedOtherwise =
    [
        // They follow the log and its files.
        "ConfigurationHistory", "OpenDisk", "SegmentList", "GroupLog._parts", "SnapshotFiles._files",
        "GuardedDisk._files", "LoggedResults", "WriteAheadLog._lengths",

        // They follow the data.
        "ValueMemory", "ScratchSpace", "ClientSessions", "ClientSession", "Role", "HistoryRetention", "ChangedLeases",

        // They have a fixed limit, or their items expire.
        "StateHashes", "TokenUses", "AcceptedConnections._all", "WaitingWatches._deadlines", "SnapshotWriter",
        "CallProgress._steps",

        // They have an item for each method.
        "EtcdServices._byPath", "MethodGate._passed",
    ];

    private static readonly ConditionalWeakTable<Type, FieldInfo[]> _fields = [];

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<(object Value, FieldInfo? Owner)> _open = [];
    private readonly List<(FieldInfo Owner, int Items)> _collections = [];
    private FieldInfo? _stoppedReplicaIn;

    private Census(params ReadOnlySpan<object?> roots)
    {
        foreach (var root in roots)
            Reach(root, null);
        while (_open.TryPop(out var next))
            Visit(next.Value, next.Owner);
    }

    /// <summary>
    /// Fails the run if a collection has more items than the machines and the groups explain, or if a node keeps the
    /// replica of a stopped group, and so its whole state.
    /// </summary>
    public static void RequireNoLeak(SimWorld world, SimCluster cluster)
    {
        foreach (var machine in cluster.Machines.Where(each => each.Node is not null))
        {
            var most = OwnItems + (ItemsPerPeer * (cluster.Machines.Count + machine.Server!.Node.GroupCount));
            var census = new Census(machine.Node, machine.Services);
            if (census._stoppedReplicaIn is { } field)
                world.Fail(Leftovers.Property, $"{machine.Address} keeps a stopped replica in {NameOf(field)}");
            foreach (var (owner, items) in census._collections)
            {
                // A leader keeps a limited number of spans for a member that never writes their entries.
                if (NameOf(owner) == "EntryTraces._writing" && cluster.HasRefusedMember())
                    continue;
                if (items > most && !_boundedOtherwise.Overlaps([owner.DeclaringType!.Name, NameOf(owner)]))
                    world.Fail(Leftovers.Property, $"{machine.Address} has {items} items in {NameOf(owner)}");
            }
        }
    }

    private static string NameOf(FieldInfo field) => $"{field.DeclaringType!.Name}.{field.Name}";

    private static bool IsOfProduct(Type type) =>
        type.Assembly == typeof(Raft).Assembly || type.Assembly == typeof(EtcdServices).Assembly;

    /// <summary>The checks of the simulator subscribe to the same events, and are no leak of the node.</summary>
    private static IEnumerable<object?> TargetsInProduct(Delegate handlers) => handlers.GetInvocationList()
        .Where(handler => handler.Method.DeclaringType?.Assembly != typeof(Census).Assembly)
        .Select(handler => handler.Target);

    /// <summary>Other checks hold these to their options, or to the oracle.</summary>
    private static bool IsData(object part) =>
        part is RaftLog or KvHistory or KvLeases or IKvStore or ClientSession.Remembered;

    private static FieldInfo[] FieldsWithReferences(Type type) =>
        Array.FindAll(type.GetFields(AllFields), field => HasReferences(field.FieldType));

    private static bool HasReferences(Type type) =>
        !type.IsValueType || (!type.IsPrimitive && FieldsWithReferences(type).Length > 0);

    private void Reach(object? value, FieldInfo? owner)
    {
        if (value is not (null or string) && !IsData(value) && _seen.Add(value))
            _open.Push((value, owner));
    }

    private void Visit(object value, FieldInfo? owner)
    {
        var type = value.GetType();
        if (value is IReplica { IsStopped: true })
            _stoppedReplicaIn ??= owner;
        // The compiler wraps the items of a collection expression, which never grows.
        if (value is IEnumerable constant && type.Name.StartsWith("<>z__", StringComparison.Ordinal))
            Reach(constant.Cast<object?>().ToArray(), owner);
        else if (IsOfProduct(type))
            ReachFields(value, null);
        else if (value is Delegate handlers)
            Count(TargetsInProduct(handlers), owner!);
        else if (type.Name == typeof(PriorityQueue<,>).Name)
            Reach(type.GetProperty("UnorderedItems")!.GetValue(value), owner);
        else if (value is object?[] table)
            Array.ForEach(table, item => Reach(item, owner));
        else if (value is IEnumerable items and not (Array or IEnumerable<byte>))
            Count(items.Cast<object?>(), owner!);
        else if (type is { IsValueType: true, IsGenericType: true })
            ReachFields(value, owner);
    }

    /// <summary>The fields of a pair or a tuple belong to the field that has it.</summary>
    private void ReachFields(object value, FieldInfo? owner)
    {
        foreach (var field in _fields.GetOrAdd(value.GetType(), FieldsWithReferences))
            Reach(field.GetValue(value), owner ?? field);
    }

    private void Count(IEnumerable<object?> items, FieldInfo owner)
    {
        var all = items.ToList();
        _collections.Add((owner, all.Count));
        all.ForEach(item => Reach(item, owner));
    }
}
