using RaftKv.Consensus;
using static RaftKv.Consensus.NoticeKind;

namespace RaftKv.Sim.Search;

/// <summary>Checks that a core tells its operator why the leadership changes, and nothing that is false.</summary>
internal static class Explanations
{
    /// <summary>Checks the notices of one step.</summary>
    public static void Check(Raft raft, in Standing before, in Input input, ReadOnlySpan<Notice> notices)
    {
        var reasons = 0;
        foreach (var notice in notices)
        {
            if (!IsTrue(notice, raft, before, input))
                throw Duties.Neglected(raft, $"tell the truth in {notice}");
            if (notice.Kind is QuorumLost or HigherTerm or Transferred or NoVoter or DiskHangs or LeaderSilent
                or ToldToStand or LeaderGone or LeaderStalled or EntryRefused)
                reasons++;
        }

        var stepsDown = before.Role == Role.Leader && raft.Role != Role.Leader;
        var leavesLeader = before.Leader != NodeId.None && raft.Leader == NodeId.None
            && (input.Kind != InputKind.Message || raft.Role == Role.Candidate);
        var handsOverUnasked = before.Successor == NodeId.None && raft.Successor != NodeId.None
            && input.Kind != InputKind.Transfer && raft.Configuration.IsVoter(raft.Id);
        if ((stepsDown || leavesLeader || handsOverUnasked) && reasons == 0)
            throw Duties.Neglected(raft, "say why the leadership changes");
    }

    /// <summary>Call this when a leader's timer has begun a round of heartbeats.</summary>
    public static void CheckFollowers(Raft raft)
    {
        for (var at = 0; at < raft.Followers.Count; at++)
        {
            var follower = raft.Followers[at];
            if (!follower.IsRemoved && follower.Condition != ConditionOf(follower, raft))
                throw Duties.Neglected(raft, $"report {ConditionOf(follower, raft)} of {follower.Id}");
        }
    }

    private static bool IsTrue(Notice notice, Raft raft, in Standing before, in Input input) => notice.Kind switch
    {
        QuorumLost => notice.Value >= raft.Timeout() && notice.Value == raft.Now - raft.Rounds.ConfirmedAt,
        HigherTerm => before.Role == Role.Leader && before.Successor == NodeId.None
            && notice.Peer == input.Message.From && notice.Value == raft.Term.Value,
        Transferred => before.Role == Role.Leader && notice.Peer != NodeId.None && notice.Peer == before.Successor,
        NoVoter => !raft.Configuration.IsVoter(raft.Id) && raft.Role == Role.Follower,
        DiskHangs => notice.Value >= raft.Timeout() && notice.Peer == raft.Successor,
        LeaderSilent => notice.Value >= raft.Timeout() && notice.Peer != NodeId.None && notice.Peer == before.Leader,
        ToldToStand => input.Message.Kind == MessageKind.TimeoutNow && notice.Peer == before.Leader,
        LeaderGone => notice.Peer != NodeId.None && notice.Peer == before.Leader,
        LeaderStalled => notice.Value >= raft.Timeout() && notice.Peer == before.Leader
            && input.Message is { Kind: MessageKind.PreVoteReply, PreVoteReply.Granted: true },
        EntryRefused => before.Role == Role.Leader && input.Kind == InputKind.EntryRefused,
        EntriesRemoved => notice.Value > before.Commit.Value && notice.Value <= before.Last.Value,
        FollowerSilent => notice.Value >= raft.Timeout() && raft.Configuration.Find(notice.Peer) is not null,
        FollowerNeedsSnapshot or FollowerLostData or FollowerReplicates => notice.Value < raft.Timeout(),
        _ => true,
    };

    private static NoticeKind ConditionOf(Progress follower, Raft leader)
    {
        if (leader.Now - follower.AnsweredAt >= leader.Timeout())
            return FollowerSilent;
        if (follower.HasLostEntries || (follower.IsBlank && leader.Configuration.IsVoter(follower.Id)))
            return FollowerLostData;
        return follower.State == ReplicationState.Snapshot ? FollowerNeedsSnapshot : FollowerReplicates;
    }
}
