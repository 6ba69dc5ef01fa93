using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim.World;

/// <summary>Shows a message as its <c>ToString</c> does, but with the items of its collections.</summary>
internal static class MessageText
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.DeclaredOnly;
    private const int MostDepth = 8;

    /// <summary>A longer collection shows half as many items from each of its ends.</summary>
    private const int MostItems = 8;

    /// <summary>Collections in collections show no more items in all.</summary>
    private const int MostItemsInAll = 64;

#pragma warning disable RS0030 // Worlds share only facts about types.
    private static readonly ConcurrentDictionary<Type, Printer> _printers = [];

    private static string Of(object? value, int depth, int room) =>
        value is null ? ""
        : depth == 0 ? "…"
        : _printers.GetOrAdd(value.GetType(), PrinterOf)(value, depth - 1, room);
#pragma warning restore RS0030

    private delegate string Printer(object value, int depth, int room);

    public static string Of(object message) => Of(message, MostDepth, MostItemsInAll);

    private static Printer PrinterOf(Type type)
    {
        var toString = type.GetMethod(nameof(ToString), Type.EmptyTypes)!;
        if (ObjectFields.IsMemory(type) && type.GenericTypeArguments[0] != typeof(char))
            return static (value, depth, room) => Of(ObjectFields.ItemsOfMemory(value), depth, room);
        if (toString.DeclaringType!.IsIn(nameof(System)) && typeof(ITuple).IsAssignableFrom(type))
            return static (value, depth, room) => $"({string.Join(", ", ItemsOf((ITuple)value, depth, room))})";
        if (toString.DeclaringType!.IsIn(nameof(System)) && typeof(IUnion).IsAssignableFrom(type))
            return static (value, depth, room) => Of(((IUnion)value).Value, depth, room);
        if (type.Name == typeof(KeyValuePair<,>).Name)
        {
            var (key, item) = (type.GetProperty("Key")!, type.GetProperty("Value")!);
            return (pair, depth, room) =>
                $"{Of(key.GetValue(pair), depth, room)}: {Of(item.GetValue(pair), depth, room)}";
        }

        // A query of LINQ has no count, and its enumeration would run code.
        if ((toString.DeclaringType == typeof(object) || toString.DeclaringType == typeof(ValueType))
            && !type.IsIn("System.Linq") && Implements(type, nameof(ICollection), nameof(IReadOnlyCollection<>)))
        {
            // The order of a hash table may differ between two runs of a seed.
            var sorts = Implements(type, nameof(ISet<>), nameof(IDictionary), nameof(IReadOnlyDictionary<,>))
                && !type.Name.Contains("Sorted", StringComparison.Ordinal)
                && !type.Name.Contains("Ordered", StringComparison.Ordinal);
            return (value, depth, room) => OfCollection(value, sorts || IsViewOfHashTable(type), depth, room);
        }

        return IsPlainRecord(type, toString) ? PrinterOfRecord(type) : Plain;
    }

    private static string Plain(object value, int depth, int room) =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{value}");

    private static bool IsViewOfHashTable(Type type) => type.IsNested && type.IsIn("System.Collections");

    private static bool Implements(Type type, params string[] names) =>
        Array.Exists(type.GetInterfaces(), each => names.Contains(each.Name.Split('`')[0]));

    private static bool IsPlainRecord(Type type, MethodInfo toString) =>
        toString.IsDefined(typeof(CompilerGeneratedAttribute)) && ObjectFields.WithBases(type).All(each =>
            each.GetMethod("PrintMembers", Declared | BindingFlags.NonPublic, [typeof(System.Text.StringBuilder)])
                ?.IsDefined(typeof(CompilerGeneratedAttribute)) != false);

    private static Printer PrinterOfRecord(Type type)
    {
        var members = ObjectFields.WithBases(type).Reverse().SelectMany(MembersOf).DistinctBy(each => each.Name)
            .ToArray();
        if (Array.TrueForAll(members, each => each.Type.IsPrimitive || each.Type.IsEnum || each.Type == typeof(string)))
            return Plain;
        var name = type.Name.Split('`')[0];
        return (value, depth, room) =>
        {
            var texts = members.Select(each => $"{each.Name} = {Of(each.Read(value), depth, room)}");
            return $"{name} {{ {string.Join(", ", texts)} }}";
        };
    }

    private static IEnumerable<(string Name, Type Type, Func<object?, object?> Read)> MembersOf(Type type) =>
    [
        .. from property in type.GetProperties(Declared)
           where property is { CanRead: true, PropertyType.IsByRefLike: false } && property.GetIndexParameters() is []
           orderby property.MetadataToken
           select (property.Name, property.PropertyType, (Func<object?, object?>)property.GetValue),
        .. from field in type.GetFields(Declared)
           orderby field.MetadataToken
           select (field.Name, field.FieldType, (Func<object?, object?>)field.GetValue),
    ];

    private static IEnumerable<string> ItemsOf(ITuple tuple, int depth, int room) =>
        Enumerable.Range(0, tuple.Length).Select(index => Of(tuple[index], depth, room));

    private static string OfCollection(object collection, bool sorts, int depth, int room)
    {
        if (ObjectFields.IsUnset(collection))
            return "";
        var items = ((IEnumerable)collection).Cast<object?>().ToArray();
        var shown = Math.Min(items.Length, Math.Min(MostItems, room));
        var roomOfItem = room / Math.Max(shown, 2);
        if (sorts)
            items = [.. items.Select(Text).OrderBy(text => text.Length).ThenBy(text => text, StringComparer.Ordinal)];
        string[] gap = shown < items.Length ? [$"… {items.Length - shown} more"] : [];
        string[] texts = [.. items[..(shown / 2)].Select(Text), .. gap, .. items[^((shown + 1) / 2)..].Select(Text)];
        return $"[{string.Join(", ", texts)}]";

        string Text(object? item) => item is null ? "null" : Of(item, depth, roomOfItem);
    }
}
