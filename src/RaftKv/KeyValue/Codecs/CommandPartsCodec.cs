namespace RaftKv.KeyValue;

/// <summary>
/// Encodes <see cref="CommandParts"/>: a varint with a flag for each part that differs from its default, then the
/// fields of those parts, in the order of their flags.
/// </summary>
internal static class CommandPartsCodec
{
    /// <summary>Logs contain these numbers: never change or reuse one.</summary>
    [Flags]
    private enum Part : long
    {
        None = 0,
        Protocol = 1 << 0,
        OutOfSpace = 1 << 1,
        Caller = 1 << 2,
        Class = 1 << 3,
        HidesOwnWrites = 1 << 4,

        /// <summary>Has no field. It marks a recorded format above 6.</summary>
        NewerProtocol = 1 << 5,
        Clock = 1 << 6,
    }

    public static void Write(ref SpanWriter writer, CommandParts parts)
    {
        var flags = FlagsOf(parts);
        writer.Varint((ulong)flags);
        if (flags.HasFlag(Part.Protocol))
            writer.Varint((ulong)parts.Protocol);
        parts.Caller?.Write(ref writer);
        parts.Class?.Write(ref writer);
        if (flags.HasFlag(Part.Clock))
            writer.Varint((ulong)parts.Clock);
    }

    public static CommandParts Read(ref SpanReader reader)
    {
        var flags = (Part)reader.Number("parts", least: 1);
        var parts = new CommandParts
        {
            Protocol = flags.HasFlag(Part.Protocol) ? RecordedFormat.Read(ref reader) : 0,
            HasNoSpace = flags.HasFlag(Part.OutOfSpace),
            HidesOwnWrites = flags.HasFlag(Part.HidesOwnWrites),
            Caller = flags.HasFlag(Part.Caller) ? SessionCaller.Read(ref reader) : null,
            Class = flags.HasFlag(Part.Class) ? ClassStamp.Read(ref reader) : null,
            Clock = flags.HasFlag(Part.Clock) ? reader.Number("clock", 1, ClockRevision.Highest) : 0,
        };
        return FlagsOf(parts) == flags ? parts : throw reader.Malformed("parts", "are unknown or empty");
    }

    private static Part FlagsOf(CommandParts parts)
    {
        var flags = Part.None;
        if (parts.Protocol > 0)
            flags |= Part.Protocol;
        if (parts.Protocol >= RecordedFormat.OfCheckedRecords)
            flags |= Part.NewerProtocol;
        if (parts.HasNoSpace)
            flags |= Part.OutOfSpace;
        if (parts.Caller is not null)
            flags |= Part.Caller;
        if (parts.Class is not null)
            flags |= Part.Class;
        if (parts.HidesOwnWrites)
            flags |= Part.HidesOwnWrites;
        if (parts.Clock > 0)
            flags |= Part.Clock;
        return flags;
    }
}
