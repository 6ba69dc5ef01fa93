using System.Buffers;

namespace RaftKv.KeyValue;

/// <summary>
/// Encodes the optional parts of a state: a varint with a flag for each part that the state has, then the fields of
/// those parts, in the order of their flags. Only a restore, a recovery or a command with <see cref="CommandParts"/>
/// may give a state a part. A state never loses a part.
/// </summary>
internal static class SnapshotParts
{
    /// <summary>Snapshots contain these numbers: never change or reuse one.</summary>
    [Flags]
    private enum Part : long
    {
        None = 0,

        /// <summary>
        /// The recorded protocol version. With it, each session ends with its owner, and each result begins with a
        /// hash.
        /// </summary>
        Protocol = 1 << 0,
        Class = 1 << 1,

        /// <summary>Has no field. It marks a recorded format above 6.</summary>
        NewerProtocol = 1 << 2,
        Raise = 1 << 3,
    }

    public static bool AreIn(KvState state) => FlagsOf(state) != Part.None;

    public static void Write(KvState state, IBufferWriter<byte> destination)
    {
        var flags = FlagsOf(state);
        KvSnapshot.WriteVarint(destination, (ulong)flags);
        if (flags.HasFlag(Part.Protocol))
            KvSnapshot.WriteVarint(destination, (ulong)state.Format.Protocol);
        if (flags.HasFlag(Part.Class))
            destination.Write(SpanWriter.Encode(state.Class.WriteHead));
        if (flags.HasFlag(Part.Raise))
            KvSnapshot.WriteVarint(destination, (ulong)state.Raise);
    }

    public static void Read(ref SpanReader reader, KvState state)
    {
        var flags = (Part)reader.Number("parts", least: 1);
        if (flags.HasFlag(Part.Protocol))
            state.Format.Record(RecordedFormat.Read(ref reader));
        if (flags.HasFlag(Part.Class))
            state.Class.ReadHead(ref reader);
        if (flags.HasFlag(Part.Raise))
            state.Raise = (RevisionRaise)reader.Number("raise", (long)RevisionRaise.Due, (long)RevisionRaise.Done);
        if (FlagsOf(state) != flags)
            throw reader.Malformed("parts", "are unknown or empty");
    }

    private static Part FlagsOf(KvState state)
    {
        var flags = Part.None;
        if (state.Format.Protocol > 0)
            flags |= Part.Protocol;
        if (state.Format.Protocol >= RecordedFormat.OfCheckedRecords)
            flags |= Part.NewerProtocol;
        if (state.Class.HasVersion)
            flags |= Part.Class;
        if (state.Raise != RevisionRaise.None)
            flags |= Part.Raise;
        return flags;
    }
}
