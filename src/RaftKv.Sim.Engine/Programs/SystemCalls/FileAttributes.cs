namespace RaftKv.Sim.Programs;

/// <summary>The attributes that a file system keeps for a file or a folder.</summary>
internal sealed class FileAttributes(long number)
{
    public long Number { get; } = number;

    /// <summary>The time of the last change, in ticks since 1970; null: it was there before the seed.</summary>
    public long? ChangedTicks { get; set; }

    /// <summary>The time of the last access, if a program has set one.</summary>
    public long? AccessedTicks { get; set; }

    /// <summary>The open files that have locked it, all for themselves or all shared.</summary>
    public HashSet<OpenFile> Lockers { get; } = [];

    public bool IsLockedExclusively { get; set; }
}
