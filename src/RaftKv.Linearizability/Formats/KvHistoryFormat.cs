using RaftKv.Linearizability.Jepsen;

namespace RaftKv.Linearizability.Formats;

/// <summary>
/// kv-history-1: JSON lines with a header, and then one operation per line in the order of the calls.
/// </summary>
internal static class KvHistoryFormat
{
    public const string Name = "kv-history-1";

    // Allocate room for the number of operations in the header, but not for more than this: the header may be wrong.
    private const int CapacityMax = 1 << 20;

    /// <summary>Whether a file with this first record is in this format, or was meant to be.</summary>
    public static bool Recognises(Datum first)
    {
        var names = first.Items.Where((_, i) => i % 2 == 0).Select(name => name.Text).ToList();
        return !names.Contains("process") && names.Exists(name => name is "format" or "ops" or "c");
    }

    /// <summary>Reads the file. The enumerator stands at the header.</summary>
    public static RecordedHistory Read(LineReader lines, IEnumerator<(Datum Map, int Line)> records)
    {
        var at = records.Current.Line;
        try
        {
            var count = ReadHeader(new Fields(records.Current.Map));
            var operations = new Operation<KvInput, KvOutput>[Math.Min(count, CapacityMax)];
            var read = 0;
            for (var plain = new PlainLine(); ; read++)
            {
                if (lines.Rest.IsEmpty && lines.Next() && plain.TryParse(lines.Rest, out var operation))
                {
                    at = lines.Line;
                    lines.Skip(lines.Rest.Length);
                }
                else if (records.MoveNext())
                {
                    at = records.Current.Line;
                    operation = KvHistoryLine.Parse(records.Current.Map);
                }
                else
                {
                    break;
                }

                if (read > 0 && operation.Call < operations[read - 1].Call)
                {
                    throw new FormatException(
                        $"called at {operation.Call}, before the line above ({operations[read - 1].Call}): "
                        + "sort the lines by call time");
                }

                if (read == operations.Length)
                    Array.Resize(ref operations, Math.Max(64, 2 * read));
                operations[read] = operation;
            }

            if (read != count)
                throw lines.Malformed($"the header announces {count} operations, but the file has {read}");
            Array.Resize(ref operations, read);
            return new RecordedHistory(Workloads.Kv, operations);
        }
        catch (FormatException exception)
        {
            throw lines.Malformed(exception.Message, at);
        }
    }

    private static int ReadHeader(Fields header)
    {
        if (header.TakeIfPresent("format") is not { } format
            || header.TakeIfPresent("model") is not { } model
            || header.TakeIfPresent("ops") is not { } count)
            throw new FormatException($"not a {Name} header: 'format', 'model' and 'ops' are needed");
        return format.Text != Name ? throw new FormatException($"the format is {format}, not \"{Name}\"")
            : model.Text != Workloads.Kv ? throw new FormatException($"the model is {model}, not \"kv\"")
            : (int)KvHistoryLine.Number(count, "ops", 0, int.MaxValue);
    }
}
