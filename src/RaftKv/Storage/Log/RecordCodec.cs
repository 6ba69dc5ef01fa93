using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// Encodes storage writes, little endian. A record begins with its kind (1 byte) and its group (4). Hard state: term
/// (8), vote (4). Append: first index (8), count (4), and per entry term (8), kind (1), length (4), data. Reset:
/// snapshot index (8) and term (8); zeros delete the group. Compact: the same and the last index to drop (8). The batch
/// contains the length and the checksum.
/// </summary>
internal static class RecordCodec
{
    private const int HeaderBytes = 5;
    public const int EntryHeaderBytes = 13;

    public static void Encode(GroupId group, in StorageWrite write, BatchBuffer output)
    {
        switch (write.Kind)
        {
            case StorageWriteKind.HardState:
                var state = Start(group, write.Kind, 12, output);
                BinaryPrimitives.WriteInt64LittleEndian(state, write.HardState.Term.Value);
                BinaryPrimitives.WriteInt32LittleEndian(state[8..], write.HardState.VotedFor.Value);
                break;
            case StorageWriteKind.Append:
                var entries = write.Entries.Span;
                var append = Start(group, write.Kind, 12, output);
                BinaryPrimitives.WriteInt64LittleEndian(append, entries[0].Index.Value);
                BinaryPrimitives.WriteInt32LittleEndian(append[8..], entries.Length);
                foreach (ref readonly var entry in entries)
                    Encode(entry, output);
                break;
            default:
                var compact = write.Kind == StorageWriteKind.Compact;
                var marker = Start(group, write.Kind, compact ? 24 : 16, output);
                BinaryPrimitives.WriteInt64LittleEndian(marker, write.Snapshot.Index.Value);
                BinaryPrimitives.WriteInt64LittleEndian(marker[8..], write.Snapshot.Term.Value);
                if (compact)
                    BinaryPrimitives.WriteInt64LittleEndian(marker[16..], write.CompactThrough.Value);
                break;
        }
    }

    /// <summary>
    /// Reads one record and advances <paramref name="input"/>. The entries get their own copies of the data.
    /// </summary>
    /// <returns><see langword="false"/> if the bytes are not a valid record.</returns>
    public static bool TryDecode(
        ref ReadOnlySpan<byte> input, out GroupId group, out StorageWrite write, bool skipsCommands = false)
    {
        (group, write) = (default, default);
        if (input.Length < HeaderBytes)
            return false;
        var kind = (StorageWriteKind)input[0];
        group = new GroupId(BinaryPrimitives.ReadInt32LittleEndian(input[1..]));
        input = input[HeaderBytes..];
        return TryDecode(kind, ref input, out write, skipsCommands);
    }

    /// <summary>Reads what follows the kind and the group of a record, and advances <paramref name="input"/>.</summary>
    public static bool TryDecode(
        StorageWriteKind kind, ref ReadOnlySpan<byte> input, out StorageWrite write, bool skipsCommands = false)
    {
        write = default;
        var body = input;
        var bytes = kind switch
        {
            StorageWriteKind.HardState or StorageWriteKind.Append => 12,
            StorageWriteKind.Reset => 16,
            StorageWriteKind.Compact => 24,
            _ => int.MaxValue,
        };
        if (body.Length < bytes)
            return false;
        input = body[bytes..];
        write = new StorageWrite(0, kind);
        switch (kind)
        {
            case StorageWriteKind.HardState:
                var vote = BinaryPrimitives.ReadInt32LittleEndian(body[8..]);
                write = write with { HardState = new(new(Int64(body)), new(vote)) };
                return true;
            case StorageWriteKind.Append:
                var count = BinaryPrimitives.ReadInt32LittleEndian(body[8..]);
                if (!TryDecodeEntries(Int64(body), count, skipsCommands, ref input, out var entries))
                    return false;
                write = write with { Entries = entries };
                return true;
            case StorageWriteKind.Reset:
                write = write with { Snapshot = new(new(Int64(body)), new(Int64(body[8..]))) };
                return true;
            default:
                var snapshot = new SnapshotId(new(Int64(body)), new(Int64(body[8..])));
                write = write with { Snapshot = snapshot, CompactThrough = new(Int64(body[16..])) };
                return true;
        }
    }

    private static void Encode(in LogEntry entry, BatchBuffer output)
    {
        var bytes = output.Take(EntryHeaderBytes);
        BinaryPrimitives.WriteInt64LittleEndian(bytes, entry.Term.Value);
        bytes[8] = (byte)entry.Kind;
        BinaryPrimitives.WriteInt32LittleEndian(bytes[9..], entry.Data.Length);
        output.Write(entry.Data.Span);
    }

    [SuppressMessage("ApiDesign", "RS0030", Justification = "The copy overwrites the whole new array.")]
    private static bool TryDecodeEntries(
        long firstIndex, int count, bool skipsCommands, ref ReadOnlySpan<byte> input, out LogEntry[] entries)
    {
        entries = [];
        if (count < 1 || count > input.Length / EntryHeaderBytes)
            return false;
        entries = new LogEntry[count];
        for (var i = 0; i < count; i++)
        {
            if (input.Length < EntryHeaderBytes)
                return false;
            var bytes = BinaryPrimitives.ReadInt32LittleEndian(input[9..]);
            if (bytes < 0 || bytes > input.Length - EntryHeaderBytes)
                return false;
            var kind = (EntryKind)input[8];
            var data = skipsCommands && kind == EntryKind.Command ? [] : GC.AllocateUninitializedArray<byte>(bytes);
            input.Slice(EntryHeaderBytes, data.Length).CopyTo(data);
            entries[i] = new LogEntry(new(firstIndex + i), new(Int64(input)), kind, data);
            input = input[(EntryHeaderBytes + bytes)..];
        }

        return true;
    }

    private static Span<byte> Start(GroupId group, StorageWriteKind kind, int bytes, BatchBuffer output)
    {
        var span = output.Take(HeaderBytes + bytes);
        span[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(span[1..], group.Value);
        return span[HeaderBytes..];
    }

    private static long Int64(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64LittleEndian(bytes);
}
