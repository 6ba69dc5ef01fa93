using System.Globalization;
using System.Text;

namespace RaftKv.KeyValue;

/// <summary>
/// Reads why a remembered write was rejected from a snapshot of version 4. That has a sentence where later versions
/// have a <see cref="KvRefusal"/>.
/// </summary>
internal static class Snapshot4Results
{
    private const string BeforeLimit = " bytes; the limit is ";

    private static readonly (string Beginning, KvReason Reason)[] _sentences =
    [
        ("the value would have ", KvReason.ValueTooLong),
        ("the transaction would read ", KvReason.ReadsTooMuch),
        ("the results of this session that are not acknowledged hold ", KvReason.SessionHoldsTooMuch),
    ];

    /// <summary>Reads the sentence of a rejected result.</summary>
    public static KvRefusal ReadRefusal(ref SpanReader reader, ReadOnlySpan<byte> source)
    {
        var text = Encoding.UTF8.GetString(source[reader.Bytes("reason")]);
        foreach (var (beginning, reason) in _sentences)
        {
            if (text.StartsWith(beginning, StringComparison.Ordinal)
                && text[beginning.Length..].Split(BeforeLimit) is [var actual, var limit]
                && ulong.TryParse(actual, NumberStyles.None, CultureInfo.InvariantCulture, out var actualBytes)
                && ulong.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out var limitBytes))
                return new KvRefusal(reason, actualBytes, limitBytes);
        }

        throw reader.Malformed("reason", "is none that version 4 has");
    }
}
