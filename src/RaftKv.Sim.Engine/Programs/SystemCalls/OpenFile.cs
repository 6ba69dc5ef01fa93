using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>An open file of a process.</summary>
internal sealed class OpenFile(SimFile file, FileAttributes attributes, bool isSynchronous)
{
    public SimFile File { get; } = file;

    public FileAttributes Attributes { get; } = attributes;

    /// <summary>True if each write is durable when it returns.</summary>
    public bool IsSynchronous { get; } = isSynchronous;

    public bool IsReadOnly { get; init; }

    public bool IsWriteOnly { get; init; }

    public long Position { get; set; }

    /// <summary>Locks the file as <c>flock</c> does.</summary>
    /// <returns>False if another handle has a lock that excludes this one.</returns>
    public bool TryLock(bool isExclusive)
    {
        var others = Attributes.Lockers.Count - (Attributes.Lockers.Contains(this) ? 1 : 0);
        if (others > 0 && (isExclusive || Attributes.IsLockedExclusively))
            return false;
        Attributes.Lockers.Add(this);
        Attributes.IsLockedExclusively = isExclusive;
        return true;
    }

    public void Unlock()
    {
        Attributes.Lockers.Remove(this);
        if (Attributes.Lockers.Count == 0)
            Attributes.IsLockedExclusively = false;
    }
}
