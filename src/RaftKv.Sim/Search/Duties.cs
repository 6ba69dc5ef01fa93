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
    private const long Timeout = CoreSettings.ElectionTimeoutMs * TimeSpan.TicksPerMillisecond;

    public static void Step(Raft raft, long now, in Input input, Effects effects)
    {
        var deadline = raft.ElectionDeadline;
        var wasLate = now > raft.Now && now - raft.NextDeadline >= Timeout / 2;
        var mayWrite = input.Kind == InputKind.Propose && MayWrite(raft);
        var choosesSuccessor = input.Kind == InputKind.Transfer && input.Target == NodeId.None
            && raft.Successor == NodeId.None;
        var notices = effects.Notices.Count;
        raft.Step(now, input, effects);
        var reportsPause = effects.Notices.Count > notices && effects.Notices[notices].Kind == NoticeKind.LoopLate;
        Require(raft, reportsPause == wasLate, "restart its time-outs exactly after a pause");
        if (input.Kind == InputKind.Propose)
            Require(raft, mayWrite == IsAppended(effects), "take writes up to its limit, except during a transfer");
        else if (input.Kind == InputKind.ChangeMembership)
            CheckChange(raft, input.Changes!, effects);
        else if (choosesSuccessor && raft.Successor != NodeId.None)
            Require(raft, !HasBetterSuccessor(raft), "choose the responding voter with the longest log");
        else if (input.Kind == Input.GoneKind && raft.ElectionDeadline != deadline)
            Require(raft, raft.IsReplacingLeader && IsInTurn(raft, input.Target), "take its turn in a fast failover");
        else if (input.Message is { Kind: MessageKind.AppendEntries } message && message.From == raft.Leader)
            Require(raft, message.Term < raft.Term || Knows(raft, message.AppendEntries), "learn what is committed");
    }

    /// <summary>Call this at the end of a turn in which a leader has begun a round of heartbeats.</summary>
    public static void RoundBegun(Raft raft, Effects effects)
    {
        for (var at = 0; at < raft.Followers.Count; at++)
        {
            var follower = raft.Followers[at];
            Require(raft, follower.IsBlank || HasAppendFor(follower.Id, effects), "send a heartbeat to each follower");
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

    /// <summary>The voters stand in the order of their ids, so that they do not split the vote.</summary>
    private static bool IsInTurn(Raft raft, NodeId gone)
    {
        var rank = raft.Configuration.Voters.Count(voter => voter != gone && voter < raft.Id);
        return raft.Options is { PreVote: true, CheckQuorum: true }
            && raft.ElectionDeadline == raft.Now + (rank * (raft.Options.HeartbeatInterval.Ticks / 6));
    }

    private static bool Knows(Raft follower, in AppendEntries append)
    {
        var last = append.PrevIndex + append.Entries.Length;
        return !follower.Log.Contains(append.PrevIndex, append.PrevTerm)
            || (follower.AgreedIndex >= last && follower.CommitIndex >= LogIndex.Min(append.Commit, last));
    }

    /// <summary>A change that the leader does not accept is forced, so that the search sees its effects.</summary>
    private static void CheckChange(Raft raft, IReadOnlyList<MemberChange> changes, Effects effects)
    {
        var isAccepted = IsAppended(effects);
        if (!isAccepted)
            raft.Step(raft.Now, Input.ChangeMembership(0, changes, force: true), effects);
        if (!IsAppended(effects))
            return;
        var responding = raft.Followers.Where(each => each is { Round: > 0, IsBlank: false, HasLostEntries: false }
            && raft.Now - each.AnsweredAt < Timeout).Select(each => each.Id);
        var hasQuorum = new Electorate(raft.Configuration).IsQuorum(responding.Append(raft.Id).Contains);
        Require(raft, isAccepted == hasQuorum, "change its members exactly if a quorum responds");
    }

    private static void Require(Raft raft, bool isDone, string duty)
    {
        if (!isDone)
            throw new InvariantViolationException("a server does its duties", $"{raft.Id} does not {duty}");
    }
}
