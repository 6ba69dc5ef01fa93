namespace RaftKv.KeyValue;

/// <summary>
/// Carries the <see cref="LeaderCalls"/> of a class without a version. The log's format has no stamp for such a
/// class. So the call and its stamp are the key of a read.
/// </summary>
internal static class UnversionedCalls
{
    private static ReadOnlySpan<byte> Prefix => "\0raftkv/class-call\0"u8;

    public static KvCommand Wrap(KvCommand call, ClassStamp stamp)
    {
        var key = SpanWriter.Encode((ref writer) =>
        {
            // The format of a stamp has no version 0.
            (stamp with { Version = 1 }).Write(ref writer);
            writer.Bytes(call.Key.Span);
            writer.Bytes(call.Value.Span);
        });
        return call with { Request = new KvRequest(KvOperation.Get, new KvKey([.. Prefix, .. key])) };
    }

    public static bool Include(KvCommand command) =>
        command is { Operation: KvOperation.Get, ClientId.Value: 0 } && command.Key.Span.StartsWith(Prefix);

    /// <returns><see langword="null"/> for any other command.</returns>
    public static (KvRequest Call, ClassStamp Stamp)? Unwrap(KvCommand command)
    {
        if (!Include(command))
            return null;
        var bytes = command.Key.Span[Prefix.Length..];
        var reader = new SpanReader(bytes, "call of a leader");
        var stamp = ClassStamp.Read(ref reader) with { Version = 0 };
        return (new KvRequest(KvOperation.Call, reader.Key("name"), bytes[reader.Bytes("value")].ToArray()), stamp);
    }
}
