using System.ComponentModel;
using System.Runtime.InteropServices;

namespace RaftKv.Bench.Comparison;

/// <summary>The CPU time of all threads of a process on Linux. The runtime's figure has steps of 10 ms.</summary>
internal sealed partial class CpuClock
{
    private readonly int _clock;

    public CpuClock(int processId)
    {
        if (FindClock(processId, out _clock) is not 0 and var error)
            throw new Win32Exception(error);
    }

    public TimeSpan Now => ReadClock(_clock, out var time) == 0
        ? TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick)
        : throw new InvalidOperationException("The server has ended.");

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int FindClock(int processId, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ReadClock(int clock, out Time time);

    private readonly record struct Time(long Seconds, long Nanoseconds);
}
