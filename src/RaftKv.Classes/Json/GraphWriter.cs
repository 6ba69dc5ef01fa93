using System.Buffers;
using System.Collections;
using System.Text;
using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>
/// Writes a value as JSON, so that equal values give equal bytes: fields by name, and hash tables by key. Objects and
/// collections are numbered as they begin. One that occurs again is written as its number, so it stays shared.
/// </summary>
/// <remarks>
/// A walk through objects that refer to each other can be as deep as there are objects. So a deep one is written
/// empty, and a later line has its number and its content.
/// </remarks>
internal sealed class GraphWriter(Utf8JsonWriter json, bool isSortKey)
{
    public const string Reference = "$ref";
    public const string Subtype = "$type";
    public const string Comparer = "$comparer";
    public const string Items = "$items";

    /// <summary>The depth from which the content of a value with an identity goes into a later line.</summary>
    private const int DeferralDepth = 64;

    /// <summary>The nesting of values without an identity for which there is always room.</summary>
    private const int PromisedDepth = 400;

    private static readonly JsonWriterOptions _options = new() { Encoder = LeafShape.Options.Encoder };

    private readonly Dictionary<object, int> _numbers = new(ReferenceEqualityComparer.Instance);
    private readonly List<string> _path = [];
    private readonly Queue<object> _deferred = [];
    private int _count;

    /// <exception cref="NotSupportedException">A part cannot be stored; the message names its field.</exception>
    public static byte[] Encode(object? value, Type type, bool isSortKey = false)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, _options);
        var writer = new GraphWriter(json, isSortKey);
        try
        {
            writer.Write(value, type);
            while (writer._deferred.TryDequeue(out var deferred))
            {
                json.Flush();
                json.Reset();
                bytes.Write("\n"u8);
                type = deferred.GetType();
                writer.WriteDeferred(deferred);
            }
        }
        catch (NotSupportedException problem)
        {
            var place = string.Join('.', writer._path.Take(10).Prepend(Shape.NameOf(type)));
            throw new NotSupportedException($"{place}: {problem.Message}");
        }

        json.Flush();
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>A value as text, for messages and comparisons.</summary>
    public static string TextOf(object? value, Type type)
    {
        try
        {
            return Encoding.UTF8.GetString(Encode(value, type));
        }
        catch (NotSupportedException)
        {
            return $"({Shape.NameOf(type)})";
        }
    }

    private static List<DictionaryEntry> SortedByKey(List<DictionaryEntry> items, Type type) =>
        type.IsPrimitive || type.IsEnum || type == typeof(Guid)
            ? [.. items.OrderBy(item => item.Key)]
            : [.. items.OrderBy(item => SortKeyOf(item.Key, type), StringComparer.Ordinal)];

    private static string SortKeyOf(object? key, Type type) =>
        key as string ?? Encoding.UTF8.GetString(Encode(key, type, isSortKey: true));

    private void Write(object? value, Type type)
    {
        if (json.CurrentDepth >= Shape.MaxDepth - 2)
        {
            throw new NotSupportedException($"records, structs or arrays are nested more than {PromisedDepth} deep; "
                + "keep them in a list, or link them by a class with a field that is not readonly");
        }

        if (value is DateTime { Kind: DateTimeKind.Local })
            throw new NotSupportedException("a local DateTime differs between servers; use UTC or a DateTimeOffset");
        if (value is null)
        {
            json.WriteNullValue();
            return;
        }

        switch (Shape.Of(type))
        {
            case LeafShape leaf:
                leaf.Write(json, value);
                break;
            case CollectionShape collection:
                WriteCollection(value, collection);
                break;
            case ObjectShape declared:
                WriteObject(value, declared);
                break;
        }
    }

    private void WriteObject(object value, ObjectShape declared)
    {
        var shape = value.GetType() == declared.Type ? declared : declared.Subtype(value.GetType().Name);
        if (TryWriteReference(value, shape.HasIdentity))
            return;
        json.WriteStartObject();
        if (shape != declared)
            json.WriteString(Subtype, shape.Type.Name);
        if (!TryDefer(value, shape.HasIdentity))
            WriteFields(value, shape);
        json.WriteEndObject();
    }

    private void WriteFields(object value, ObjectShape shape)
    {
        foreach (var (name, field) in shape.Fields)
        {
            json.WritePropertyName(name);
            _path.Add(name);
            Write(field.GetValue(value), field.FieldType);
            _path.RemoveAt(_path.Count - 1);
        }
    }

    private void WriteCollection(object value, CollectionShape shape)
    {
        // Behind an interface, a collection is only its items. The runtime shares empty arrays.
        var hasIdentity = value.GetType() == shape.Type && value is not Array { Length: 0 };
        if (TryWriteReference(value, hasIdentity))
            return;
        // The reader cannot create an array before it knows the length.
        var items = TryDefer(value, hasIdentity && value is not Array) ? [] : ItemsOf(value, shape);
        if (shape.ComparerOf(value) is not { } comparer)
        {
            WriteItems(items, shape.ItemTypes);
            return;
        }

        json.WriteStartObject();
        json.WriteString(Comparer, comparer);
        json.WritePropertyName(Items);
        WriteItems(items, shape.ItemTypes);
        json.WriteEndObject();
    }

    private List<DictionaryEntry> ItemsOf(object collection, CollectionShape shape)
    {
        if (!shape.IsUnordered)
            return shape.ItemsOf(collection);
        // A key may refer to its own table, whose order is being decided.
        return isSortKey ? [] : SortedByKey(shape.ItemsOf(collection), shape.ItemTypes[0]);
    }

    private void WriteItems(List<DictionaryEntry> items, Type[] types)
    {
        json.WriteStartArray();
        foreach (var (key, value) in items)
        {
            if (types.Length == 1)
            {
                Write(key, types[0]);
                continue;
            }

            json.WriteStartArray();
            Write(key, types[0]);
            Write(value, types[1]);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    /// <summary>A value without an identity is written each time that it occurs, so a cycle would never end.</summary>
    private bool TryDefer(object value, bool hasIdentity)
    {
        if (!hasIdentity || json.CurrentDepth < DeferralDepth)
            return false;
        _deferred.Enqueue(value);
        return true;
    }

    private void WriteDeferred(object value)
    {
        json.WriteStartArray();
        json.WriteNumberValue(_numbers[value]);
        var shape = Shape.Of(value.GetType());
        if (shape is CollectionShape collection)
        {
            WriteItems(ItemsOf(value, collection), collection.ItemTypes);
        }
        else
        {
            json.WriteStartObject();
            WriteFields(value, (ObjectShape)shape);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Writes the number of a value that has occurred before. Otherwise gives it the next number.</summary>
    private bool TryWriteReference(object value, bool hasIdentity)
    {
        if (!hasIdentity || _numbers.TryAdd(value, _count))
        {
            _count++;
            return false;
        }

        json.WriteStartObject();
        json.WriteNumber(Reference, _numbers[value]);
        json.WriteEndObject();
        return true;
    }
}
