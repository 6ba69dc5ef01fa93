namespace RaftKv.Consensus;

// A leader may keep its quorum and still commit nothing: it has lost some links, and needs a disk that hangs. Only a
// follower can see that the voters beyond those links are alive, because they ask it for votes. It then ignores the
// leader for a while, as if its own link were lost, too. So it keeps its promise, and the usual election follows.
public sealed partial class Raft
{
    /// <summary>The number of a pre-vote that a follower sends. It belongs to no pre-election.</summary>
    internal const long TrialNumber = Message.NoNumber;

    private readonly CommitWatch _commitWatch;

    private bool FollowsStalledLeader =>
        Role == Role.Follower && Leader != NodeId.None && CanCampaign && _commitWatch.IsOverdue(Term, DiskStretch);

    /// <summary>
    /// Whether a message is from a stalled leader that this server could help to replace. If no reply can reach that
    /// leader, the driver drops it. This server then asks for pre-votes, which shows the others that it is alive.
    /// </summary>
    internal bool IsFromStalledLeader(in Message message) =>
        _commitWatch.ShowsNoCommit(message) && _commitWatch.IsOverdue(Term, DiskStretch)
        && _options.PreVote && CanCampaign;

    private void WatchCommits(in AppendEntries append) =>
        _commitWatch.Heard(Term, append, LogIndex.Min(AgreedIndex, DurableIndex), _now);

    /// <summary>
    /// Asks an ignored candidate whether it would vote for this server. If it could not, because it hears nothing,
    /// leaving would only cost the cluster a leader that still serves reads.
    /// </summary>
    private void TryCandidate(in Message ignored)
    {
        if (ignored.Kind != MessageKind.PreVote || ignored.Number == TrialNumber || !FollowsStalledLeader)
            return;
        var isPossible = Accepts(ignored) && CheckTerms(ignored, ignored.PreVote.LastLogTerm) == default;
        if (isPossible && Configuration.IsVoter(ignored.From))
            Send(new Message(Id, ignored.From, Term, TrialNumber, new PreVote(Log.LastIndex, Log.LastTerm)), Gate());
    }

    private void OnTrialReply(in PreVoteReply reply)
    {
        if (!reply.Granted || !FollowsStalledLeader)
            return;
        Report(NoticeKind.LeaderStalled, Leader, _commitWatch.Stall);
        Leader = NodeId.None;
        _commitWatch.Leave(_now);
        // Whatever the priorities are, this server must stand before that leader can do so again.
        _electionTimer.StandBy(_now + _options.ElectionTimeout.Ticks);
    }
}
