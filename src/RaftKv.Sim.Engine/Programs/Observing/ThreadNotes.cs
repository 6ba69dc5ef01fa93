namespace RaftKv.Sim.Programs;

/// <summary>Adds the <see cref="FaultedTasks"/> and the <see cref="BlockedThreads"/> to a failure.</summary>
internal static class ThreadNotes
{
    /// <param name="hosts">The hosts, whose processes have not been ended yet.</param>
    /// <param name="isHang">Whether something has not ended in time. Other failures get only the likely causes.</param>
    public static void Add(IEnumerable<ProgramHost> hosts, bool isHang)
    {
        foreach (var process in hosts.Where(host => !host.IsRedis).SelectMany(host => host.Processes.TakeLast(1)))
        {
            // A client may have ended because it gave up on its own threads.
            var isServerDown = process is { HasEnded: true, Host.IsClient: false };
            var waits = isServerDown ? [] : new BlockedThreads(process).Describe(isHang);
            foreach (var note in process.FaultedTasks.Describe(isHang).Concat(waits))
                Unsupported.Hint(note);
        }
    }
}
