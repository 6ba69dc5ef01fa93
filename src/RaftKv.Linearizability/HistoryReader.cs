using RaftKv.Linearizability.Formats;
using RaftKv.Linearizability.Jepsen;

namespace RaftKv.Linearizability;

/// <summary>
/// Reads histories, plain or gzipped. It recognises the format from the content: kv-history-1, Jepsen's EDN, JSON and
/// logs, and Porcupine's key-value logs.
/// </summary>
public static class HistoryReader
{
    /// <summary>
    /// Reads a history. A single register starts as 0, as in the test data of Knossos, unless a read returns nil.
    /// </summary>
    /// <param name="content">The content of the file; stays open.</param>
    /// <param name="file">The name of the file, for messages.</param>
    /// <exception cref="MalformedHistoryException">
    /// The content is not a history in a supported format, is truncated, or contradicts itself.
    /// </exception>
    public static RecordedHistory Read(Stream content, string file) =>
        ReadEvenIfEmpty(content, file, new HistoryOptions { StartsAsZero = true });

    /// <summary>Reads a history. Registers start as nil, as in Jepsen, unless the options say otherwise.</summary>
    /// <param name="content">The content of the file; stays open.</param>
    /// <param name="file">The name of the file, for messages.</param>
    /// <param name="options">The model and the initial value.</param>
    /// <exception cref="ArgumentException">There is no model with this name.</exception>
    /// <exception cref="MalformedHistoryException">
    /// The content is not a history in a supported format, is truncated, contradicts itself or the options, or has
    /// events of clients of which none can be checked.
    /// </exception>
    public static RecordedHistory Read(Stream content, string file, HistoryOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var history = ReadEvenIfEmpty(content, file, options);
        return history is { HasClientEvents: true, Operations.Count: 0 }
            ? throw new MalformedHistoryException(file, 1, $"no operation is left to check; {history.LeftOut}")
            : history;
    }

    internal static RecordedHistory ReadEvenIfEmpty(Stream content, string file, HistoryOptions options)
    {
        ArgumentNullException.ThrowIfNull(content);
        if (options.Model is { } name)
        {
            var known = Workloads.Named(name) ?? throw new ArgumentException($"No model '{name}'.", nameof(options));
            options = options with { Model = known };
        }

        if (content.CanSeek)
            content.Position = 0;
        var lines = new LineReader(content, file);
        try
        {
            return Recognise(lines, options).WarnIfVacuous();
        }
        catch (FormatException exception)
        {
            throw lines.Malformed(exception.Message);
        }
        catch (OutOfMemoryException)
        {
            throw lines.Malformed("the history does not fit into memory");
        }
    }

    private static RecordedHistory Recognise(LineReader lines, HistoryOptions options)
    {
        while (lines.Rest.TrimStart(" \t\f,"u8) is [] or [(byte)';', ..])
        {
            if (!lines.Next())
                throw lines.Malformed("the file is empty");
        }

        // A line of a log may begin with a time stamp or a level in brackets.
        var log = new EventLog(lines);
        if (lines.Rest.TrimStart(" \t\f,"u8) is not [(byte)'[' or (byte)'(' or (byte)'{' or (byte)'#' or (byte)'^', ..]
            or [(byte)'[', (>= (byte)'0' and <= (byte)'9') or (>= (byte)'A' and <= (byte)'Z'), not (byte)']', ..])
        {
            LogLines.Read(lines, log);
            return JepsenHistory.Read(lines, log, options);
        }

        using var records = Records.Of(lines).GetEnumerator();
        var hasMore = records.MoveNext();
        if (hasMore && KvHistoryFormat.Recognises(records.Current.Map))
        {
            return options is { Model: null or Workloads.Kv, Initial: null or "nil" }
                ? KvHistoryFormat.Read(lines, records)
                : throw lines.Malformed($"{KvHistoryFormat.Name} always has the model kv, and keys that start as nil");
        }

        for (; hasMore; hasMore = records.MoveNext())
            log.Add(records.Current.Map, records.Current.Line);
        return JepsenHistory.Read(lines, log, options);
    }
}
