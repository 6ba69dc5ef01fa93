using System.Runtime.InteropServices;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Search;

/// <summary>
/// Steps a core, and checks what it must do with the input. A core that neglects such a duty stays safe and converges,
/// but it is slow, or accepts more than its limits allow.
/// </summary>
internal static class Duties
{
    public static void Step(
        Raft raft, long now, in Input input, Effects effects, OpenCalls calls, Conduct conduct, CoreCluster cluster)
    {
        var before = Standing.Of(raft);
        var round = raft.Rounds.Last;
        var messages = effects.Messages.Count;
        var reads = effects.Reads.Count;
        var lateness = now > raft.Now ? now - raft.NextDeadline : 0;
        var mayWrite = input.Kind == InputKind.Propose && MayWrite(raft);
        var choosesSuccessor = input.Kind == InputKind.Transfer && input.Target == NodeId.None
            && raft.Successor == NodeId.None;
        var notices = effects.Notices.Count;
        var bookkeeping = new Bookkeeping(raft, input, effects, lateness);
        raft.Step(now, input, effects);
        var reportsPause = effects.Notices.Count > notices && effects.Notices[notices].Kind == NoticeKind.LoopLate;
        bookkeeping.Check(input, reportsPause);
        cluster.Rules.Stepped(raft, before, input, effects, messages, notices);
        var hasBeaten = input.Kind == InputKind.TimePassed && raft.Role == Role.Leader && raft.Rounds.Last > round;
        calls.Stepped(raft, before, input, hasBeaten);
        conduct.Stepped(before, input, effects, messages, reads);
        Explanations.Check(raft, before, input, CollectionsMarshal.AsSpan(effects.Notices)[notices..]);
        if (hasBeaten)
            Explanations.CheckFollowers(raft);
        if (input.Kind == InputKind.Message && effects.Messages.Count == messages
            && !conduct.HasLeftSenderOf(input.Message))
            Require(raft, !MustReply(raft, input.Message), "answer a member's request");
        if (input.Kind == InputKind.BatchEnd && raft.Role == Role.Leader)
            CheckWindows(raft);
        var judgesPause = reportsPause ? lateness > 0 : lateness < raft.Timeout();
        Require(raft, judgesPause, "restart its time-outs exactly after a pause");
        if (input.Kind == InputKind.Propose)
            Require(raft, mayWrite == IsAppended(effects), "take writes up to its limit, except during a transfer");
        else if (input.Kind == InputKind.ChangeMembership)
            CheckChange(raft, input.Changes!, effects, cluster.Rules);
        else if (choosesSuccessor && raft.Successor != NodeId.None)
            Require(raft, !HasBetterSuccessor(raft), "choose the responding voter with the longest log");
        else if (input.Kind == InputKind.Gone && raft.ElectionDeadline != before.ElectionDeadline && !raft.IsOnlyVoter)
            Require(raft, cluster.Turns.IsInTurn(raft, input.Target), "take its turn in a fast failover");
        else if (input.Message is { Kind: MessageKind.AppendEntries } message && message.From == raft.Leader)
            Require(raft, message.Term != raft.Term || Knows(raft, message.AppendEntries), "learn what is committed");
    }

    /// <summary>Call this at the end of a turn in which a leader has begun a round of heartbeats.</summary>
    public static void RoundBegun(Raft raft, Effects effects)
    {
        for (var at = 0; at < raft.Followers.Count; at++)
        {
            var follower = raft.Followers[at];
            Require(raft, HasAppendFor(follower.Id, effects), "send a heartbeat to each follower");
        }
    }

    public static InvariantViolationException Neglected(Raft raft, string duty) =>
        new("a server does its duties", $"{raft.Id} does not {duty}");

    /// <summary>The server's own election time-out, in ticks.</summary>
    public static long Timeout(this Raft raft) => raft.Options.ElectionTimeout.Ticks;

    public static bool HasUnflushedVote(Raft raft) =>
        raft.VotedFor != NodeId.None && raft.DurableHardState != new HardState(raft.Term, raft.VotedFor);

    private static bool MustReply(Raft raft, in Message request)
    {
        var hearsAll = !raft.Options.CheckQuorum && !raft.KeepsPromise(raft.Now);
        var isDue = request.Kind switch
        {
            MessageKind.AppendEntries => true,
            MessageKind.InstallSnapshot => request.Term < raft.Term,
            MessageKind.RequestVote => hearsAll || request.RequestVote.IsTransfer,
            MessageKind.PreVote => hearsAll && !HasUnflushedVote(raft),
            MessageKind.ReadIndex => request.Term == raft.Term && raft.Role != Role.Leader,
            _ => false,
        };
        return isDue && raft.Configuration.Find(request.From) is not null;
    }

