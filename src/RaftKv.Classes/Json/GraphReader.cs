using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>Reads what a <see cref="GraphWriter"/> has written. It refuses a field that it would drop.</summary>
internal sealed class GraphReader
{
    private static readonly JsonDocumentOptions _options = new() { MaxDepth = Shape.MaxDepth };

    // The objects and collections by their numbers.
    private readonly List<object> _values = [];

    // The items of sets and dictionaries wait here, because a key in a cycle gets its fields later.
    private readonly List<(CollectionShape Shape, object Collection, object?[] Parts)> _keyed = [];

    public static object? Decode(ReadOnlyMemory<byte> bytes, Type type)
    {
        if (Shape.Of(type) is LeafShape && !bytes.Span.StartsWith((byte)'['))
            return JsonSerializer.Deserialize(bytes.Span, type, LeafShape.Options);
        var reader = new GraphReader();
        object? value = null;
        foreach (var line in bytes.Span.Split((byte)'\n'))
        {
            using var document = JsonDocument.Parse(bytes[line], _options);
            if (line.Start.Value == 0)
                value = reader.Read(document.RootElement, type);
            else
                reader.ReadDeferred(document.RootElement);
        }

        foreach (var (shape, collection, parts) in reader._keyed)
            shape.Add(collection, position: 0, parts);
        return value;
    }

    private static JsonElement? Find(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var found) ? found : null;

    private object? Read(JsonElement json, Type type)
    {
        if (Find(json, GraphWriter.Reference) is { } number)
            return _values[number.GetInt32()];
        return Shape.Of(type) switch
        {
            LeafShape when json.ValueKind == JsonValueKind.Null => json.Deserialize(type, LeafShape.Options),
            LeafShape leaf => leaf.Read(json),
            _ when json.ValueKind == JsonValueKind.Null => null,
            CollectionShape collection => ReadCollection(json, collection),
            var other => ReadObject(json, (ObjectShape)other),
        };
    }

    private void ReadDeferred(JsonElement line)
    {
        var value = _values[line[0].GetInt32()];
        var shape = Shape.Of(value.GetType());
        if (shape is CollectionShape collection)
            ReadItems(line[1], collection, value);
        else
            ReadFields(line[1], (ObjectShape)shape, value);
    }

    private object ReadObject(JsonElement json, ObjectShape declared)
    {
        var shape = Find(json, GraphWriter.Subtype) is { } name ? declared.Subtype(name.GetString()!) : declared;
        var value = shape.Create();
        _values.Add(value);
        ReadFields(json, shape, value);
        return value;
    }

    private void ReadFields(JsonElement json, ObjectShape shape, object value)
    {
        foreach (var property in json.EnumerateObject())
        {
            if (shape.Fields.TryGetValue(property.Name, out var field))
                field.SetValue(value, Read(property.Value, field.FieldType));
            else if (property.Name != GraphWriter.Subtype)
                throw new InvalidDataException($"{Shape.NameOf(shape.Type)} has no field {property.Name}");
        }
    }

    private object ReadCollection(JsonElement json, CollectionShape shape)
    {
        var items = Find(json, GraphWriter.Items) ?? json;
        var collection = shape.Create(items.GetArrayLength(), Find(json, GraphWriter.Comparer)?.GetString());
        _values.Add(collection);
        ReadItems(items, shape, collection);
        return collection;
    }

    private void ReadItems(JsonElement items, CollectionShape shape, object collection)
    {
        var types = shape.ItemTypes;
        foreach (var (position, item) in items.EnumerateArray().Index())
        {
            object?[] parts =
                types.Length == 1 ? [Read(item, types[0])] : [Read(item[0], types[0]), Read(item[1], types[1])];
            if (shape.ComparesObjects)
                _keyed.Add((shape, collection, parts));
            else
                shape.Add(collection, position, parts);
        }
    }
}
