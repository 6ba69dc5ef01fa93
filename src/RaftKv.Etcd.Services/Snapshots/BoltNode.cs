using System.Buffers.Binary;
using Google.Protobuf;

namespace RaftKv.Etcd.Snapshots;

/// <summary>
/// A node of a B+ tree in a bbolt file. It takes one page, or several in a row. Its header has the number of the page
/// (8 bytes), the kind (2), the number of elements (2) and of further pages (4). A table with 16 bytes for each element
/// follows, then the keys and values. In the table, a leaf has flags, the distance to the key, and the lengths of key
/// and value (4 bytes each). A branch has the distance, the length of the key, and the child's page (8).
/// </summary>
internal static class BoltNode
{
    public const int HeaderBytes = 16;
    public const int ElementBytes = 16;

    /// <summary>A bucket has the page of its root, and a counter. With page 0, its only leaf follows.</summary>
    public const int BucketBytes = 16;

    private const ushort Branch = 1;
    private const ushort Leaf = 2;
    private const uint BucketFlag = 1;

    /// <summary>Reads the page that a node names as its own, and the number of its pages.</summary>
    public static (ulong Page, ulong Pages) ReadLocation(ReadOnlySpan<byte> node) =>
        (BinaryPrimitives.ReadUInt64LittleEndian(node), 1UL + BinaryPrimitives.ReadUInt32LittleEndian(node[12..]));

    /// <summary>Reads the elements of a node. They refer to its memory.</summary>
    /// <returns><see langword="null"/> if the node is malformed.</returns>
    public static BoltElement[]? Read(ReadOnlyMemory<byte> node)
    {
        var bytes = node.Span;
        if (bytes.Length < HeaderBytes)
            return null;
        var kind = BinaryPrimitives.ReadUInt16LittleEndian(bytes[8..]);
        var count = BinaryPrimitives.ReadUInt16LittleEndian(bytes[10..]);
        long end = HeaderBytes + (ElementBytes * count);
        if (end > bytes.Length || (kind != Leaf && (kind != Branch || count == 0)))
            return null;
        var elements = new BoltElement[count];
        for (var i = 0; i < count; i++)
        {
            var at = HeaderBytes + (ElementBytes * i);
            var fields = bytes[(kind == Leaf ? at + 4 : at)..];
            var start = at + (long)BinaryPrimitives.ReadUInt32LittleEndian(fields);
            long keyBytes = BinaryPrimitives.ReadUInt32LittleEndian(fields[4..]);
            long valueBytes = kind == Leaf ? BinaryPrimitives.ReadUInt32LittleEndian(fields[8..]) : 0;
            // Elements that overlap could make a small file a huge store.
            if (start < end || (end = start + keyBytes + valueBytes) > bytes.Length)
                return null;
            elements[i] = new(node.Slice((int)start, (int)keyBytes), node[(int)(end - valueBytes)..(int)end])
            {
                IsBucket = kind == Leaf && (BinaryPrimitives.ReadUInt32LittleEndian(bytes[at..]) & BucketFlag) != 0,
                Child = kind == Leaf ? null : BinaryPrimitives.ReadUInt64LittleEndian(fields[8..]),
            };
        }

        return elements;
    }

    /// <summary>Writes a node to whole pages that contain zeros.</summary>
    public static void Write(Span<byte> node, ulong page, int pages, ReadOnlySpan<BoltElement> elements)
    {
        WriteTable(node, page, pages, elements);
        var free = HeaderBytes + (ElementBytes * elements.Length);
        foreach (var element in elements)
        {
            element.WriteContent(node.Slice(free, element.ContentBytes));
            free += element.ContentBytes;
        }
    }

    /// <summary>Encodes a node while the result is enumerated, so that only one element is in memory.</summary>
    public static IEnumerable<byte[]> EncodeInParts(ulong page, int pages, int pageBytes, BoltElement[] elements)
    {
        var part = new byte[HeaderBytes + (ElementBytes * elements.Length)];
        WriteTable(part, page, pages, elements);
        yield return part;
        foreach (var element in elements)
        {
            var message = element.Message;
            while (element.ReadMessage is not null && (message = element.ReadMessage()) is null)
                yield return [];
            part = new byte[element.ContentBytes];
            (element with { Message = message }).WriteContent(part);
            yield return part;
        }

        var usedBytes = HeaderBytes + elements.Sum(element => (long)element.Bytes);
        yield return new byte[((long)pages * pageBytes) - usedBytes];
    }

    public static void WriteHeader(Span<byte> node, ulong page, ushort kind, int count, int furtherPages)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(node, page);
        BinaryPrimitives.WriteUInt16LittleEndian(node[8..], kind);
        BinaryPrimitives.WriteUInt16LittleEndian(node[10..], checked((ushort)count));
        BinaryPrimitives.WriteInt32LittleEndian(node[12..], furtherPages);
    }

    private static void WriteTable(Span<byte> node, ulong page, int pages, ReadOnlySpan<BoltElement> elements)
    {
        WriteHeader(node, page, elements is [{ Child: not null }, ..] ? Branch : Leaf, elements.Length, pages - 1);
        var (at, free) = (HeaderBytes, HeaderBytes + (ElementBytes * elements.Length));
        foreach (var element in elements)
        {
            var fields = node[(element.Child is null ? at + 4 : at)..];
            BinaryPrimitives.WriteInt32LittleEndian(fields, free - at);
            BinaryPrimitives.WriteInt32LittleEndian(fields[4..], element.Key.Length);
            if (element.Child is { } child)
                BinaryPrimitives.WriteUInt64LittleEndian(fields[8..], child);
            else
                BinaryPrimitives.WriteInt32LittleEndian(fields[8..], element.ValueBytes);
            if (element.IsBucket)
                BinaryPrimitives.WriteUInt32LittleEndian(node[at..], BucketFlag);
            at += ElementBytes;
            free += element.ContentBytes;
        }
    }
}

/// <summary>A key of a node, with its value in a leaf, or with its child in a branch.</summary>
internal readonly record struct BoltElement(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>Stands for the value, and is encoded straight into the node.</summary>
    public IMessage? Message { get; init; }

    /// <summary>
    /// Stands for a long <see cref="Message"/>, which is read only when the element is encoded. After
    /// <see langword="null"/>, it is asked again.
    /// </summary>
    public Func<IMessage?>? ReadMessage { get; init; }

    /// <summary>The length of the value, or of the encoded <see cref="Message"/>.</summary>
    public int ValueBytes { get; init; } = Value.Length;

    /// <summary>Whether the value is a bucket.</summary>
    public bool IsBucket { get; init; }

    /// <summary>The page of the child; <see langword="null"/> in a leaf.</summary>
    public ulong? Child { get; init; }

    /// <summary>The room that it takes in a node.</summary>
    public int Bytes => BoltNode.ElementBytes + ContentBytes;

    /// <summary>The length of the key and the value.</summary>
    public int ContentBytes => Key.Length + ValueBytes;

    /// <summary>Writes the key and the value.</summary>
    public void WriteContent(Span<byte> destination)
    {
        Key.Span.CopyTo(destination);
        if (Message is { } message)
            message.WriteTo(destination[Key.Length..]);
        else
            Value.Span.CopyTo(destination[Key.Length..]);
    }
}
