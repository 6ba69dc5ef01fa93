using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Adds to the trace all that programs send, write, draw, queue and wait for, so that <see cref="TwiceRunner"/> can
/// show the first value that differs between two runs.
/// </summary>
internal static class RunValues
{
    private const int BytesInLine = 4096;

    public static bool AreRecorded { get; set; }

    /// <summary>Records bytes that leave a process.</summary>
    public static void Record(ProgramProcess process, string verb, ReadOnlySpan<byte> bytes)
    {
        if (!AreRecorded || process.HasEnded)
            return;
        using var outside = HookTable.Leave();
        Record(process.Scheduler, process.Loop, verb, bytes);
    }

    /// <summary>Records bytes that leave a server which is no program.</summary>
    public static void Record(Scheduler scheduler, SimLoop loop, string verb, ReadOnlySpan<byte> bytes)
    {
        if (!AreRecorded)
            return;
        for (var offset = 0; offset < bytes.Length; offset += BytesInLine)
        {
            var text = new StringBuilder($"{verb} {bytes.Length} bytes{(offset > 0 ? $", from {offset}" : "")}: ");
            foreach (var each in bytes.Slice(offset, Math.Min(BytesInLine, bytes.Length - offset)))
            {
                if (each is >= (byte)' ' and <= (byte)'~' and not (byte)'\\')
                    text.Append((char)each);
                else
                    text.Append("\\x").Append(Convert.ToHexStringLower([each]));
            }

            scheduler.Remark(loop, TraceKind.Output, $"{text}");
        }
    }

    /// <summary>Records a step of a process, and the code that takes it.</summary>
    public static void RecordWithCallers(ProgramProcess process, string step)
    {
        if (process.HasEnded)
            return;
        using var outside = HookTable.Leave();
        process.Scheduler.Remark(process.Loop, TraceKind.Output, step);
        process.Scheduler.Remark(process.Loop, TraceKind.Output, ProcessCalls.Callers());
    }
}
