using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Requests and responses as text for traces and failures, without the fields that are zero.</summary>
internal static class CallText
{
    private const int MostItems = 8;
    private const int MostBytes = 24;

    public static string Of(Answer answer) =>
        answer.Error is { } error ? $"\"{error.Text}\"" : answer.Response is { } response ? Of(response) : "ended";

    public static string Of(IMessage message) =>
        message.Descriptor.Name.EndsWith("Request", StringComparison.Ordinal)
            ? $"{message.Descriptor.Name[..^"Request".Length]}({Fields(message)})"
            : Value(message);

    public static string Of(IEnumerable<Event> events) => Value(events.ToList());

    /// <summary>Names the first field in which two messages of one type differ.</summary>
    /// <returns>Null if they differ only in the ids and terms of headers.</returns>
    public static string? Difference(IMessage actual, IMessage expected) => actual.Descriptor.Fields
        .InFieldNumberOrder().Where(field => actual is not ResponseHeader || field.Name == "revision")
        .Select(field => Difference(field.Name, field.Accessor.GetValue(actual), field.Accessor.GetValue(expected)))
        .FirstOrDefault(difference => difference is not null);

    private static string? Difference(string name, object? actual, object? expected) => (actual, expected) switch
    {
        _ when Equals(actual, expected) => null,
        (IList left, IList right) when left.Count != right.Count =>
            $"{name} has {left.Count} items instead of {right.Count}",
        (IList left, IList right) => Enumerable.Range(0, left.Count)
            .Select(i => Difference($"{name}[{i}]", left[i], right[i])).FirstOrDefault(each => each is not null),
        (IMessage left and not Pair, IMessage right) => Difference(left, right) is { } inner ? $"{name}.{inner}" : null,
        _ => $"{name} is {Value(actual)} instead of {Value(expected)}",
    };

    private static string Fields(IMessage message) => string.Join(", ", message.Descriptor.Fields.InFieldNumberOrder()
        .Select(field => Field(field, field.Accessor.GetValue(message), message)).OfType<string>());

    private static string? Field(FieldDescriptor field, object? value, IMessage message) => value switch
    {
        _ when field.ContainingOneof is not null && !field.Accessor.HasValue(message) => null,
        IMessage inner when field.ContainingOneof is not null => Of(inner),
        null or false or "" or ByteString { IsEmpty: true } or IList { Count: 0 } => null,
        0L or 0UL or 0 or 0U when field.ContainingOneof is null => null,
        Enum choice when Convert.ToInt32(choice, CultureInfo.InvariantCulture) == 0 && message is not Compare => null,
        true => field.Name,
        ResponseHeader header => $"at revision {header.Revision}",
        _ => $"{field.Name} {Value(value)}",
    };

    private static string Value(object? value) => value switch
    {
        null => "absent",
        ByteString bytes => string.Concat(bytes.Take(MostBytes).Select(each => each is > 32 and < 127
            ? $"{(char)each}" : $"\\x{each:x2}")) + (bytes.Length > MostBytes ? "…" : ""),
        Pair pair => $"{Value(pair.Key)}={Value(pair.Value)} (created {pair.CreateRevision}, modified "
            + $"{pair.ModRevision}, version {pair.Version}{(pair.Lease == 0 ? "" : $", lease {pair.Lease}")})",
        Event change => (change.Type == Event.Types.EventType.Delete
                ? $"delete {Value(change.Kv.Key)} at {change.Kv.ModRevision}"
                : $"put {Value(change.Kv)}")
            + (change.PrevKv is null ? "" : $" after {Value(change.PrevKv)}"),
        RequestOp or ResponseOp => Fields((IMessage)value),
        IMessage message => $"{{{Fields(message)}}}",
        IList list => $"[{string.Join(", ", list.Cast<object>().Take(MostItems).Select(Value))}"
            + (list.Count > MostItems ? $", and {list.Count - MostItems} more]" : "]"),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };
}