    private static void CheckWindows(Raft raft)
    {
        for (var at = 0; at < raft.Followers.Count; at++)
        {
            var follower = raft.Followers[at];
            if (follower is not { State: ReplicationState.Replicate, IsBlank: false })
                continue;
            var unacknowledged = follower.Next - follower.Match.Next;
            var isCounted = unacknowledged == 0
                ? follower is { InflightAppends: 0, InflightBytes: 0 }
                : follower.InflightAppends > 0 && follower.InflightAppends <= unacknowledged;
            Require(raft, isCounted, "count the messages that a follower has not acknowledged");
            // Spilled entries are read first, and their window begins at one message.
            var isFull = follower.Next <= raft.Log.BaseIndex
                ? follower.AwaitsSpilled || follower.InflightAppends > 0
                : follower.InflightAppends == raft.Options.MaxInflightAppends;
            Require(raft, isFull || follower.Next > raft.LastIndex, "send the entries for which a follower has room");
        }
    }

    private static bool HasAppendFor(NodeId follower, Effects effects)
    {
        foreach (ref readonly var outbound in CollectionsMarshal.AsSpan(effects.Messages))
        {
            if (outbound.Message.Kind == MessageKind.AppendEntries && outbound.Message.To == follower)
                return true;
        }

        return false;
    }

    private static bool HasBetterSuccessor(Raft raft)
    {
        var chosen = raft.Followers.Single(each => each.Id == raft.Successor);
        var responding = raft.Followers.Where(
            each => raft.Configuration.IsVoter(each.Id) && !each.IsBlank && each.Round >= raft.Rounds.Confirmed);
        return responding.Any(each => each.Match > chosen.Match || !responding.Contains(chosen));
    }

    private static bool IsAppended(Effects effects) => effects.Proposals[^1].Status == ProposalStatus.Appended;

    private static bool MayWrite(Raft raft)
    {
        var settled = LogIndex.Max(raft.Log.BaseIndex, LogIndex.Min(raft.CommitIndex, raft.DurableIndex));
        var backlog = 0L;
        for (var index = raft.LastIndex; index > settled; index = index.Previous)
            backlog += raft.Log[index].Data.Length;
        return raft.Role == Role.Leader && raft.Successor == NodeId.None && backlog < raft.Options.MaxUncommittedBytes;
    }

    private static bool Knows(Raft follower, in AppendEntries append)
    {
        var last = append.PrevIndex + append.Entries.Length;
        return !follower.Log.Contains(append.PrevIndex, append.PrevTerm)
            || (follower.AgreedIndex >= last && follower.CommitIndex >= LogIndex.Min(append.Commit, last));
    }

    /// <summary>A change that the leader does not accept is forced, so that the search sees its effects.</summary>
    private static void CheckChange(Raft raft, IReadOnlyList<MemberChange> changes, Effects effects, ReachedRules rules)
    {
        var isAccepted = IsAppended(effects);
        if (!isAccepted)
            raft.Step(raft.Now, Input.ChangeMembership(0, changes, force: true), effects);
        // A forced change waits only for its learner, or for an earlier change or transfer.
        rules.Reach(CoreRule.PromotionWaits, effects.Proposals[^1].Status == ProposalStatus.Busy
            && raft.ConfigurationIndex <= raft.CommitIndex && raft.Successor == NodeId.None
            && raft.KnowsWhatIsCommitted);
        if (!IsAppended(effects))
            return;
        rules.Reach(CoreRule.ChangeNeedsMajority, !isAccepted);
        var responding = raft.Followers.Where(each => each is { Round: > 0, IsBlank: false, HasLostEntries: false }
            && raft.Now - each.AnsweredAt < raft.Timeout()).Select(each => each.Id);
        var promoted = raft.Configuration.Members.Where(member => member.Role == MemberRole.IncomingVoter);
        var silent = raft.Followers.Where(each => raft.Now - each.AnsweredAt >= raft.Timeout()).Select(each => each.Id);
        Require(raft, !promoted.Any(member => silent.Contains(member.Id)), "wait until a learner has caught up");
        var stuck = raft.Followers.Where(each => raft.Now - each.StoredAt >= raft.Timeout()).Select(each => each.Id);
        var electorate = new Electorate(raft.Configuration);
        var hasQuorum = electorate.IsQuorum(responding.Append(raft.Id).Contains);
        var hasStoringQuorum = electorate.IsQuorum(responding.Except(stuck).Append(raft.Id).Contains);
        rules.Reach(CoreRule.StuckVoterIsAbsent, hasQuorum && !isAccepted);
        // Slow disks may give a stuck voter more time.
        Require(raft, isAccepted ? hasQuorum : !hasStoringQuorum, "change its members if a quorum responds and stores");
    }

    private static void Require(Raft raft, bool isDone, string duty)
    {
        if (!isDone)
            throw Neglected(raft, duty);
    }
}
