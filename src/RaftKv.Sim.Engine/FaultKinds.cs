namespace RaftKv.Sim;

/// <summary>The kinds of faults that can hit scenarios and simulated programs.</summary>
[Flags]
public enum FaultKinds
{
    /// <summary>No faults.</summary>
    None = 0,

    /// <summary>Hosts are cut off, and messages are held back.</summary>
    Partitions = 1,

    /// <summary>Connections break.</summary>
    Connections = 2,

    /// <summary>Processes are killed and start again.</summary>
    Crashes = 4,

    /// <summary>Hosts lose their power, and with it what was not flushed.</summary>
    PowerLosses = 8,

    /// <summary>Processes stand still for a while.</summary>
    Pauses = 16,

    /// <summary>Disks report errors, are full or read-only, or hang.</summary>
    Disks = 32,

    /// <summary>Clocks run too fast or too slow, and wall clocks jump.</summary>
    Clocks = 64,

    /// <summary>Threads change places at locks and atomic operations.</summary>
    Threads = 128,

    /// <summary>
    /// With <see cref="Disks"/>, flushes fail, too. This is not part of <see cref="All"/>, because .NET's own files do
    /// not report a failed flush, so few programs can do anything about it.
    /// </summary>
    Flushes = 256,

    /// <summary>Sockets take and deliver bytes in pieces, as TCP may.</summary>
    Pieces = 512,

    /// <summary>
    /// Compiled programs get SIGTERM, are killed after a grace period, and start again. This is on by default, but it
    /// is not part of <see cref="All"/>.
    /// </summary>
    Stops = 1024,

    /// <summary>
    /// Single messages of <see cref="World.SimNode.Send"/> are lost, repeated and delayed. Connections stay streams.
    /// </summary>
    Messages = 2048,

    /// <summary>Everything but <see cref="Flushes"/> and <see cref="Stops"/>.</summary>
    All = Partitions | Connections | Crashes | PowerLosses | Pauses | Disks | Clocks | Threads | Pieces | Messages,
}
