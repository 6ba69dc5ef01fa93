using System.Collections.Concurrent;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftKv.Classes.Json;

/// <summary>How the values of one type are stored: as a leaf of System.Text.Json, by items, or by fields.</summary>
internal abstract class Shape
{
    /// <summary>The deepest nesting in a line of JSON. The stack of a loop has room for it.</summary>
    public const int MaxDepth = 500;

    private static readonly ConcurrentDictionary<Type, Shape> _known = [];

    /// <summary>The types of the values inside a value, each with the name of its field, or an empty one.</summary>
    protected abstract IEnumerable<(string Field, Type Type)> Parts { get; }

    /// <exception cref="NotSupportedException">The type cannot be stored.</exception>
    public static Shape Of(Type type) => _known.GetOrAdd(type, Create);

    /// <summary>Checks that all values of a type can be stored, as far as their declarations tell.</summary>
    /// <param name="type">The type.</param>
    /// <param name="place">Names the value in a message.</param>
    /// <exception cref="NotSupportedException">A part cannot be stored; the message names its field.</exception>
    public static void Require(Type type, string place) => Require(type, place, []);

    /// <summary>Whether a type belongs to .NET. Its private fields may change with the runtime.</summary>
    public static bool IsOfFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    /// <summary>The name of a type as in C#.</summary>
    public static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>"
        : type.Name;

    private static void Require(Type type, string place, HashSet<Type> visited)
    {
        if (!visited.Add(type))
            return;
        (string Field, Type Type)[] parts;
        try
        {
            parts = [.. Of(type).Parts];
        }
        catch (NotSupportedException problem)
        {
            throw new NotSupportedException($"{place}: {problem.Message}");
        }

        foreach (var (field, part) in parts)
            Require(part, field.Length == 0 ? place : $"{place}.{field}", visited);
    }

    private static Shape Create(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
            return Of(underlying);
        if (LeafShape.Fits(type))
            return new LeafShape(type);
        return CollectionShape.TryCreate(type) is { } collection ? collection : new ObjectShape(type);
    }
}

/// <summary>
/// A value that System.Text.Json writes as a number or a string. It would replace half of a surrogate pair, so such
/// text is an array of its code units.
/// </summary>
internal sealed class LeafShape(Type type) : Shape
{
    private static readonly Type[] _others =
    [
        typeof(string), typeof(byte[]), typeof(decimal), typeof(Int128), typeof(UInt128), typeof(Guid), typeof(Uri),
        typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan), typeof(Version),
    ];

    public static JsonSerializerOptions Options { get; } = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        MaxDepth = MaxDepth,
    };

    protected override IEnumerable<(string Field, Type Type)> Parts => [];

    public static bool Fits(Type type) =>
        (type.IsPrimitive && type != typeof(nint) && type != typeof(nuint)) || type.IsEnum || _others.Contains(type);

    public void Write(Utf8JsonWriter json, object value)
    {
        if (value is string or char && !IsUnicode(value.ToString()!))
            JsonSerializer.Serialize(json, value.ToString()!.Select(unit => (int)unit), Options);
        else
            JsonSerializer.Serialize(json, value, type, Options);
    }

    public object Read(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Array || (type != typeof(string) && type != typeof(char)))
            return json.Deserialize(type, Options)!;
        var text = string.Concat(json.EnumerateArray().Select(unit => (char)unit.GetUInt16()));
        return type == typeof(char) ? text.Single() : text;
    }

    private static bool IsUnicode(string text) => !text.AsSpan().ContainsAnyInRange('\ud800', '\udfff')
        || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text;
}
