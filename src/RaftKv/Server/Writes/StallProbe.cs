using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Lets a leader that can commit nothing append a no-op. Followers replace a leader only if it has an entry that it
/// cannot commit, and one that turns all writes away has none.
/// </summary>
/// <remarks>The no-op is a read through the log, because a full log still stores entries without a command.</remarks>
internal sealed class StallProbe(IReplica replica, VoterDisks voters, KvProposer proposer)
{
    private static readonly KvCommand _noOp = new(KvRequest.Get("no-op"), default, new(1), new(1));

    private readonly BackgroundJob _proposal = new(replica.Background);
    private LogIndex _lastNoOp;

    /// <summary>Call this once in each round.</summary>
    public void Run()
    {
        // If a no-op commits, further ones would only use up the room for deletions.
        if (replica is not { IsStopped: false, Raft: { Role: Role.Leader } raft } || raft.LastIndex > raft.CommitIndex
            || raft.LastIndex == _lastNoOp || !voters.NeedsSilentVoter(raft))
            return;
        _lastNoOp = raft.LastIndex.Next;
        _proposal.Start(_ => proposer.ProposeAsync(_noOp).AsTask());
    }
}
