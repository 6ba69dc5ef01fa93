namespace RaftKv.Sim.Programs;

/// <summary>The rules of the world in which a worker runs its programs.</summary>
internal static class Rules
{
    /// <summary>The time at which a seed starts, unless the test names another.</summary>
    public static readonly DateTimeOffset DefaultDate = new(2026, 12, 31, 12, 0, 0, TimeSpan.Zero);

    /// <summary>
    /// True for a schedule of the format raftkv-schedule-1. There, programs see the worker's environment variables, all
    /// hosts reach a server on localhost, the framework draws from the host's random numbers, and clock jumps are large
    /// and stay.
    /// </summary>
    public static bool AreFirst { get; set; }

    /// <summary>
    /// False for a schedule that release 0.2.0 or an earlier one has saved. There, TCP has short time-outs and no
    /// options, a crash resets connections, a request to PostgreSQL is one step, and no stall is aimed at a message.
    /// </summary>
    public static bool AreThird { get; set; }

    /// <summary>
    /// False for a schedule that release 0.8.0 or an earlier one has saved. There, a host has one processor, the main
    /// method runs on the pool, threads change at fewer places, nobody waits for a static initializer, blocking
    /// calls ignore interrupts and the host's clock, and the real garbage collector clears weak references.
    /// </summary>
    public static bool AreFifth { get; set; }
}
