using System.Collections.Concurrent;

namespace RaftKv.Classes.Json;

/// <summary>How the values of one type are stored: as a leaf of JSON, by items, by fields, or as a case.</summary>
internal abstract class Shape(Type type)
{
    /// <summary>The deepest nesting in a line of JSON. The stack of a loop has room for it.</summary>
    public const int MaxDepth = 500;

    /// <summary>The memory of an object beside its content, with its padding.</summary>
    public const int HeaderBytes = 24;

    private static readonly ConcurrentDictionary<Type, Shape> _known = [];
    private static readonly ConcurrentDictionary<Type, bool> _unsupported = [];

    /// <summary>The type of a restored value.</summary>
    public Type Type { get; } = type;

    /// <summary>The types of the values inside a value, each with the name of its field, or an empty one.</summary>
    protected abstract IEnumerable<(string Field, Type Type)> Parts { get; }

    /// <exception cref="NotSupportedException">The type cannot be stored.</exception>
    public static Shape Of(Type type) => _known.GetOrAdd(type, Create);

    /// <returns><see langword="null"/> if the type cannot be stored.</returns>
    public static Shape? TryOf(Type type)
    {
        try
        {
            return _unsupported.ContainsKey(type) ? null : Of(type);
        }
        catch (NotSupportedException)
        {
            _unsupported[type] = true;
            return null;
        }
    }

    /// <summary>Checks that all values of a type can be stored, as far as their declarations tell.</summary>
    /// <param name="type">The type.</param>
    /// <param name="place">Names the value in a message.</param>
    /// <param name="visit">Checks each type further, also those that derive from a type that is not abstract.</param>
    /// <exception cref="NotSupportedException">A part cannot be stored; the message names its field.</exception>
    public static void Require(Type type, string place, Action<Type>? visit = null) => Require(type, place, visit, []);

    /// <summary>Whether a type belongs to .NET. Its private fields may change with the runtime.</summary>
    public static bool IsOfFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    /// <summary>The name of a type as in C#.</summary>
    public static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>"
        : type.Name;

    private static void Require(Type type, string place, Action<Type>? visit, HashSet<Type> visited)
    {
        if (!visited.Add(type))
            return;
        (string Field, Type Type)[] parts;
        try
        {
            parts = [.. Of(type).Parts];
            if (visit is null && Of(type) is CollectionShape { NeedsVersion: true })
                throw new NotSupportedException($"only a class with a version can store the type {NameOf(type)}");
            visit?.Invoke(type);
            if (visit is not null && Of(type) is ObjectShape shape)
                parts = [.. parts, .. shape.Subtypes.Select(subtype => ("", subtype))];
        }
        catch (NotSupportedException problem)
        {
            throw new NotSupportedException($"{place}: {problem.Message}");
        }

        foreach (var (field, part) in parts)
            Require(part, field.Length == 0 ? place : $"{place}.{field}", visit, visited);
    }

    private static Shape Create(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
            return Of(underlying);
        if (((Shape?)NumberShape.TryCreate(type) ?? UnionShape.TryCreate(type)) is { } special)
            return special;
        if (LeafShape.Fits(type))
            return type.IsEnum ? new EnumShape(type) : new LeafShape(type);
        return CollectionShape.TryCreate(type) is { } collection ? collection : new ObjectShape(type);
    }
}
