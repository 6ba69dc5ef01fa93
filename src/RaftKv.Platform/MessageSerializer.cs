using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftKv.Platform;

/// <summary>
/// Turns the messages of an <see cref="INode"/> into bytes: the name of the type, a space, and JSON. The simulator and
/// the real node share it. It reads only the types that the context lists, so a peer cannot name any other.
/// </summary>
internal sealed class MessageSerializer
{
    /// <summary>The default of <c>RpcOptions.MaxBodyBytes</c>.</summary>
    public const int DefaultMaxBytes = 16 * 1024 * 1024;

    private readonly Dictionary<string, JsonTypeInfo> _byName = [];
    private readonly Dictionary<Type, (byte[] Prefix, JsonTypeInfo Info)> _byType = [];
    private readonly string _context;

    /// <exception cref="ArgumentException">Two types have the same name.</exception>
    public MessageSerializer(JsonSerializerContext messages)
    {
        ArgumentNullException.ThrowIfNull(messages);
        _context = messages.GetType().Name;
        var types = messages.GetType().GetCustomAttributesData()
            .Where(attribute => attribute.AttributeType == typeof(JsonSerializableAttribute))
            .Select(attribute => (Type)attribute.ConstructorArguments[0].Value!);
        foreach (var info in types.Distinct().Select(messages.GetTypeInfo).OfType<JsonTypeInfo>())
        {
            var name = NameOf(info.Type);
            if (!_byName.TryAdd(name, info))
                throw new ArgumentException(
                    $"{_context} has two types with the name {name}. Rename one of them.", nameof(messages));
            _byType.Add(info.Type, (Encoding.UTF8.GetBytes($"{name} "), info));
        }
    }

    /// <exception cref="ArgumentException">The context lacks the type, or the message is too large.</exception>
    public byte[] Write(object message, int maxBytes)
    {
        ArgumentNullException.ThrowIfNull(message);
        var name = message.GetType().Name;
        if (!_byType.TryGetValue(message.GetType(), out var type))
            throw new ArgumentException(
                $"{name} cannot be sent. Add [JsonSerializable(typeof({name}))] to {_context}.");
        byte[] bytes = [.. type.Prefix, .. JsonSerializer.SerializeToUtf8Bytes(message, type.Info)];
        return bytes.Length <= maxBytes
            ? bytes
            : throw new ArgumentException($"A {name} has {bytes.Length} bytes, but the limit is {maxBytes}.");
    }

    /// <exception cref="JsonException">The bytes are no message of the context.</exception>
    public object Read(ReadOnlySpan<byte> bytes)
    {
        var end = Math.Max(bytes.IndexOf((byte)' '), 0);
        return _byName.TryGetValue(Encoding.UTF8.GetString(bytes[..end]), out var info)
            ? JsonSerializer.Deserialize(bytes[end..], info) ?? throw new JsonException("The message is null.")
            : throw new JsonException($"{_context} does not have the type of the message.");
    }

    /// <summary>The name has no namespace, so that a type can move without breaking older nodes.</summary>
    private static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(',', type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;
}
