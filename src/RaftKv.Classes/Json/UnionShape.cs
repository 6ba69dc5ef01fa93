using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Classes.Json;

/// <summary>
/// A union, which is stored as the name of its case and the value. Its cases come and go like derived types. One
/// without a value has neither.
/// </summary>
internal sealed class UnionShape : Shape
{
    /// <summary>The name of the property with the value.</summary>
    public const string Content = "$value";

    private readonly FieldInfo _value;

    /// <exception cref="NotSupportedException">Two cases have one name.</exception>
    private UnionShape(Type type, FieldInfo value)
        : base(type)
    {
        _value = value;
        foreach (var constructor in type.GetConstructors())
        {
            if (constructor.GetParameters() is not [{ ParameterType: var declared }])
                continue;
            var ofCase = declared.IsByRef ? declared.GetElementType()! : declared;
            ofCase = Nullable.GetUnderlyingType(ofCase) ?? ofCase;
            var name = StoredNameOf(ofCase);
            if (!Cases.TryAdd(name, ofCase) && Cases[name] != ofCase)
                throw new NotSupportedException($"{NameOf(type)} has two cases with the name {name}");
        }
    }

    /// <summary>The types by their stored names.</summary>
    public SortedList<string, Type> Cases { get; } = new(StringComparer.Ordinal);

    protected override IEnumerable<(string Field, Type Type)> Parts => Cases.Select(one => (one.Key, one.Value));

    /// <returns><see langword="null"/> for any other type, also for a union with fields of its own.</returns>
    public static UnionShape? TryCreate(Type type) => type.IsDefined(typeof(UnionAttribute))
        && ObjectShape.FieldsOf(type).ToArray() is [var only] && only.FieldType == typeof(object)
            ? new UnionShape(type, only)
            : null;

    /// <returns><see langword="null"/> if the union has no value.</returns>
    /// <exception cref="NotSupportedException">Its value is of no case.</exception>
    public (string Name, Type Type, object Value)? CaseOf(object union)
    {
        if (_value.GetValue(union) is not { } value)
            return null;
        var position = Cases.IndexOfValue(value.GetType());
        for (var other = 0; other < Cases.Count && position < 0; other++)
            position = Cases.GetValueAtIndex(other).IsInstanceOfType(value) ? other : -1;
        return position >= 0
            ? (Cases.GetKeyAtIndex(position), Cases.GetValueAtIndex(position), value)
            : throw new NotSupportedException($"{NameOf(value.GetType())} is no case of {NameOf(Type)}");
    }

    public object With(object? value)
    {
        var union = RuntimeHelpers.GetUninitializedObject(Type);
        _value.SetValue(union, value);
        return union;
    }

    private static string StoredNameOf(Type type)
    {
        if (type.IsArray)
            return $"{StoredNameOf(type.GetElementType()!)}[]";
        var name = StoredNames.Of(type).Split('`')[0];
        return type.IsGenericType
            ? $"{name}<{string.Join(", ", type.GetGenericArguments().Select(StoredNameOf))}>"
            : name;
    }
}
