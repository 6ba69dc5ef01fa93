using Microsoft.Extensions.Logging;

namespace RaftKv.Platform;

/// <summary>Everything that a node or a client uses from outside.</summary>
/// <param name="Loop">The loop on which everything runs.</param>
/// <param name="Time">
/// Monotonic time stamps, wall time and timers. A timer created on the loop calls back on the loop.
/// </param>
/// <param name="Network">Connections to peers and clients.</param>
/// <param name="Disk">The node's own directory.</param>
/// <param name="Entropy">Random numbers for election timeouts, client ids and pauses.</param>
/// <param name="Logging">Creates the loggers.</param>
public sealed record NodePlatform(
    NodeLoop Loop,
    TimeProvider Time,
    INetwork Network,
    IDisk Disk,
    IEntropy Entropy,
    ILoggerFactory Logging)
{
    /// <summary>The total time for which garbage collection has paused this process. For messages only.</summary>
    public Func<TimeSpan> CollectorPauses { get; init; } = static () => TimeSpan.Zero;

    /// <summary>The heap that the node shares with all others in its process; <see langword="null"/>: none.</summary>
    internal IProcessMemory? Memory { get; init; }

    /// <summary>How many file handles the connections of clients may take.</summary>
    internal int HandlesForClients { get; init; } = int.MaxValue;

    /// <summary>The highest number of a file handle that an accepted connection may have.</summary>
    internal int HighestHandle { get; init; } = int.MaxValue;

    /// <summary>Whether the <see cref="Network"/> is encrypted.</summary>
    internal bool UsesTls { get; init; }

    /// <summary>Whether a port may serve other machines without client certificates.</summary>
    internal Func<bool> AllowsPlaintext { get; init; } = static () => false;

    /// <summary>The longest recent turn of the loop; <see langword="null"/>: unknown. Any thread may ask.</summary>
    internal Func<TimeSpan>? LongestTurn { get; init; }

    /// <summary>Runs a user's code that may block; <see langword="null"/>: the loop is the only thread.</summary>
    internal Func<Func<Task>, Task>? RunOffLoop { get; init; }

    /// <summary>Throws <see cref="FormatException"/> for an address that the network cannot dial.</summary>
    internal Action<string>? RequireAddress { get; init; }

    /// <summary>Asks for the free space in <see cref="Disk"/>; the largest number if it is unknown.</summary>
    internal Func<ValueTask<long>> FreeDiskBytes { get; init; } = static () => new(long.MaxValue);

    /// <summary>The same for the log; <see langword="null"/> if it has no directory of its own.</summary>
    internal Func<ValueTask<long>>? FreeLogDiskBytes { get; init; }

    /// <summary>
    /// The bytes that have survived the last full garbage collection; <see langword="null"/>: unknown. The argument
    /// asks for another collection soon. A node refuses work while the figure is near its limit.
    /// </summary>
    internal Func<bool, long>? LiveHeapBytes { get; init; }
}
