using System.Collections;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;

namespace RaftKv.Classes.Json;

/// <summary>An immutable or frozen collection. It has no identity, and a reader creates it after its items.</summary>
internal sealed class ImmutableShape(Type type, Type declared) : CollectionShape(type, declared)
{
    private readonly object _empty = EmptyOf(type);
    private readonly MethodInfo? _contains = type.GetMethod("ContainsKey")
        ?? type.GetMethod("Contains", type.GetGenericArguments());

    public static IReadOnlyList<Type> Definitions { get; } =
    [
        typeof(ImmutableArray<>), typeof(ImmutableList<>), typeof(ImmutableQueue<>), typeof(ImmutableStack<>),
        typeof(ImmutableHashSet<>), typeof(ImmutableSortedSet<>), typeof(ImmutableDictionary<,>),
        typeof(ImmutableSortedDictionary<,>), typeof(FrozenSet<>), typeof(FrozenDictionary<,>),
    ];

    public static object EmptyOf(Type type) =>
        (type.GetField("Empty")?.GetValue(null) ?? type.GetProperty("Empty")!.GetValue(null))!;

    /// <summary>Whether a value is the default of <see cref="ImmutableArray{T}"/>, which is stored as null.</summary>
    public bool IsDefault(object value) => Type.IsValueType && value.Equals(Activator.CreateInstance(Type));

    public override string? ComparerOf(object collection) =>
        Type.GetProperty("ValueComparer") is { } ofValues && collection.GetType() == Type
        && !Equals(ofValues.GetValue(collection), ofValues.GetValue(_empty))
            ? throw new NotSupportedException("the default serializer can store no comparer of values")
            : base.ComparerOf(collection);

    public override object With(IReadOnlyList<object?[]> items, string? comparer = null)
    {
        var itemType = ItemTypes is [var only] ? only : typeof(KeyValuePair<,>).MakeGenericType(ItemTypes);
        var array = Array.CreateInstance(itemType, items.Count);
        foreach (var (position, parts) in items.Index())
            array.SetValue(parts is [var item] ? item : itemType.GetConstructors()[0].Invoke(parts), position);
        if (IsFrozen(Type))
            return Freeze(array, comparer is null ? null : Comparers[comparer]);
        object[] arguments = ExactComparer(comparer) is { } name ? [Comparers[name], array] : [array];
        var create = Type.Assembly.GetType($"{Type.Namespace}.{Kind}")!.GetMethods().Single(method =>
            method.Name == "CreateRange" && method.GetParameters().Length == arguments.Length
            && method.GetParameters()[^1].ParameterType.Name == typeof(IEnumerable<>).Name);
        return create.MakeGenericMethod(ItemTypes)
            .Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
    }

    /// <summary>Whether a set or a dictionary finds all its keys. One in a cycle has got its fields too late.</summary>
    public bool FindsAll(object collection, int count) => ((ICollection)collection).Count == count
        && ItemsOf(collection).All(item => _contains!.Invoke(collection, [item.Key]) is true);

    private object Freeze(Array items, object? comparer) => Type.Assembly.GetType($"{Type.Namespace}.{Kind}")!
        .GetMethods()
        .Single(method => method.Name == $"To{Kind}" && method.GetParameters().Length == 2
            && method.GetGenericArguments().Length == ItemTypes.Length
            && method.GetParameters()[1].ParameterType.Name == typeof(IEqualityComparer<>).Name)
        .MakeGenericMethod(ItemTypes).Invoke(null, BindingFlags.DoNotWrapExceptions, null, [items, comparer], null)!;
}
