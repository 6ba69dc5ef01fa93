namespace RaftKv.Consensus;

// A leader may keep its quorum and still commit nothing: it has lost some links, and needs a disk that hangs. Only a
// follower can see that the voters beyond those links are alive, because they ask it for votes. It then ignores the
// leader for a while, as if its own link were lost, too. So it keeps its promise, and the usual election follows.
public sealed partial class Raft
{
    private readonly CommitWatch _commitWatch;

    private void WatchCommits(in AppendEntries append) =>
        _commitWatch.Heard(Term, append.Commit, LogIndex.Min(AgreedIndex, DurableIndex), _now);

    /// <summary>Leaves a stalled leader if an ignored message shows that another voter looks for a new one.</summary>
    private void LeaveStalledLeader(in Message ignored)
    {
        var isCandidate = ignored.Kind is MessageKind.PreVote or MessageKind.RequestVote && ignored.To == Id
            && Configuration.IsVoter(ignored.From);
        var couldElect = Role == Role.Follower && Leader != NodeId.None && CanCampaign;
        if (!isCandidate || !couldElect || !_commitWatch.IsOverdue(Term, DiskStretch))
            return;
        Report(NoticeKind.LeaderStalled, Leader, _commitWatch.Stall);
        Leader = NodeId.None;
        _commitWatch.Leave(_now);
    }
}
