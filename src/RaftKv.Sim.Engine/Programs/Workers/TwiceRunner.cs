namespace RaftKv.Sim.Programs;

/// <summary>
/// Runs each seed after the earlier ones, and again alone in a new process. If the traces differ, the program depends
/// on something that the simulator does not control, and its failures may not replay.
/// </summary>
internal sealed class TwiceRunner(string dotnet, ProgramOptions options) : ISeedRunner
{
    private const string Property = "a seed repeats exactly";
    private const int LinesBefore = 5;
    private const int Width = 200;

    private readonly WorkerProcess _used = new(dotnet, options);

    public SeedResult Run(ulong seed)
    {
        using var fresh = new WorkerProcess(dotnet, options);
        var request = WorkerRequest.Of(options.ScheduleOf(seed)) with { RecordsTrace = true, RecordsValues = true };
        var (first, second) = (_used.Run(request), fresh.Run(request));
        var result = first with { Trace = [], CpuElsewhere = first.CpuElsewhere + second.CpuElsewhere };
        if (first.TraceHash == second.TraceHash || first.Verdict == SeedVerdict.Undecided)
            return result;
        // The CPU limit ends a run at no fixed place.
        if (second.Verdict == SeedVerdict.Undecided)
            return second with { Trace = [], CpuElsewhere = result.CpuElsewhere };
        return result with
        {
            Verdict = SeedVerdict.Failed,
            Property = Property,
            Violation = $"{Property}: run 1 was part of the sweep, run 2 was alone, as a replay is. "
                + Difference(Lines(first), Lines(second)),
        };
    }

    public void Dispose() => _used.Dispose();

    private static string Difference(List<Line> first, List<Line> second)
    {
        // The last lines hold the hashes, so there is a difference.
        var place = Enumerable.Range(0, first.Count).First(index => first[index].Text != second[index].Text);
        var column = first[place].Text.AsSpan().CommonPrefixLength(second[place].Text);
        return string.Join('\n',
        [
            $"The runs differ at line {place + 1}:",
            .. first[Math.Max(0, place - LinesBefore)..place].Select(line => $"   {Around(line.Text, 0)}"),
            $" 1 {Around(first[place].Text, column)}{first[place].Callers}",
            $" 2 {Around(second[place].Text, column)}{second[place].Callers}",
        ]);
    }

    /// <summary>Shortens a long line to its beginning and the surroundings of a column.</summary>
    private static string Around(string text, int column)
    {
        const int Part = Width / 3;
        if (column > 2 * Part)
            text = $"{text[..Part]} … {text[(column - Part)..]}";
        return text.Length > Width ? $"{text[..Width]} …" : text;
    }

    /// <summary>Stack frames are not compared, because they disappear when the runtime optimizes hot code.</summary>
    private static List<Line> Lines(SeedResult run)
    {
        var lines = new List<Line>();
        foreach (var line in run.Trace)
        {
            if (!ProcessConsole.IsStackFrame(line.Text))
                lines.Add(new Line(WithoutFrames($"{line}"), ""));
            else if (lines.Count > 0)
                lines[^1] = lines[^1] with { Callers = $"{lines[^1].Callers}\n{line.Text}" };
        }

        lines.Add(new Line($"the end, with the trace hash {run.TraceHash:x32} {run.Violation}", ""));
        return lines;
    }

    private static string WithoutFrames(string text) =>
        string.Join('\n', text.Split('\n').Where((line, index) => index == 0 || !ProcessConsole.IsStackFrame(line)));

    private sealed record Line(string Text, string Callers);
}
