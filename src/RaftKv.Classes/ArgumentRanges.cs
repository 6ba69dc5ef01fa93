using RaftKv.Classes.Json;

namespace RaftKv.Classes;

/// <summary>
/// The values that this code can read at each place in the arguments of its commands: the range of an integer, and
/// whether it may be null. The descriptions in a <see cref="ClassSchema"/> leave those out, so that they may grow.
/// </summary>
/// <remarks>
/// A place is a member in the schema, such as <c>Order.Lines</c>, or a part of one, such as <c>Order.Lines[0]</c>.
/// Its text is the name of its integer type, if it has one, and a question mark if it takes null.
/// </remarks>
internal sealed class ArgumentRanges
{
    private const char TakesNull = '?';

    private static readonly Dictionary<string, (Int128 Least, Int128 Most)> _integers = new()
    {
        [nameof(SByte)] = (sbyte.MinValue, sbyte.MaxValue),
        [nameof(Byte)] = (byte.MinValue, byte.MaxValue),
        [nameof(Int16)] = (short.MinValue, short.MaxValue),
        [nameof(UInt16)] = (ushort.MinValue, ushort.MaxValue),
        [nameof(Int32)] = (int.MinValue, int.MaxValue),
        [nameof(UInt32)] = (uint.MinValue, uint.MaxValue),
        [nameof(Int64)] = (long.MinValue, long.MaxValue),
        [nameof(UInt64)] = (ulong.MinValue, ulong.MaxValue),
    };

    private readonly Dictionary<string, Type> _types = [];

    /// <summary>The texts that are not empty, by their places.</summary>
    public SortedDictionary<string, string> Texts { get; } = new(StringComparer.Ordinal);

    public static string PlaceOfPart(string place, int position) => $"{place}[{position}]";

    /// <summary>The types of a collection's items or of a tuple's fields. A schema has no members for those.</summary>
    public static Type[] PartsOf(Type type) => Shape.Of(type) switch
    {
        CollectionShape collection => collection.ItemTypes,
        ObjectShape tuple when Shape.IsOfFramework(tuple.Type) => Array.ConvertAll(tuple.Fields, field => field.Type),
        _ => [],
    };

    /// <summary>Whether a text allows a value that this code has read at a place.</summary>
    public bool Allows(string text, string place, object? value)
    {
        if (value is null)
            return text.EndsWith(TakesNull) || !Texts.GetValueOrDefault(place, "").EndsWith(TakesNull);
        if (RangeOf(text) is not var (least, most))
            return true;
        var number = value is ulong large ? (Int128)large : (Int128)Convert.ToInt64(value, null);
        return least <= number && number <= most;
    }

    /// <param name="place">The place.</param>
    /// <param name="type">Its declared type.</param>
    /// <param name="isNullable">Whether it is a parameter of a reference type that takes null.</param>
    public void Add(string place, Type type, bool isNullable = false)
    {
        var underlying = Nullable.GetUnderlyingType(type);
        var plain = underlying ?? type;
        var integer = plain.IsPrimitive && _integers.ContainsKey(plain.Name) ? plain.Name : "";
        var text = underlying is not null || isNullable ? integer + TakesNull : integer;
        _types[place] = type;
        if (text.Length > 0)
            Texts[place] = text;
        foreach (var (position, part) in PartsOf(type).Index())
            Add(PlaceOfPart(place, position), part);
    }

    /// <summary>Checks that this code can read each value that a version accepts.</summary>
    /// <exception cref="InvalidDataException">It cannot; the message names the place.</exception>
    public void RequireWider(Dictionary<string, string> stored)
    {
        foreach (var (place, text) in stored)
        {
            if (!_types.TryGetValue(place, out var type))
                continue;
            var own = Texts.GetValueOrDefault(place, "");
            var losesNull = type.IsValueType && text.EndsWith(TakesNull) && !own.EndsWith(TakesNull);
            var losesNumbers = RangeOf(text) is var (least, most) && RangeOf(own) is var (ownLeast, ownMost)
                && (least < ownLeast || ownMost < most);
            if (losesNull || losesNumbers)
            {
                throw new InvalidDataException(
                    $"calls of that version may have {(losesNull ? "null" : $"any {text.TrimEnd(TakesNull)}")} in "
                    + $"{place}, which is {Shape.NameOf(type)} now. Keep its type, or add another method");
            }
        }
    }

    private static (Int128 Least, Int128 Most)? RangeOf(string text) =>
        _integers.TryGetValue(text.TrimEnd(TakesNull), out var range) ? range : null;
}
