namespace RaftKv.Sim.World;

/// <summary>The faults and the speed of a disk. By default, it has no faults and is infinitely fast.</summary>
internal sealed class DiskFaults
{
    /// <summary>
    /// Mean duration of an operation that a caller awaits. The distribution is close to exponential. 0: no time.
    /// </summary>
    public TimeSpan MeanLatency { get; set; }

    /// <summary>The time that each flush of a file takes beside its <see cref="MeanLatency"/>.</summary>
    public TimeSpan LeastFlushTime { get; set; }

    /// <summary>The further time of each access to moved values. While there is one, nothing is cached.</summary>
    public TimeSpan ValuesLatency { get; set; }

    /// <summary>The disk hangs until this virtual time, in ticks of 100 ns.</summary>
    public long HangsUntilTicks { get; set; }

    /// <summary>The time until which the flushes of files hang. Earlier writes still reach the page cache.</summary>
    public long FlushesHangUntilTicks { get; set; }

    /// <summary>The size of the disk, which no repair changes.</summary>
    public long SizeBytes { get; set; } = long.MaxValue;

    /// <summary>The largest total length of all files, in bytes: what other programs leave of the size.</summary>
    public long CapacityBytes { get => Math.Min(field, SizeBytes); set; } = long.MaxValue;

    /// <summary>The next write stores only half of its bytes. The following flush reports the error.</summary>
    public bool NextWriteFails { get; set; }

    /// <summary>The next read fails.</summary>
    public bool NextReadFails { get; set; }

    /// <summary>The next flush of a file fails and drops the data.</summary>
    public bool NextFlushFails { get; set; }

    /// <summary>
    /// The next operation on the directory fails and changes nothing: list, open, rename, delete or flush.
    /// </summary>
    public bool NextNameOperationFails { get; set; }

    /// <summary>
    /// The file system is mounted read-only, as Linux does after an error. Then write, open, rename and delete fail.
    /// Open fails, too, because files are always opened for writing.
    /// </summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Whether a rename cannot replace a file that the process has open, as on Windows.</summary>
    public bool FollowsWindows { get; set; }

    /// <summary>The files that another program holds open. As on Windows, they cannot be renamed or deleted.</summary>
    public List<SimFile> HeldFiles { get; } = [];

    /// <summary>
    /// Called after an awaited operation has taken effect, before its caller continues. Tests crash the node at this
    /// moment.
    /// </summary>
    public Action? Operated { get; set; }

    /// <summary>Called when the process has created, renamed or deleted a file. It gets that in words.</summary>
    public Action<string>? NameChanged { get; set; }

    /// <summary>Called with a verb when a call blocks its thread until the disk has answered.</summary>
    public Action<string>? Blocked { get; set; }

    /// <summary>Called when the disk has reported an error to the process.</summary>
    public Action? Reported { get; set; }

    /// <summary>The error, while <see cref="Reported"/> runs for an operation that throws it.</summary>
    public IOException? ReportedError { get; set; }

    /// <summary>
    /// True if the present process has read wrong bytes without an error. It must notice that, and report it by itself.
    /// </summary>
    public bool HasReturnedWrongBytes { get; set; }

    /// <summary>Announces an error that the process is about to get.</summary>
    public void Report(IOException error)
    {
        ReportedError = error;
        Reported?.Invoke();
        ReportedError = null;
    }

    /// <summary>Ends all faults.</summary>
    public void Repair()
    {
        CapacityBytes = long.MaxValue;
        HangsUntilTicks = FlushesHangUntilTicks = 0;
        ValuesLatency = TimeSpan.Zero;
        NextWriteFails = NextReadFails = NextFlushFails = NextNameOperationFails = IsReadOnly = false;
        HeldFiles.Clear();
    }
}
