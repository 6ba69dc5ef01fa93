using System.Text.Json;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The assertions of the programs in one seed. Outside its own platform, the package Antithesis.SDK appends each to a
/// file as a line of JSON, if a variable names one. Simulated processes get that variable, and the lines arrive here.
/// </summary>
internal sealed class ProgramAssertions
{
    public const string Variable = "ANTITHESIS_SDK_LOCAL_OUTPUT";

    /// <summary>The file. It is on no disk, so no fault hits it.</summary>
    public const string FileName = "/tmp/antithesis-sdk.jsonl";

    private readonly Dictionary<ProgramProcess, List<byte>> _unfinishedLines = [];
    private readonly SortedDictionary<string, bool> _expected = new(StringComparer.Ordinal);
    private string? _stack;

    public void Write(ProgramProcess process, ReadOnlySpan<byte> bytes)
    {
        if (!_unfinishedLines.TryGetValue(process, out var line))
            _unfinishedLines.Add(process, line = []);
        for (int end; (end = bytes.IndexOf((byte)'\n')) >= 0; bytes = bytes[(end + 1)..])
        {
            Read(process, [.. line, .. bytes[..end]]);
            line.Clear();
        }

        line.AddRange(bytes);
    }

    /// <summary>Fails the seed.</summary>
    /// <returns>An exception that stops the program's code.</returns>
    public Exception Fail(ProgramProcess process, string property, string details, string? stack = null)
    {
        var violation = new InvariantViolationException(property, OneLine.Of(details));
        if (process.Host.World.Failure is null && stack is not null)
            _stack = $"{violation.Message}\n{stack}";
        process.Scheduler.Fail(process.Loop, violation);
        return violation;
    }

    public SeedResult AddTo(SeedResult result) => result with
    {
        Assertions = new(_expected.UnionBy(result.Assertions, assertion => assertion.Key)),
        Exception = result.Exception ?? _stack,
    };

    private static string Text(JsonElement owner, string name) =>
        owner.ValueKind == JsonValueKind.Object && owner.TryGetProperty(name, out var value) ? $"{value}" : "";

    private static bool Is(JsonElement owner, string name) => Text(owner, name) == bool.TrueString;

    private void Read(ProgramProcess process, byte[] line)
    {
        try
        {
            // The other lines are guidance for a fuzzer, events and the version.
            if (JsonElement.Parse(line) is { ValueKind: JsonValueKind.Object } root
                && root.TryGetProperty("antithesis_assert", out var assertion))
                Judge(process, assertion);
        }
        catch (JsonException problem)
        {
            Fail(process, "assertions are readable", $"a line of {FileName} is not JSON: {problem.Message}");
        }
    }

    /// <summary>An assertion that was not hit is an entry of the catalog, which an assembly sends first.</summary>
    private void Judge(ProgramProcess process, JsonElement assertion)
    {
        var (name, kind) = (OneLine.Of(Text(assertion, "message")), Text(assertion, "display_type"));
        var (isHit, holds) = (Is(assertion, "hit"), Is(assertion, "condition"));
        if (Is(assertion, "must_hit"))
            _expected[name] = _expected.GetValueOrDefault(name) || (isHit && holds);
        if (!isHit || holds || kind is "Sometimes" or "Reachable")
            return;
        var place = assertion.TryGetProperty("location", out var location)
            && Text(location, "begin_line") is not ("" or "0") and var number
                ? $" in {Path.GetFileName(Text(location, "file"))}:{number}"
                : "";
        var details = Text(assertion, "details") is { Length: > 0 } json ? $", with {json}" : "";
        Fail(process, name, $"{(kind == "Unreachable" ? "it was reached" : "the condition is false")}{place}{details}");
    }
}
