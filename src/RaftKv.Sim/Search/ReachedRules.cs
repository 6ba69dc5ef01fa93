using System.Runtime.InteropServices;
using RaftKv.Consensus;
using static RaftKv.Sim.Search.CoreRule;

namespace RaftKv.Sim.Search;

/// <summary>Counts the schedules that reach each <see cref="CoreRule"/>. It sees a rule by its effects.</summary>
internal sealed class ReachedRules
{
    private readonly long[] _schedules = new long[Enum.GetValues<CoreRule>().Length];
    private readonly bool[] _isReached = new bool[Enum.GetValues<CoreRule>().Length];

    /// <summary>The number of schedules that have reached a rule.</summary>
    public long this[CoreRule rule] => _schedules[(int)rule];

    public void BeginSchedule() => Array.Clear(_isReached);

    public void Reach(CoreRule rule, bool isReached = true)
    {
        if (!isReached || _isReached[(int)rule])
            return;
        _isReached[(int)rule] = true;
        _schedules[(int)rule]++;
    }

    /// <summary>Call this after a step, with the positions of its first message and its first notice.</summary>
    public void Stepped(
        Raft raft, in Standing before, in Input input, Effects effects, int firstMessage, int firstNotice)
    {
        var sent = CollectionsMarshal.AsSpan(effects.Messages)[firstMessage..];
        foreach (ref readonly var outbound in sent)
            Sent(raft, outbound);
        foreach (var notice in CollectionsMarshal.AsSpan(effects.Notices)[firstNotice..])
            Noticed(raft, notice);
        if (raft.Role != before.Role)
            ChangedRole(raft, before, input);
        if (input.Kind == InputKind.Message)
            Received(raft, before, input.Message, hasReplied: !sent.IsEmpty);
        var standsSooner = raft.ElectionDeadline < before.ElectionDeadline;
        Reach(OnlyVoterStands, input.Kind == InputKind.Gone && raft.IsOnlyVoter && standsSooner);
        Reach(BusyLinkCounts, input.Kind == InputKind.LinkBusy && raft.ElectionDeadline > before.ElectionDeadline);
        Reach(LoneLeaderEndsTransfer, before.Successor != NodeId.None && raft.Successor == NodeId.None
            && raft is { Role: Role.Leader, Followers.Count: 0 });
    }

    private void Sent(Raft raft, in OutboundMessage outbound)
    {
        var message = outbound.Message;
        switch (message.Kind)
        {
            case MessageKind.VoteReply or MessageKind.PreVoteReply:
                Reach(BlankVoterStaysOut, raft.IsBlank);
                break;
            case MessageKind.TimeoutNow:
                Reach(DeposedLeaderNamesSuccessor, raft.Role != Role.Leader);
                break;
            case MessageKind.AppendReply:
                Reach(HeartbeatSkipsFlush, outbound.After == 0 && raft.DurableIndex < raft.LastIndex);
                break;
            case MessageKind.AppendEntries when !message.AppendEntries.Entries.IsEmpty:
                Reach(EntriesFromSpill, message.AppendEntries.PrevIndex < raft.Log.BaseIndex);
                break;
        }
    }

    private void Noticed(Raft raft, Notice notice)
    {
        Reach(FailoverAfterRefusal, notice.Kind == NoticeKind.LeaderGone);
        Reach(StalledLeaderLeft, notice.Kind == NoticeKind.LeaderStalled);
        Reach(StalledLeaderLeftUnderPromise, notice.Kind == NoticeKind.LeaderStalled && raft.KeepsPromise(raft.Now));
        Reach(HangingDiskHandsOver, notice.Kind == NoticeKind.DiskHangs);
        Reach(RefusedLeaderYields, notice.Kind == NoticeKind.EntryRefused);
        Reach(PauseRestartsTimeouts, notice.Kind == NoticeKind.LoopLate);
    }

    private void ChangedRole(Raft raft, in Standing before, in Input input)
    {
        var isLearner = raft.Configuration.Find(raft.Id)?.Role == MemberRole.Learner;
        var stands = before.Role == Role.Follower;
        Reach(LearnerStands, stands && isLearner && before.IsNonVoter);
        Reach(LearnerLeads, raft.Role == Role.Leader && isLearner && before.IsNonVoter);
        Reach(LowPriorityStands, stands && raft.Options.ElectionPriority < RaftOptions.HighestPriority);
        Reach(LateVoteCounts, before.Role == Role.PreCandidate && input.Message.Kind == MessageKind.VoteReply
            && raft.Term == before.Term);
    }

    private void Received(Raft raft, in Standing before, in Message message, bool hasReplied)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote or MessageKind.RequestVote when !hasReplied:
                Reach(PromiseKept, raft.KeepsPromise(raft.Now));
                Reach(PreVoteWaitsForFlush, message.Kind == MessageKind.PreVote && Duties.HasUnflushedVote(raft));
                break;
            case MessageKind.RequestVote:
                Reach(SlowCandidateYields, raft.Role == Role.Candidate
                    && raft.ElectionDeadline != before.ElectionDeadline);
                break;
            case MessageKind.VoteReply or MessageKind.PreVoteReply:
                Reach(OutrunCandidateRetries, raft is { Role: Role.Follower } && raft.Term > before.Term
                    && raft.ElectionDeadline < before.ElectionDeadline);
                break;
            case MessageKind.ReadIndexReply:
                Reach(ReadReplyCommits, raft.CommitIndex > before.Commit);
                break;
        }
    }
}
