using System.Buffers;
using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using static Google.Protobuf.WireFormat;

namespace RaftKv.Etcd.Calls;

/// <summary>The messages inside a message. Protobuf itself encodes and decodes a message only as a whole.</summary>
internal static class MessageParts
{
    /// <summary>The parser refuses deeper messages.</summary>
    private const int MaxDepth = 100;

    /// <summary>The messages directly inside one, with the numbers of their fields.</summary>
    public static IEnumerable<(int Field, IMessage Part)> Of(IMessage message) =>
        from field in message.Descriptor.Fields.InFieldNumberOrder()
        where field.FieldType == FieldType.Message
        let value = field.Accessor.GetValue(message)
        from part in (value as IList ?? new[] { value }).OfType<IMessage>()
        select (field.FieldNumber, part);

    /// <summary>A copy of a message without the messages inside it.</summary>
    public static IMessage Without(IMessage message)
    {
        var copy = message.Descriptor.Parser.ParseFrom(ByteString.Empty);
        foreach (var (field, value) in FieldsOf(message).Where(each => each.Field.FieldType != FieldType.Message))
        {
            if (value is not IList items)
            {
                field.Accessor.SetValue(copy, value);
                continue;
            }

            var copied = (IList)field.Accessor.GetValue(copy);
            foreach (var item in items)
                copied.Add(item);
        }

        return copy;
    }

    /// <summary>The fields that do not have their default values.</summary>
    public static IEnumerable<(FieldDescriptor Field, object Value)> FieldsOf(IMessage message)
    {
        var empty = message.Descriptor.Parser.ParseFrom(ByteString.Empty);
        return from field in message.Descriptor.Fields.InFieldNumberOrder()
               let value = field.Accessor.GetValue(message)
               where !Equals(value, field.Accessor.GetValue(empty))
               select (field, value);
    }

    /// <summary>
    /// Counts the objects that decoding makes: messages, and unknown fields. It leaves malformed bytes to the parser.
    /// </summary>
    public static int Count(in ReadOnlySequence<byte> bytes, MessageDescriptor type, int depth = 0)
    {
        var reader = new SequenceReader<byte>(bytes);
        var count = 1;
        while (!reader.End && depth <= MaxDepth)
        {
            var tag = (uint)ReadVarint(ref reader);
            var wireType = GetTagWireType(tag);
            var number = wireType is WireType.Varint or WireType.LengthDelimited ? ReadVarint(ref reader) : 0;
            var length = wireType switch
            {
                WireType.LengthDelimited => (uint)number,
                WireType.Fixed32 => sizeof(int),
                WireType.Fixed64 => sizeof(long),
                _ => 0L,
            };
            length = Math.Min(length, reader.Remaining);
            var field = type.FindFieldByNumber(GetTagFieldNumber(tag));
            if (field is null)
                count++;
            else if (field.FieldType == FieldType.Message)
                count += Count(bytes.Slice(reader.Position, length), field.MessageType, depth + 1);
            reader.Advance(length);
        }

        return count;
    }

    private static ulong ReadVarint(ref SequenceReader<byte> reader)
    {
        ulong number = 0;
        for (var shift = 0; reader.TryRead(out var next); shift += 7)
        {
            number |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                break;
        }

        return number;
    }
}
