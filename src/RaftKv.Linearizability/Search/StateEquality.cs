using System.Collections;
using System.Runtime.CompilerServices;

namespace RaftKv.Linearizability.Search;

/// <summary>
/// Compares states that are arrays or collections of .NET by their elements, also inside tuples. Their own equality
/// compares references, so a search would never notice that two orders lead to the same state.
/// </summary>
/// <remarks>
/// An array inside a collection keeps its own equality: it may be a value from the history, which a model can tell
/// from an equal one. So does a collection of the user's own, which may have more state than its elements.
/// </remarks>
internal static class StateEquality
{
    private const int FieldDepthMax = 8;

    public static IEqualityComparer<TState> ByElements<TState>() => EqualityComparer<TState>.Create(
        static (one, other) => AreEqual(one, other, isElement: false), static state => Hash(state, isElement: false));

    /// <summary>The elements of a collection or a tuple; null for other values.</summary>
    public static IEnumerable<object?>? PartsOf(object? value, bool isElement = false) => value switch
    {
        ITuple tuple => Enumerable.Range(0, tuple.Length).Select(index => tuple[index]),
        Array array => isElement || array.Rank > 1 ? null : array.Cast<object?>(),
        IEnumerable when !IsCollectionOfDotNet(value.GetType()) || IsUninitialized(value) => null,
        IDictionary dictionary => Entries(dictionary),
        IEnumerable elements => elements.Cast<object?>(),
        _ => null,
    };

    public static bool IsCollectionOfDotNet(Type type) =>
        type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true;

    /// <summary>The default value of an <c>ImmutableArray</c> throws when it is enumerated.</summary>
    private static bool IsUninitialized(object collection) =>
        collection is ValueType and IStructuralEquatable && collection.GetHashCode() == 0;

    private static IEnumerable<object?> Entries(IDictionary dictionary)
    {
        for (var entry = dictionary.GetEnumerator(); entry.MoveNext();)
            yield return (entry.Key, entry.Value);
    }

    private static bool AreEqual(object? one, object? other, bool isElement)
    {
        if (PartsOf(one, isElement) is not { } parts || PartsOf(other, isElement) is not { } otherParts)
            return AreSame(one, other, FieldDepthMax);
        if (one!.GetType() != other!.GetType())
            return false;
        using var next = otherParts.GetEnumerator();
        var areElements = isElement || one is not ITuple;
        return parts.All(part => next.MoveNext() && AreEqual(part, next.Current, areElements)) && !next.MoveNext();
    }

    /// <summary>An element's own <c>Equals</c> may compare only an id, so its fields must be the same, too.</summary>
    private static bool AreSame(object? one, object? other, int depth)
    {
        if (one is null || other is null || ReferenceEquals(one, other))
            return ReferenceEquals(one, other);
        var type = one.GetType();
        if (depth == 0 || type != other.GetType() || !one.Equals(other))
            return false;
        return type.IsPrimitive || one is string || Array.TrueForAll(
            ImmutableTypes.FieldsOf(type), field => AreSame(field.GetValue(one), field.GetValue(other), depth - 1));
    }

    private static int Hash(object? value, bool isElement)
    {
        if (PartsOf(value, isElement) is not { } parts)
            return value?.GetHashCode() ?? 0;
        var areElements = isElement || value is not ITuple;
        return parts.Aggregate(0, (hash, part) => HashCode.Combine(hash, Hash(part, areElements)));
    }
}
