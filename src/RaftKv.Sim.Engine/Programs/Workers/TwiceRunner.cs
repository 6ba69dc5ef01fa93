namespace RaftKv.Sim.Programs;

/// <summary>
/// Runs each seed after the earlier ones, and again alone in a new process. If the traces differ, the program depends
/// on something that the simulator does not control, and its failures may not replay.
/// </summary>
internal sealed class TwiceRunner(string dotnet, ProgramOptions options) : ISeedRunner
{
    private const string Property = "a seed repeats exactly";

    private readonly WorkerProcess _used = new(dotnet, options);

    public SeedResult Run(ulong seed)
    {
        using var fresh = new WorkerProcess(dotnet, options);
        var first = _used.Run(options.ScheduleOf(seed), TextWriter.Null, recordsIncidents: false);
        var second = fresh.Run(options.ScheduleOf(seed), TextWriter.Null, recordsIncidents: false);
        var result = first with { Trace = [], CpuElsewhere = first.CpuElsewhere + second.CpuElsewhere };
        if (first.TraceHash == second.TraceHash)
            return result;
        using var difference = new StringWriter();
        TraceDifference.Print(Lines(first), Lines(second), difference);
        return result with
        {
            Verdict = SeedVerdict.Failed,
            Property = Property,
            Violation = $"{Property}: run 1 was part of the sweep, run 2 was alone, as a replay is. "
                + $"{difference}".TrimEnd(),
        };
    }

    public void Dispose() => _used.Dispose();

    private static IEnumerable<string> Lines(SeedResult run) =>
        run.Trace.Where(line => !ProcessConsole.IsStackFrame(line.Text)).Select(line => $"{line}")
            .Append($"trace hash {run.TraceHash:x32} {run.Violation}");
}
