using System.Reflection;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftKv.Classes.Json;

/// <summary>
/// A value that System.Text.Json writes as a number or a string. It would replace half of a surrogate pair, so such
/// text is an array of its code units.
/// </summary>
internal class LeafShape(Type type) : Shape(type)
{
    private static readonly Type[] _others =
    [
        typeof(string), typeof(byte[]), typeof(decimal), typeof(Int128), typeof(UInt128), typeof(Guid), typeof(Uri),
        typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan), typeof(Version),
        typeof(ReadOnlyMemory<byte>),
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

    public virtual void Write(Utf8JsonWriter json, object value, StoredFormat format)
    {
        if (value is DateTime { Kind: DateTimeKind.Local })
            throw new NotSupportedException("a local DateTime differs between servers; use UTC or a DateTimeOffset");
        if (value is string or char && !IsUnicode(value.ToString()!))
            JsonSerializer.Serialize(json, value.ToString()!.Select(unit => (int)unit), Options);
        else if (!CommonLeaves.TryWrite(json, value))
            JsonSerializer.Serialize(json, value, Type, Options);
    }

    public virtual object Read(ref Utf8JsonReader json, StoredFormat format)
    {
        if (CommonLeaves.TryRead(ref json, Type) is { } common)
            return common;
        if (json.TokenType != JsonTokenType.StartArray || (Type != typeof(string) && Type != typeof(char)))
            return JsonSerializer.Deserialize(ref json, Type, Options)!;
        var text = string.Concat(JsonSerializer.Deserialize<ushort[]>(ref json, Options)!.Select(unit => (char)unit));
        return Type == typeof(char) ? text.Single() : text;
    }

    private static bool IsUnicode(string text) => !text.AsSpan().ContainsAnyInRange('\ud800', '\udfff')
        || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text;
}

/// <summary>
/// An enum. With a version, it is stored by its name, or by the names of its single flags. A value without a name is
/// stored as its number. So is one whose name is newer than the version, because that version's code has none for it.
/// </summary>
internal sealed class EnumShape : LeafShape
{
    private const string Separator = ", ";

    private readonly bool _hasFlags;
    private readonly HashSet<string> _removed;

    public EnumShape(Type type)
        : base(type)
    {
        _hasFlags = type.IsDefined(typeof(FlagsAttribute));
        _removed = StoredNames.RemovedFrom(type);
        foreach (var member in type.GetFields(BindingFlags.Static | BindingFlags.Public))
        {
            if (!Members.TryAdd(StoredNames.Of(member), BitsOf(member.GetValue(null)!)))
                throw new NotSupportedException($"{type.Name} has two members with the name {StoredNames.Of(member)}");
        }
    }

    /// <summary>The values by their stored names.</summary>
    public SortedList<string, ulong> Members { get; } = new(StringComparer.Ordinal);

    /// <summary>The names under which a format stores a value.</summary>
    public string[] NamesOf(object value, StoredFormat format) => NameOf(BitsOf(value), format)?.Split(Separator) ?? [];

    /// <summary>A single flag of a value for which only this code has a name; <see langword="null"/>: none.</summary>
    public string? UnknownFlagOf(object value, StoredFormat format) => Members
        .Where(member => _hasFlags && ulong.IsPow2(member.Value) && (BitsOf(value) & member.Value) != 0)
        .GroupBy(member => member.Value, member => member.Key)
        .FirstOrDefault(names => !names.Any(name => format.Has(Type, name)))?.First();

    public override void Write(Utf8JsonWriter json, object value, StoredFormat format)
    {
        if (format.IsExact && NameOf(BitsOf(value), format) is { } name)
            json.WriteStringValue(name);
        else
            base.Write(json, value, format);
    }

    public override object Read(ref Utf8JsonReader json, StoredFormat format)
    {
        if (json.TokenType != JsonTokenType.String)
            return base.Read(ref json, format);
        if (format is { IsExact: false, Use: StoredUse.Argument })
            throw new InvalidDataException($"without a version, a {Type.Name} is a number");
        var bits = 0UL;
        foreach (var name in json.GetString()!.Split(Separator))
        {
            if (!format.Has(Type, name))
                throw format.NotInSchema(Type, $"member {name}");
            if (!Members.TryGetValue(name, out var member))
                throw format.Deleted(Type, $"member {name}");
            bits |= member;
        }

        return Enum.ToObject(Type, bits);
    }

    private static ulong BitsOf(object value) => Convert.GetTypeCode(value) == TypeCode.UInt64
        ? Convert.ToUInt64(value, null)
        : unchecked((ulong)Convert.ToInt64(value, null));

    private string? NameOf(ulong bits, StoredFormat format)
    {
        if (_hasFlags)
        {
            // A combination such as All may get further flags.
            var flags = Members.Where(member => ulong.IsPow2(member.Value) && (bits & member.Value) != 0)
                .Where(member => format.Has(Type, member.Key)).ToArray();
            if (flags.Aggregate(0UL, (all, flag) => all | flag.Value) == bits)
                return bits == 0 ? null : string.Join(Separator, flags.Select(flag => flag.Key));
        }

        string? refused = null;
        foreach (var (name, value) in Members)
        {
            if (value != bits)
                continue;
            var isRemoved = _removed.Contains(name);
            // Each unset field holds 0, and the clients of the version in force know no newer name for it.
            if (bits == 0 && !isRemoved && format.InForce?.Has(Type, name) == false)
                continue;
            if (format.Has(Type, name))
                return name;
            if (isRemoved || format.RefusesNewNames)
                refused = name;
        }

        if (refused is not null)
            throw new NotSupportedException(format.Lacks(Type, $"member {refused}").Message);
        return null;
    }
}
