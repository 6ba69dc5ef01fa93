using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Gives each group of a node its part of the memory for logs.</summary>
internal static class LogShare
{
    /// <summary>Lowers the limits of a replica's log to the part of one among so many groups.</summary>
    public static ReplicaOptions Fit(ReplicaOptions replica, MemoryAccount? memory, int groups)
    {
        // In a user's process, each group gets a LogLimit instead.
        if (memory is not { LimitBytes: > 0, Budget: null })
            return replica;
        var log = memory.Policy.LogOf(groups);
        var uncommittedBytes = Math.Min(replica.Raft.MaxUncommittedBytes, log.UncommittedBytes);
        return replica with
        {
            Raft = replica.Raft with { MaxUncommittedBytes = uncommittedBytes },
            TrailingBytes = Math.Min(replica.TrailingBytes, log.TrailingBytes),
            MaxLogBytes = Math.Min(replica.MaxLogBytes, log.LogBytes),
        };
    }
}
