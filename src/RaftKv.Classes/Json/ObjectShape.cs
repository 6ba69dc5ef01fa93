using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Classes.Json;

/// <summary>A class, record, struct or tuple, which is stored by its fields.</summary>
internal sealed class ObjectShape : Shape
{
    public const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <exception cref="NotSupportedException">The type has fields of .NET, or two fields of one name.</exception>
    public ObjectShape(Type type)
        : base(type)
    {
        var isTuple = type.IsValueType
            && (type.IsAssignableTo(typeof(ITuple)) || type.Name == typeof(KeyValuePair<,>).Name);
        if (type.HasElementType || type.IsFunctionPointer || (!isTuple && AncestryOf(type).Any(IsOfFramework))
            || type == typeof(object))
            throw new NotSupportedException($"the default serializer cannot store the type {NameOf(type)}");
        Name = StoredNames.Of(type);
        Removed = StoredNames.RemovedFrom(type);
        Constructor = type.GetConstructor(Own, Type.EmptyTypes);
        var all = FieldsOf(type).Select(info => new StoredField(info)).ToArray();
        Fields = [.. all.Where(field => !IsLeftOut(field.Info)).OrderBy(field => field.Name, StringComparer.Ordinal)];
        LeftOut = [.. all.Except(Fields).Where(field => !MayCaptureOwner(field.Type))];
        if (Fields.CountBy(field => field.Name).FirstOrDefault(name => name.Value > 1).Key is { } twice)
            throw new NotSupportedException($"{NameOf(type)} has two fields with the name {twice}");
        HeapBytes = HeaderBytes + all.Sum(field => RuntimeHelpers.SizeOf(field.Type.TypeHandle));
        var hasOwnEquality = type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType != typeof(object);
        HasIdentity = !type.IsValueType && !(hasOwnEquality && Fields.All(field => field.Info.IsInitOnly));
    }

    /// <summary>The stored name of the type.</summary>
    public string Name { get; }

    /// <summary>The constructor without parameters, if there is one.</summary>
    public ConstructorInfo? Constructor { get; }

    /// <summary>The stored fields in the order of their names.</summary>
    public StoredField[] Fields { get; }

    /// <summary>The fields that are no state, and get their initial values after a snapshot.</summary>
    public StoredField[] LeftOut { get; }

    /// <inheritdoc cref="RemovedAttribute.Names"/>
    public HashSet<string> Removed { get; }

    public InitialValues InitialValues => field ??= new InitialValues(this);

    /// <summary>The memory of one object, without those to which it refers.</summary>
    public int HeapBytes { get; }

    /// <summary>Whether a program can tell an object from its copy, so that shared objects must stay shared.</summary>
    public bool HasIdentity { get; }

    protected override IEnumerable<(string Field, Type Type)> Parts => Type.IsAbstract
        ? Subtypes.Select(subtype => ("", subtype))
        : Fields.Select(one => (one.Name, one.Type));

    /// <summary>The types of the objects that a field of this type can store.</summary>
    public Type[] Subtypes => field ??= Type.IsSealed || Type.IsDefined(typeof(ClassVersionAttribute))
        ? []
        : Array.FindAll(
            Type.Assembly.GetTypes(),
            other => other.IsAssignableTo(Type) && !other.IsAbstract && !other.ContainsGenericParameters);

    private ILookup<string, Type> SubtypesByName => field ??= Subtypes.ToLookup(StoredNames.Of);

    /// <summary>All instance fields of a type, also those of its base classes.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type type) => AncestryOf(type).SelectMany(one => one.GetFields(Own));

    public static bool IsLeftOut(FieldInfo field) => field.IsDefined(typeof(NonSerializedAttribute));

    /// <summary>The name of a field, or of the property or parameter for which the compiler has made it.</summary>
    public static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];

    public bool HasSubtype(string name) => SubtypesByName.Contains(name);

    /// <summary>Finds a derived type by its name. Stored bytes can name no type of another assembly.</summary>
    /// <exception cref="NotSupportedException">There is none, or there are several.</exception>
    public ObjectShape Subtype(string name) =>
        SubtypesByName[name].ToArray() is [var only] && Of(only) is ObjectShape shape
            ? shape
            : throw new NotSupportedException(
                $"the assembly of {NameOf(Type)} must have exactly one type {name} that derives from it");

    /// <summary>The shape of an object in a field of this type.</summary>
    /// <exception cref="NotSupportedException">A reader would not find its type.</exception>
    public ObjectShape ShapeOf(object value)
    {
        var type = value.GetType();
        if (type == Type)
            return this;
        var found = Subtype((TryOf(type) as ObjectShape)?.Name ?? type.Name);
        return found.Type == type ? found : throw new NotSupportedException($"{type} has the name of {found.Type}");
    }

    /// <exception cref="NotSupportedException">The fields do not show the whole value.</exception>
    public void RequireExact()
    {
        if (Type.IsDefined(typeof(InlineArrayAttribute)) || Type.IsDefined(typeof(UnsafeValueTypeAttribute)))
            throw new NotSupportedException("an inline array or a fixed buffer cannot be stored; use an array");
        if (Type.IsExplicitLayout)
            throw new NotSupportedException("fields that may overlap cannot be stored");
    }

    public object Create() => Constructor?.Invoke(null) ?? RuntimeHelpers.GetUninitializedObject(Type);

    public static IEnumerable<Type> AncestryOf(Type type)
    {
        for (var one = type; one is not null && one != typeof(object) && one != typeof(ValueType); one = one.BaseType)
            yield return one;
    }

    /// <summary>An initial value comes from another object, so it must not be code that refers to that one.</summary>
    private static bool MayCaptureOwner(Type type) => type.IsAssignableTo(typeof(Delegate))
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Lazy<>));
}
