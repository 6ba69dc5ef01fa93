using RaftKv.Linearizability.Formats;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>
/// Reads the events in jepsen.log and history.txt: <c>PROCESS :TYPE :F VALUE [ERROR]</c>, perhaps after a time stamp
/// and the name of the logger.
/// </summary>
internal static class LogLines
{
    // A text that is not a log gets its refusal without being read to the end.
    private const int FirstEventLineMax = 1_000_000;

    private static ReadOnlySpan<byte> Blanks => " \t"u8;

    /// <summary>Reads from the current line on.</summary>
    public static void Read(LineReader lines, EventLog log)
    {
        var builder = new DatumBuilder(lines);
        var edn = new EdnParser(lines, builder, staysInLine: true);
        var hasEvent = false;
        do
        {
            var text = lines.Rest.Trim(Blanks);
            // A zeroed block joins two lines, and the events between them would be missed.
            if (text.IndexOf("\0\0\0\0\0\0\0\0"u8) >= 0)
                throw lines.Malformed("zero bytes: the file is damaged");
            if (Find(lines.Rest) is var (start, isLogged))
            {
                lines.Skip(start);
                builder.BeginEvent();
                ReadEvent(lines, edn, log);
                (hasEvent, log.IsLog) = (true, log.IsLog || isLogged);
            }
            else if (LooksLikeEvent(text))
            {
                throw lines.Malformed("not an event: expected PROCESS :TYPE :F VALUE");
            }
            else if (!text.IsEmpty)
            {
                log.LeaveOut("in other lines of the log");
            }
        }
        while ((hasEvent || lines.Line < FirstEventLineMax) && lines.Next());

        if (!hasEvent)
        {
            throw lines.Malformed(
                "not a history in a supported format: it is not EDN or JSON, and no line is an event of a Jepsen log",
                line: 1);
        }
    }

    private static void ReadEvent(LineReader lines, EdnParser edn, EventLog log)
    {
        var process = edn.Value(depth: 1);
        if (log.IsNemesis(process))
            return;
        var type = EventLog.TypeOf(edn.Value(depth: 1).Name)
            ?? throw lines.Malformed("not an event: expected PROCESS :TYPE :F VALUE");
        var function = edn.Value(depth: 1).Name ?? "";

        // The value of an unknown outcome says nothing, and may be any text.
        var value = type == EventType.Info ? null : edn.Value(depth: 1);
        var hasMore = value is not null && edn.NextByte() != LineReader.End;
        if (hasMore && type == EventType.Invoke)
            throw lines.Malformed("the call has more than one value");
        log.Add(process, type, function, key: null, value, lines.Line, hasMore || value?.Kind == DatumKind.Keyword);
    }

    /// <summary>Where the event of a line begins, and whether a logger wrote it. Null if the line has none.</summary>
    private static (int Start, bool IsLogged)? Find(ReadOnlySpan<byte> line)
    {
        for (var at = 1; at < line.Length && line[at..].IndexOf((byte)':') is >= 0 and var colon; at++)
        {
            at += colon;
            var rest = line[(at + 1)..];
            if (!Blanks.Contains(line[at - 1]) || rest.IndexOfAny(Blanks) is not (> 0 and var length))
                continue;
            var type = rest[..length];
            if (!type.SequenceEqual("invoke"u8) && !type.SequenceEqual("ok"u8)
                && !type.SequenceEqual("fail"u8) && !type.SequenceEqual("info"u8))
                continue;
            var before = line[..at].TrimEnd(Blanks);
            var start = before.LastIndexOfAny(Blanks) + 1;
            var prefix = before[..start].TrimEnd(" \t:-"u8);
            var isLogged = prefix.EndsWith("jepsen.util"u8) || prefix.EndsWith("jepsen.print"u8);
            var isBare = prefix.IsEmpty || !before[start..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
            var isEvent = isLogged || (isBare && rest[length..].TrimStart(Blanks) is [(byte)':', ..]);
            return isEvent && !before.IsEmpty ? (start, isLogged) : null;
        }

        return null;
    }

    /// <summary>Whether a line begins like the event of a client, so that it must not be skipped.</summary>
    private static bool LooksLikeEvent(ReadOnlySpan<byte> line)
    {
        if (line.IndexOf("jepsen.util"u8) is >= 0 and var logger)
            return line[(logger + "jepsen.util".Length)..].TrimStart(" \t:-"u8) is [>= (byte)'0' and <= (byte)'9', ..];
        var digits = line.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        return digits > 0 && Blanks.Contains(line[digits]) && line[digits..].TrimStart(Blanks) is [(byte)':', ..];
    }
}
