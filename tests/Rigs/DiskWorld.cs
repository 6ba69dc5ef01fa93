using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Rigs;

/// <summary>The faults of a disk.</summary>
internal enum DiskError
{
    /// <summary>The next read fails.</summary>
    NextRead,

    /// <summary>The next write fails.</summary>
    NextWrite,

    /// <summary>The next flush of a file fails.</summary>
    NextFlush,

    /// <summary>The next listing, opening, renaming, deletion or flush of the directory fails.</summary>
    NextNameOperation,

    /// <summary>The operating system writes only a part of the data.</summary>
    ShortWrites,

    /// <summary>Files cannot grow.</summary>
    Full,

    /// <summary>The file system is read-only.</summary>
    ReadOnly,

    /// <summary>Flushes hang until the error ends.</summary>
    Hanging,
}

/// <summary>A disk with errors on request: a simulated one, or real files.</summary>
internal abstract class DiskWorld
{
    /// <summary>Opens the disk like a new process, after closing all open files.</summary>
    public abstract IDisk Start();

    /// <summary>Creates a scratch file on the disk, after <see cref="Start"/>.</summary>
    public abstract IScratchFile CreateScratchFile();

    /// <summary>Begins an error and ends all others.</summary>
    public abstract void Fail(DiskError error);

    /// <summary>Ends all errors.</summary>
    public abstract void Repair();

    /// <summary>Lets some time pass.</summary>
    public abstract Task PauseAsync();

    /// <summary>Runs something on the loop of a node that uses the disk.</summary>
    public abstract Task RunAsync(Func<Task> action);
}
