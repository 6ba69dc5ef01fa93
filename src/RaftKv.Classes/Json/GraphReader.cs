using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>Reads what a <see cref="GraphWriter"/> has written. It refuses a field that it would drop.</summary>
internal sealed class GraphReader
{
    private static readonly JsonDocumentOptions _options = new() { MaxDepth = Shape.MaxDepth };

    // The objects and collections by their numbers.
    private readonly List<object> _values = [];

    public static object? Decode(ReadOnlyMemory<byte> bytes, Type type)
    {
        if (Shape.Of(type) is LeafShape)
            return JsonSerializer.Deserialize(bytes.Span, type, LeafShape.Options);
        using var document = JsonDocument.Parse(bytes, _options);
        return new GraphReader().Read(document.RootElement, type);
    }

    private static JsonElement? Find(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var found) ? found : null;

    private object? Read(JsonElement json, Type type)
    {
        if (Find(json, GraphWriter.Reference) is { } number)
            return _values[number.GetInt32()];
        return Shape.Of(type) switch
        {
            LeafShape => json.Deserialize(type, LeafShape.Options),
            _ when json.ValueKind == JsonValueKind.Null => null,
            CollectionShape collection => ReadCollection(json, collection),
            var other => ReadObject(json, (ObjectShape)other),
        };
    }

    private object ReadObject(JsonElement json, ObjectShape declared)
    {
        var shape = Find(json, GraphWriter.Subtype) is { } name ? declared.Subtype(name.GetString()!) : declared;
        var value = shape.Create();
        _values.Add(value);
        foreach (var property in json.EnumerateObject())
        {
            if (shape.Fields.TryGetValue(property.Name, out var field))
                field.SetValue(value, Read(property.Value, field.FieldType));
            else if (property.Name != GraphWriter.Subtype)
                throw new InvalidDataException($"{Shape.NameOf(shape.Type)} has no field {property.Name}");
        }

        return value;
    }

    private object ReadCollection(JsonElement json, CollectionShape shape)
    {
        var items = Find(json, GraphWriter.Items) ?? json;
        var collection = shape.Create(items.GetArrayLength(), Find(json, GraphWriter.Comparer)?.GetString());
        _values.Add(collection);
        var types = shape.ItemTypes;
        foreach (var (position, item) in items.EnumerateArray().Index())
        {
            object?[] parts =
                types.Length == 1 ? [Read(item, types[0])] : [Read(item[0], types[0]), Read(item[1], types[1])];
            shape.Add(collection, position, parts);
        }

        return collection;
    }
}
