using System.Collections;
using System.Reflection;
using RaftKv.Consensus;
using RaftKv.Etcd;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Counts the items in all collections and events that some objects of the product can reach. It needs no list of
/// them, so it also sees a leak in a field that no other check knows.
/// </summary>
internal sealed class Census
{
    private const BindingFlags AllFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<(object Value, FieldInfo? Owner)> _open = [];
    private readonly Dictionary<FieldInfo, int> _items = [];
    private readonly Predicate<object> _isLeftOut;

    /// <param name="roots">The objects.</param>
    /// <param name="isLeftOut">Whether an object may grow, and so may all that only it can reach.</param>
    public Census(IEnumerable<object> roots, Predicate<object> isLeftOut)
    {
        _isLeftOut = isLeftOut;
        foreach (var root in roots)
            Reach(root, null);
        while (_open.TryPop(out var next))
            Visit(next.Value, next.Owner);
    }

    /// <summary>The names of the fields that have more items than in an earlier census, in order.</summary>
    public IEnumerable<string> GrownSince(Census earlier) => _items
        .Where(field => field.Value > earlier._items.GetValueOrDefault(field.Key))
        .Select(field => $"{field.Key.DeclaringType!.Name}.{field.Key.Name}")
        .Order(StringComparer.Ordinal);

    private static bool IsOfProduct(Type type) =>
        type.Assembly == typeof(Raft).Assembly || type.Assembly == typeof(EtcdServices).Assembly;

    private void Reach(object? value, FieldInfo? owner)
    {
        if (value is not (null or string) && !_isLeftOut(value) && _seen.Add(value))
            _open.Push((value, owner));
    }

    private void Visit(object value, FieldInfo? owner)
    {
        var type = value.GetType();
        if (IsOfProduct(type))
            ReachFields(value, null);
        else if (value is Delegate handlers)
            Count(handlers.GetInvocationList().Select(handler => handler.Target), owner!);
        else if (type.Name == typeof(PriorityQueue<,>).Name)
            Reach(type.GetProperty("UnorderedItems")!.GetValue(value), owner);
        else if (value is IEnumerable items && !(type.GetElementType()?.IsValueType ?? false))
            Count(items.Cast<object?>(), owner!);
        else if (type is { IsValueType: true, IsGenericType: true })
            ReachFields(value, owner);
    }

    /// <summary>The fields of a pair or a tuple belong to the field that has it.</summary>
    private void ReachFields(object value, FieldInfo? owner)
    {
        foreach (var field in value.GetType().GetFields(AllFields).Where(each => !each.FieldType.IsPrimitive))
            Reach(field.GetValue(value), owner ?? field);
    }

    private void Count(IEnumerable<object?> items, FieldInfo owner)
    {
        foreach (var item in items.OfType<object>())
        {
            _items[owner] = _items.GetValueOrDefault(owner) + 1;
            Reach(item, owner);
        }
    }
}
