using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>
/// Passes messages through the serializer of a real node, and fails the run if one comes out changed. A lost field
/// would otherwise show only in the rare seed in which its value matters.
/// </summary>
internal sealed class SerializedMessages(Scheduler scheduler, MessageSerializer serializer)
{
    public const string Property = "a message survives its serializer";

    /// <summary>The serializer refuses deeper messages.</summary>
    private const int MostDepth = 128;

    private const string HowToInclude =
        "Make it a public property that can be set, or mark it with [JsonInclude], or with [JsonIgnore] if it need "
        + "not arrive. A tuple needs a record in its place";

    private readonly Dictionary<Type, FieldInfo[]> _arriving = [];

    /// <summary>Serializes the user's object in a message.</summary>
    /// <returns>Makes a new copy of the message for each call.</returns>
    public Func<object> Write(object message)
    {
        var body = Mailbox.BodyOf(message);
        var bytes = serializer.Write(body, MessageSerializer.DefaultMaxBytes);
        if (DifferenceOf(body, serializer.Read(bytes), MostDepth) is { } difference)
            scheduler.Fail(scheduler.Current, new InvariantViolationException(
                Property, $"{body.GetType().Name}{difference}"));
        return () => Mailbox.WithBody(message, serializer.Read(bytes));
    }

    /// <returns>The path to the first difference, with both values and a remedy; null if there is none.</returns>
    private string? DifferenceOf(object? sent, object? copy, int depth)
    {
        if (depth-- == 0 || ReferenceEquals(sent, copy))
            return null;
        if (sent is null || copy is null)
            return Unequal(sent, copy);
        var type = sent.GetType();
        if (sent is JsonElement or JsonNode)
            return $"{sent}" == $"{copy}" || (sent, copy) is (JsonElement one, JsonElement other)
                && JsonElement.DeepEquals(one, other) ? null : Unequal(sent, copy);
        if (ObjectFields.IsMemory(type) && copy.GetType() == type)
            return DifferenceOf(ObjectFields.ItemsOfMemory(sent), ObjectFields.ItemsOfMemory(copy), depth);
        if ((sent, copy) is (byte[] bytes, byte[] copied) && bytes.AsSpan().SequenceEqual(copied))
            return null;
        // A list may arrive as another type of list.
        if ((sent, copy) is (IEnumerable items and not string, IEnumerable copies and not string))
            return DifferenceOfItems(items, copies, depth);
        if (copy.GetType() != type)
            return $" is a {type.Name}, but arrives as a {copy.GetType().Name}. Declare it with its own type, or "
                + "list that in a [JsonDerivedType] of its base type";
        if (type.IsEnum || (type.IsIn(nameof(System)) && !type.IsGenericType))
            return sent.Equals(copy) ? null : Unequal(sent, copy);
        if (!_arriving.TryGetValue(type, out var fields))
            fields = _arriving[type] = Array.FindAll(ObjectFields.Of(type), MustArrive);
        return fields
            .Select(field => DifferenceOf(field.GetValue(sent), field.GetValue(copy), depth) is { } rest
                ? $".{ObjectFields.NameOf(field)}{rest}"
                : null)
            .FirstOrDefault(difference => difference is not null);
    }

    private string? DifferenceOfItems(IEnumerable sent, IEnumerable copy, int depth)
    {
        List<object?> items = [.. sent.Cast<object?>()], copies = [.. copy.Cast<object?>()];
        if (items.Count != copies.Count)
            return $" has the length {items.Count}, but arrives with {copies.Count}. {HowToInclude}";
        var isUnordered = sent is IDictionary || Array.Exists(
            sent.GetType().GetInterfaces(), each => each.Name is "ISet`1" or "IReadOnlyDictionary`2");
        var byHash = isUnordered ? copies.ToLookup(HashOf) : null;
        foreach (var (index, item) in items.Index())
        {
            if (DifferenceOf(item, copies[index], depth) is { } rest && !ArrivesElsewhere(item))
                return $"[{index}]{rest}";
        }

        return null;

        // A table may arrive in another order. A copy usually has the hash of its item, so the search begins there.
        bool ArrivesElsewhere(object? item) => byHash is not null
            && byHash[HashOf(item)].Concat(copies).Any(other => DifferenceOf(item, other, depth) is null);
    }

#pragma warning disable RS0030 // It decides only where a search begins, and not what that finds.
    private static int HashOf(object? item) => item?.GetHashCode() ?? 0;
#pragma warning restore RS0030

    /// <summary>A private field that only the object itself can assign is often a cache.</summary>
    private static bool MustArrive(FieldInfo field)
    {
        var (type, name) = (field.DeclaringType!, ObjectFields.NameOf(field));
        var property = type.GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .FirstOrDefault(each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        var isIgnored = ((MemberInfo?)property ?? field).GetCustomAttribute<JsonIgnoreAttribute>()
            is { Condition: JsonIgnoreCondition.Always };
        return !isIgnored && (field.IsInitOnly || !field.IsPrivate || property is { CanWrite: true });
    }

    private static string Unequal(object? sent, object? copy) =>
        $" is {Text(sent)}, but arrives as {Text(copy)}. {HowToInclude}";

    private static string Text(object? value) => value is null ? "null" : MessageText.Of(value);
}
