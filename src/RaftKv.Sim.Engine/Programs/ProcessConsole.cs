using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The console of a process. Each whole line that the process writes becomes a line of the trace.</summary>
internal sealed class ProcessConsole(ProgramProcess process)
{
    private readonly StringBuilder _line = new();

    /// <summary>The last lines, newest last.</summary>
    public Queue<string> LastLines { get; } = [];

    /// <summary>
    /// Whether a line belongs to a stack trace. Such lines are not in the trace hash, because frames disappear when the
    /// runtime optimizes hot code.
    /// </summary>
    public static bool IsStackFrame(string line) => line.StartsWith("   ", StringComparison.Ordinal)
        && line.AsSpan().TrimStart().StartsWith("at ", StringComparison.Ordinal);

    public void Write(ReadOnlySpan<char> text)
    {
        while (text.IndexOf('\n') is >= 0 and var end)
        {
            _line.Append(text[..end]);
            Flush();
            text = text[(end + 1)..];
        }

        _line.Append(text);
    }

    /// <summary>Ends an unfinished line.</summary>
    public void Flush()
    {
        if (_line.Length == 0 || process.HasEnded)
            return;
        var line = _line.ToString().TrimEnd('\r');
        _line.Clear();
        if (IsStackFrame(line))
        {
            var scheduler = process.Scheduler;
            if (scheduler.Trace.IsRecording)
                scheduler.Trace.Add(new TraceLine(scheduler.NowTicks, process.Loop.Name, TraceKind.Output, line)
                {
                    Event = scheduler.EventCount - 1,
                });
            return;
        }

        if (LastLines.Count == 20)
            LastLines.Dequeue();
        LastLines.Enqueue(line);
        process.Host.Errors.Read(line, process.Scheduler.NowTicks);
        Witness.Current.NoticeLine(process, line);
        if (LogLine.IsFatal(line))
            process.FailedStart?.LoggedFatal();
        process.Scheduler.Record(process.Loop, TraceKind.Output, line.Length, 0, $"{line}");
        process.Scheduler.Trace.Hash.Add(Encoding.UTF8.GetBytes(line));
    }
}
