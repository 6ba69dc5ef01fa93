using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Sim.World;

#pragma warning disable RS0030 // A fingerprint is only compared with another one of the same object.
/// <summary>Hashes the parts of a message that can change. It calls none of the user's code.</summary>
/// <param name="handles">The types whose objects may change.</param>
internal sealed class MessageFingerprint(List<Type> handles)
{
    /// <summary>These two also end the walk through a message that refers to itself.</summary>
    private const int MostValues = 10_000;
    private const int MostDepth = 16;

    private const int BytesPerValue = 64;

    private static readonly ConcurrentDictionary<Type, Shape> _shapes = [];

    private HashCode _hash;

    private enum Kind
    {
        /// <summary>An object that cannot change, or a handle such as a node, a task or a delegate.</summary>
        Identity,
        Value,
        Text,
        Fields,
        Items,
        Numbers,
        Memory,
    }

    /// <summary>The number of values in the last fingerprint.</summary>
    public int Cost { get; private set; }

    /// <summary>Whether the last fingerprint has met anything that code can assign to.</summary>
    public bool HasVariableParts { get; private set; }

    /// <summary>Whether anything in a message of this type can change.</summary>
    public static bool CanChange(object message) => ShapeOf(message.GetType()).CanChange;

    public int Of(object message)
    {
        (_hash, Cost, HasVariableParts) = (default, 0, false);
        Add(message, MostDepth);
        return _hash.ToHashCode();
    }

    private static Shape ShapeOf(Type type) => _shapes.GetOrAdd(type, static type => Describe(type, MostDepth / 4));

    private static Shape Describe(Type type, int depth)
    {
        if (type.IsArray)
            return new(type.GetElementType()!.IsPrimitive ? Kind.Numbers : Kind.Items, CanChange: true);
        if (ObjectFields.IsMemory(type))
            return new(Kind.Memory, CanChange: true);
        if (type == typeof(StringBuilder))
            return new(Kind.Text, CanChange: true);
        var isOfDotNet = type.IsIn(nameof(System)) || type.IsIn(nameof(Microsoft));
        if (type.IsEnum || type == typeof(string)
            || (isOfDotNet && type is { IsValueType: true, IsGenericType: false }))
            return new(Kind.Value, CanChange: false);
        if (IsCollection(type))
        {
            var isFixed = type.IsIn("System.Collections.Immutable")
                && type.Name.StartsWith("Immutable", StringComparison.Ordinal)
                && Array.TrueForAll(type.GenericTypeArguments, item => IsFixed(item, depth));
            return new(isFixed && type.IsClass ? Kind.Identity : Kind.Items, !isFixed);
        }

        var isTuple = typeof(ITuple).IsAssignableFrom(type) || type.Name == typeof(KeyValuePair<,>).Name;
        if ((isOfDotNet && !isTuple) || type.Assembly == typeof(SimNode).Assembly
            || type.IsSubclassOf(typeof(Delegate)))
            return new(Kind.Identity, CanChange: false);
        var fields = Array.FindAll(ObjectFields.Of(type), field => type.IsValueType || IsContent(field));
        // Nobody can assign to the fields of a struct that is boxed, or that a readonly field holds.
        var changing = Array.FindAll(
            fields, field => !(field.IsInitOnly || type.IsValueType) || !IsFixed(field.FieldType, depth));
        return type.IsValueType ? new(Kind.Fields, changing.Length > 0, fields)
            : new(changing.Length > 0 ? Kind.Fields : Kind.Identity, changing.Length > 0, changing);
    }

    /// <summary>A query of LINQ is none, because its enumeration runs code.</summary>
    private static bool IsCollection(Type type) => type.Name == typeof(ArraySegment<>).Name
        || ObjectFields.WithBases(type).Any(
            each => each.IsIn("System.Collections") && typeof(IEnumerable).IsAssignableFrom(each));

    /// <summary>Whether no value of a declared type can change.</summary>
    private static bool IsFixed(Type type, int depth) => depth > 0 && type.IsSealed
        && !Describe(Nullable.GetUnderlyingType(type) ?? type, depth - 1).CanChange;

    /// <summary>
    /// A private field that only the object itself can assign is often a cache, such as that of a hash.
    /// </summary>
    private static bool IsContent(FieldInfo field)
    {
        if (field.DeclaringType!.IsIn(nameof(System)) && !typeof(ITuple).IsAssignableFrom(field.DeclaringType))
            return false;
        var name = ObjectFields.NameOf(field);
        return field.IsInitOnly || !field.IsPrivate || field.DeclaringType!.GetProperties().Any(
            property => property.CanWrite && property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    private void Add(object? value, int depth)
    {
        if (++Cost > MostValues || value is null || depth == 0)
        {
            _hash.Add(0);
            return;
        }

        var shape = ShapeOf(value.GetType());
        HasVariableParts |= shape.IsVariable;
        switch (shape.CanChange && IsHandle(value) ? Kind.Identity : shape.Kind)
        {
            case Kind.Identity:
                // Each reading of a struct makes another box.
                _hash.Add(value is ValueType ? 1 : RuntimeHelpers.GetHashCode(value));
                break;
            case Kind.Value:
                _hash.Add(value);
                break;
            case Kind.Text:
                _hash.Add($"{value}");
                break;
            case Kind.Fields:
                foreach (var field in shape.Fields!)
                    Add(field.GetValue(value), depth - 1);
                break;
            case Kind.Items when !ObjectFields.IsUnset(value):
                AddItems((IEnumerable)value, depth);
                break;
            case Kind.Numbers:
                var length = Buffer.ByteLength((Array)value);
                _hash.AddBytes(MemoryMarshal.CreateSpan(ref MemoryMarshal.GetArrayDataReference((Array)value), length));
                Cost += length / BytesPerValue;
                break;
            case Kind.Memory:
                Add(ObjectFields.ItemsOfMemory(value), depth);
                break;
        }
    }

    private void AddItems(IEnumerable items, int depth)
    {
        _hash.Add((items as ICollection)?.Count);
        foreach (var item in items)
        {
            if (Cost > MostValues)
                break;
            Add(item, depth - 1);
        }
    }

    private bool IsHandle(object value)
    {
        foreach (var type in handles)
        {
            if (type.IsInstanceOfType(value))
                return true;
        }

        return false;
    }

    private sealed record Shape(Kind Kind, bool CanChange, FieldInfo[]? Fields = null)
    {
        /// <summary>Whether the object itself can change, and not only one that it refers to.</summary>
        public bool IsVariable { get; } =
            CanChange && Fields?.All(field => field.IsInitOnly || field.DeclaringType!.IsValueType) != true;
    }
}
#pragma warning restore RS0030
