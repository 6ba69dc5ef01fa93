using System.Text.RegularExpressions;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Formats;

/// <summary>Reads the log of Jepsen's etcd test: one register with compare-and-swap that starts absent.</summary>
internal static partial class JepsenLogFormat
{
    private const string Key = EdnWriter.Register;

    /// <summary>Whether a file with this first line is such a log.</summary>
    public static bool Recognises(ReadOnlySpan<char> line) => line.StartsWith("INFO ");

    public static RecordedHistory Read(LineReader lines)
    {
        var history = new ProcessHistory(lines);
        do
        {
            // Skip the messages of the nemesis and of other components.
            if (!Prefix().IsMatch(lines.Text))
                continue;
            var match = Event().Match(lines.Text);
            if (!match.Success)
                throw lines.Malformed("not an event: expected PROCESS :TYPE :F VALUE");
            if (!int.TryParse(match.Groups["process"].ValueSpan, out var process))
                throw lines.Malformed("the process number is too large");
            var (type, f, value) = (match.Groups["type"].Value, match.Groups["f"].Value, match.Groups["value"].Value);
            if (type == "invoke")
                history.Invoke(process, Request(lines, f, value), lines.Line);
            else
                Complete(history, lines, process, type, f, value);
        }
        while (lines.Next());

        return history.ToHistory() is { Count: > 0 } operations
            ? new RecordedHistory(EdnWriter.Register, operations)
            : throw lines.Malformed("the log has no operation of a client");
    }

    private static void Complete(
        ProcessHistory history, LineReader lines, int process, string type, string f, string value)
    {
        var asked = history.Pending(process, lines.Line);
        var timedOut = value == ":timed-out";
        var isSame = f == "read" ? asked.Kind == KvKind.Get
            : timedOut ? asked.Kind == (f == "cas" ? KvKind.CompareAndSwap : KvKind.Put)
            : Request(lines, f, value) == asked;
        if (!isSame)
            throw lines.Malformed($"process {process} completes a different operation than it invoked");
        if (type == "info")
            history.Lose(process, lines.Line);
        else if (type == "fail" && f == "read")
            history.Discard(process, lines.Line);
        else if (timedOut || (type == "fail" && f == "write"))
            throw lines.Malformed($"':{type} :{f} {value}' is not supported");
        else if (type == "fail")
            history.Return(process, KvOutput.Mismatch, lines.Line);
        else
            history.Return(process, f == "read" ? KvOutput.Read(Number(lines, value)) : KvOutput.Done, lines.Line);
    }

    private static KvInput Request(LineReader lines, string f, string value) => f switch
    {
        "read" when value == "nil" => KvInput.Get(Key),
        "write" when Number(lines, value) is { } number => KvInput.Put(Key, number),
        "cas" when Pair().Match(value) is { Success: true } pair =>
            KvInput.CompareAndSwap(Key, pair.Groups[1].Value, pair.Groups[2].Value),
        _ => throw lines.Malformed($"':{f} {value}' is not supported"),
    };

    private static string? Number(LineReader lines, string value) => value == "nil" ? null
        : long.TryParse(value, out _) ? value
        : throw lines.Malformed($"'{value}' is not an integer");

    [GeneratedRegex(@"^INFO\s+jepsen\.util\s+-\s+\d")]
    private static partial Regex Prefix();

    [GeneratedRegex(
        @"-\s+(?<process>\d+)\s+:(?<type>invoke|ok|fail|info)\s+:(?<f>read|write|cas)\s+(?<value>\S.*?)\s*$")]
    private static partial Regex Event();

    [GeneratedRegex(@"^\[(-?\d+) (-?\d+)\]$")]
    private static partial Regex Pair();
}
