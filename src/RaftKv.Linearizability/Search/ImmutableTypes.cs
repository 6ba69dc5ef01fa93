using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace RaftKv.Linearizability.Search;

/// <summary>The types whose values cannot change at any depth. Nobody needs to watch such a state.</summary>
internal static class ImmutableTypes
{
    /// <summary>A type that contains itself, such as a linked list, counts as one that may change.</summary>
    private const int DepthMax = 6;

    private static readonly ConcurrentDictionary<Type, bool> _known = [];
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> _fields = [];

    public static bool Contain(Type type) => _known.GetOrAdd(type, static type => IsImmutable(type, DepthMax));

    /// <summary>The fields of an object, also the private and the inherited ones.</summary>
    public static FieldInfo[] FieldsOf(Type type) => _fields.GetOrAdd(type, FindFields);

    private static bool IsImmutable(Type type, int depth)
    {
        if (type.IsPrimitive || type.IsEnum || type == typeof(string))
            return true;
        if (depth == 0 || type.IsArray || !type.IsSealed)
            return false;
        return type is { Namespace: "System.Collections.Immutable", IsNested: false }
            ? Array.TrueForAll(type.GenericTypeArguments, element => IsImmutable(element, depth - 1))
            : Array.TrueForAll(
                FieldsOf(type),
                field => (field.IsInitOnly || type.IsValueType) && IsImmutable(field.FieldType, depth - 1));
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A missing field only hides a mistake.")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A missing field only hides a mistake.")]
    private static FieldInfo[] FindFields(Type owner)
    {
        const BindingFlags Own =
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        var fields = new List<FieldInfo>();
        for (var type = owner; type is not null; type = type.BaseType)
            fields.AddRange(type.GetFields(Own).Where(field => !field.FieldType.IsPointer));
        return [.. fields];
    }
}
