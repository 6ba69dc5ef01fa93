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

    /// <summary>The messages and byte strings directly inside a message, with the numbers of their fields.</summary>
    public static IEnumerable<(int Field, object Part)> Of(IMessage message) =>
        from each in FieldsOf(message)
        where IsPart(each.Field)
        from part in (each.Value as IList ?? new[] { each.Value }).Cast<object>()
        select (each.Field.FieldNumber, part);

    /// <summary>A copy of a message without its parts.</summary>
    public static IMessage Without(IMessage message)
    {
        var copy = message.Descriptor.Parser.ParseFrom(ByteString.Empty);
        foreach (var (field, value) in FieldsOf(message).Where(each => !IsPart(each.Field)))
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

    private static bool IsPart(FieldDescriptor field) => field.FieldType is FieldType.Message or FieldType.Bytes;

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
