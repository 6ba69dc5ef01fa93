using RaftKv.Consensus;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Decides whether the clients of a replica should go on waiting for it.</summary>
internal static class RequestStates
{
    /// <summary>
    /// The state of the requests that wait for a replica's log. A leader that cannot commit steps down, and answers
    /// them. Until then, a second copy could only queue behind the first.
    /// </summary>
    public static RequestState At(IReplica replica)
    {
        var raft = replica.Raft;
        if (replica.IsStopped || !raft.HasLeaderAndData || !raft.Options.CheckQuorum)
            return RequestState.Stalled;
        if (raft.Role == Role.Leader)
            return RequestState.Advancing;
        return replica.DiskDelay < raft.Options.MemberCallTimeout ? RequestState.Following : RequestState.Stalled;
    }
}
