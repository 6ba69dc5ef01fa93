using System.Collections.Concurrent;
using System.Reflection;

namespace RaftKv.Sim.World;

/// <summary>Looks into the objects of a user's code.</summary>
internal static class ObjectFields
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

#pragma warning disable RS0030 // Worlds share only facts about types.
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> _fields = [];

    /// <summary>The instance fields of a type and of its base types.</summary>
    public static FieldInfo[] Of(Type type) =>
        _fields.GetOrAdd(type, static type => [.. WithBases(type).SelectMany(each => each.GetFields(Declared))]);
#pragma warning restore RS0030

    /// <summary>The name of a field as its source has it: that of its property, and without an underscore.</summary>
    public static string NameOf(FieldInfo field) => field.Name.Split('>')[0].Trim('<', '_');

    /// <summary>A type, and then its base types.</summary>
    public static IEnumerable<Type> WithBases(Type type)
    {
        for (var each = type; each is not null; each = each.BaseType)
            yield return each;
    }

    /// <summary>Whether a type is in a namespace, or below it.</summary>
    public static bool IsIn(this Type type, string space) =>
        $"{type.Namespace}.".StartsWith($"{space}.", StringComparison.Ordinal);

    /// <summary>Whether a type is <see cref="Memory{T}"/> or <see cref="ReadOnlyMemory{T}"/>.</summary>
    public static bool IsMemory(Type type) => type.IsGenericType && type.GetGenericTypeDefinition() is var open
        && (open == typeof(Memory<>) || open == typeof(ReadOnlyMemory<>));

    /// <summary>Copies the items of a value whose type <see cref="IsMemory"/>.</summary>
    public static Array ItemsOfMemory(object memory) =>
        (Array)memory.GetType().GetMethod(nameof(Memory<>.ToArray))!.Invoke(memory, null)!;

    /// <summary>Whether a collection is the default of its struct, which throws when it is enumerated.</summary>
    public static bool IsUnset(object collection) => collection is ValueType
        && Of(collection.GetType()).Any(field => field.FieldType.IsArray && field.GetValue(collection) is null);
}
