namespace RaftKv.Linearizability.Formats;

/// <summary>Reads the maps of EDN or objects of JSON in a file: one after another, or in vectors or arrays.</summary>
internal static class Records
{
    /// <summary>Each record with the line where it begins. Only one of them is in memory at a time.</summary>
    public static IEnumerable<(Datum Map, int Line)> Of(LineReader lines)
    {
        var builder = new DatumBuilder(lines);
        var (edn, json) = (new EdnParser(lines, builder), new JsonParser(lines, builder));
        (char Close, int Line)? outer = null;
        for (int next; (next = edn.NextByte()) != LineReader.End;)
        {
            var line = lines.Line;
            builder.BeginEvent();
            if (next == outer?.Close || (outer is null && next is '[' or '('))
            {
                outer = outer is null ? (EdnParser.Closing(next), line) : null;
                lines.Skip();
            }
            else if (next == '{')
            {
                lines.Skip();
                var isJson = edn.NextByte() == '"';
                yield return (isJson ? json.Object(line) : edn.Collection(DatumKind.Map, '}', line, depth: 1), line);
            }
            else
            {
                var value = Untagged(edn.Value(depth: 1));
                foreach (var item in outer is null && value.Kind == DatumKind.Vector ? value.Items : [value])
                {
                    yield return Untagged(item) is { Kind: DatumKind.Map } map
                        ? (map, line)
                        : throw lines.Malformed($"not an event: expected a map or an object, not {item}", line);
                }
            }
        }

        if (outer is { } open)
            throw edn.Unclosed(open.Line);
    }

    private static Datum Untagged(Datum value) => value.Kind == DatumKind.Tagged ? Untagged(value.Items[0]) : value;
}
