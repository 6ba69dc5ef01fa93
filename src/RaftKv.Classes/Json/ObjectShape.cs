using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Classes.Json;

/// <summary>A class, record, struct or tuple, which is stored by its fields.</summary>
internal sealed class ObjectShape : Shape
{
    private const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly ConstructorInfo? _constructor;

    /// <exception cref="NotSupportedException">The type has fields of .NET, or two fields of one name.</exception>
    public ObjectShape(Type type)
    {
        var isTuple = type.IsValueType && type.IsAssignableTo(typeof(ITuple));
        if (type.HasElementType || type.IsFunctionPointer || (!isTuple && AncestryOf(type).Any(IsOfFramework))
            || type == typeof(object))
            throw new NotSupportedException($"the default serializer cannot store the type {NameOf(type)}");
        Type = type;
        _constructor = type.GetConstructor(Own, Type.EmptyTypes);
        foreach (var field in FieldsOf(type).Where(field => !IsLeftOut(field)))
        {
            if (!Fields.TryAdd(NameOf(field), field))
                throw new NotSupportedException($"{NameOf(type)} has two fields with the name {NameOf(field)}");
        }

        var hasOwnEquality = type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType != typeof(object);
        HasIdentity = !type.IsValueType && !(hasOwnEquality && Fields.Values.All(field => field.IsInitOnly));
    }

    public Type Type { get; }

    /// <summary>The stored fields by their names.</summary>
    public SortedDictionary<string, FieldInfo> Fields { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a program can tell an object from its copy, so that shared objects must stay shared.</summary>
    public bool HasIdentity { get; }

    protected override IEnumerable<(string Field, Type Type)> Parts => Type.IsAbstract
        ? Subtypes.Select(subtype => ("", subtype))
        : Fields.Select(pair => (pair.Key, pair.Value.FieldType));

    private Type[] Subtypes => field ??=
    [
        .. Type.Assembly.GetTypes()
            .Where(other => other.IsAssignableTo(Type) && !other.IsAbstract && !other.ContainsGenericParameters),
    ];

    /// <summary>All instance fields of a type, also those of its base classes.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type type) => AncestryOf(type).SelectMany(one => one.GetFields(Own));

    public static bool IsLeftOut(FieldInfo field) => field.IsDefined(typeof(NonSerializedAttribute));

    /// <summary>The name of a field, or of the property or parameter for which the compiler has made it.</summary>
    public static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];

    /// <summary>Finds a derived type by its name. Stored bytes can name no type of another assembly.</summary>
    /// <exception cref="NotSupportedException">There is none, or there are several.</exception>
    public ObjectShape Subtype(string name) =>
        Array.FindAll(Subtypes, subtype => subtype.Name == name) is [var only] && Of(only) is ObjectShape shape
            ? shape
            : throw new NotSupportedException(
                $"the assembly of {NameOf(Type)} must have exactly one type {name} that derives from it");

    public object Create() => _constructor?.Invoke(null) ?? RuntimeHelpers.GetUninitializedObject(Type);

    private static IEnumerable<Type> AncestryOf(Type type)
    {
        for (var one = type; one is not null && one != typeof(object) && one != typeof(ValueType); one = one.BaseType)
            yield return one;
    }
}
