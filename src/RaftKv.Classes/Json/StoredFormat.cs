using System.Collections.Concurrent;

namespace RaftKv.Classes.Json;

/// <summary>The purpose of a stored value.</summary>
internal enum StoredUse
{
    /// <summary>A snapshot. Each part must come back as it was.</summary>
    State,

    /// <summary>An argument. A view becomes a copy of its items, but no field may be lost.</summary>
    Argument,

    /// <summary>A result. A client ignores the fields that it does not know.</summary>
    Result,
}

/// <summary>
/// How one version of a class stores values. Newer code leaves out the fields that the version lacks, so that it writes
/// the same bytes as the version's own code.
/// </summary>
/// <param name="version">The version; 0: the class has none.</param>
/// <param name="use">What the values are for.</param>
/// <param name="has">Whether the version has a member of a type; <see langword="null"/>: it has all.</param>
internal sealed class StoredFormat(int version, StoredUse use, Func<Type, string, bool?>? has = null)
{
    /// <summary>The member of a schema which says that the objects of a type stay shared.</summary>
    public const string Identity = "(identity)";

    private const string NotInSchemaKey = "RaftKv.NotInSchema";

    private readonly ConcurrentDictionary<ObjectShape, Layout> _layouts = [];
    private readonly ConcurrentDictionary<(Type, string), bool> _members = [];

    /// <summary>The format of a class without a version.</summary>
    public static StoredFormat Unversioned { get; } = new(0, StoredUse.State);

    /// <summary>The format of a state with every field of this program.</summary>
    public static StoredFormat CompleteState { get; } = new(int.MaxValue, StoredUse.State);

    /// <summary>Whether enums have names, all sharing is kept, and what would change is refused.</summary>
    public bool IsExact => version > 0;

    public StoredUse Use => use;

    /// <summary>Whether an enum member that is newer than the version is refused, and not stored as a number.</summary>
    public bool RefusesNewNames { get; init; }

    /// <summary>
    /// Whether a copied set or dictionary loses its comparer, as in release 0.13.0. The writer then tells the
    /// <see cref="CallContext"/>.
    /// </summary>
    public bool DropsComparers { get; init; }

    /// <summary>The members of the version in force, if this is the format of its queries' results.</summary>
    public StoredFormat? InForce { get; init; }

    /// <summary>Whether a failure comes from <see cref="NotInSchema"/>.</summary>
    public static bool IsNotInSchema(Exception failure) => failure.Data.Contains(NotInSchemaKey);

    public bool Has(Type type, string member) => has is null
        || _members.GetOrAdd((type, member), static (key, ask) => ask(key.Item1, key.Item2) ?? true, has);

    public Layout LayoutOf(ObjectShape shape) =>
        _layouts.GetOrAdd(shape, static (key, format) => format.CreateLayout(key), this);

    public InvalidDataException Lacks(Type type, string member) =>
        new($"{Shape.NameOf(type)} has no {member}{(has is null ? "" : $" in version {version}")}");

    /// <summary>Like <see cref="Lacks"/>, if the stored schema lacks the member. Then no code can read it.</summary>
    public InvalidDataException NotInSchema(Type type, string member)
    {
        var failure = Lacks(type, member);
        failure.Data[NotInSchemaKey] = true;
        return failure;
    }

    /// <summary>Like <see cref="Lacks"/>, if the version has a member and only this code lacks it.</summary>
    public InvalidDataException Deleted(Type type, string member) => new(
        $"{Shape.NameOf(type)} has no {member}"
        + (has is null ? "" : $" in this code, but version {version} has it. Put it back, beside its [Removed]"));

    private Layout CreateLayout(ObjectShape shape)
    {
        if (IsExact)
            shape.RequireExact();
        var hasIdentity = !shape.Type.IsValueType && (has?.Invoke(shape.Type, Identity) ?? shape.HasIdentity);
        return new Layout(Array.FindAll(shape.Fields, field => Has(shape.Type, field.Name)), hasIdentity);
    }

    /// <summary>The fields of a type that the version has, and whether its objects stay shared.</summary>
    internal sealed record Layout(StoredField[] Fields, bool HasIdentity);
}
