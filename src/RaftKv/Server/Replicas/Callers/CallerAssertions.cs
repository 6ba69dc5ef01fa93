using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Server;

/// <summary>A caller that a replica forgets only times out and retries, so no answer shows the mistake.</summary>
internal static class CallerAssertions
{
    /// <summary>Asserts at the end of a turn that each caller still has a reason to wait.</summary>
    public static void Check<TResult>(Replica<TResult> replica, PendingReads reads)
    {
        var (raft, applied) = (replica.Raft, replica.Applied);
        if (replica.Proposals.WaitsForEntries && (raft.Role != Role.Leader || applied == raft.LastIndex))
            throw Assertions.Failed($"a proposal waits at a {raft.Role} that has applied entry {applied}");
        if (replica.State.IsConsistent && reads.FirstIndex <= applied)
            throw Assertions.Failed($"a read waits for entry {reads.FirstIndex}, which is applied");
        if (replica.NextLeader.Count > 0 && !raft.AwaitsLeader)
            throw Assertions.Failed($"{replica.NextLeader.Count} requests wait for a failover that has ended");
    }
}
