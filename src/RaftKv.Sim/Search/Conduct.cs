using System.Runtime.InteropServices;
using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>
/// Checks that each message of one core says the truth, and that the core keeps its time-outs. A wrong refusal or hint
/// is safe, and the next election or probe hides it.
/// </summary>
internal sealed class Conduct
{
    private readonly Raft _raft;
    private readonly HashSet<(MessageKind Request, Term Term, long Number, NodeId Voter)> _answered = [];

    /// <summary>For each open read, whether a lease may serve it. A repeated question may use none.</summary>
    private readonly List<bool> _reads = [];
    private long _heardAt;
    private NodeId _heardFrom;
    private long _promisedUntil;
    private long _absentUntil = long.MinValue;

    /// <summary>After a refused entry, the server stands last until its commit index exceeds this one.</summary>
    private LogIndex? _commitAtRefusal;

    /// <summary>Call this when the core has started. It may have heard a leader just before.</summary>
    public Conduct(Raft raft, TimeSpan earlierPromise)
    {
        _raft = raft;
        _heardAt = raft.Now;
        _promisedUntil = raft.Term == Term.Zero ? long.MinValue : raft.Now + earlierPromise.Ticks;
        if (raft.Configuration.Voters.Count > 1)
            RequireWholeTimeout();
    }

    private long Timeout => _raft.Timeout();

    private bool HasPromised => _raft.Now < _promisedUntil;

    /// <summary>
    /// Call this after a step, with the positions of its first message and its first result of a read.
    /// </summary>
    public void Stepped(in Standing before, in Input input, Effects effects, int firstMessage, int firstRead)
    {
        if (before.Commit > _commitAtRefusal)
            _commitAtRefusal = null;
        if (input.Kind == InputKind.Read)
            _reads.Add(input.ByLease);
        // Reads end in their order, unless the newest one is refused.
        foreach (var result in CollectionsMarshal.AsSpan(effects.Reads)[firstRead..])
            _reads.RemoveAt(result.Status == ReadStatus.Busy ? _reads.Count - 1 : 0);
        var sent = CollectionsMarshal.AsSpan(effects.Messages)[firstMessage..];
        for (var at = 0; at < sent.Length; at++)
        {
            if (!IsTrue(sent[at], input.Message, before))
                throw Duties.Neglected(_raft, $"{RuleOf(sent[at].Message)}. It sends {sent[at].Message}");
            Require(sent[at].Message.Term >= before.Term, "name its own term in each message");
            var isHeartbeat = sent[at].Message is
            {
                Kind: MessageKind.AppendEntries,
                AppendEntries.Entries.IsEmpty: true,
            };
            var followsAppend = at > 0 && sent[at - 1].Message.Kind == MessageKind.AppendEntries
                && sent[at - 1].Message.To == sent[at].Message.To;
            Require(!(isHeartbeat && followsAppend), "let its entries stand for a heartbeat");
        }

        if (input.Kind == InputKind.Message)
            Received(input.Message, before, hasReplied: sent is [{ Message.Kind: not MessageKind.PreVote }, ..]);
        if (input.Kind == InputKind.LinkBusy && _raft.Role == Role.Follower && input.Target == _raft.Leader)
            _heardAt = _raft.Now;
        if (input.Kind == InputKind.SnapshotRead)
            CheckOldestSnapshot();
        var getsVoteBySnapshot = input.Kind == InputKind.SnapshotStored && before.IsNonVoter
            && _raft.Configuration.IsVoter(_raft.Id);
        var stepsDown = before.Role == Role.Leader && _raft.Role == Role.Follower;
        var longestOfOthers = Timeout * (RaftOptions.HighestPriority + 2);
        if (stepsDown && input.Kind == InputKind.EntryRefused)
        {
            _commitAtRefusal = _raft.CommitIndex;
            Require(_raft.ElectionDeadline - _raft.Now > longestOfOthers, "let the others stand first");
        }
        else if (getsVoteBySnapshot || stepsDown)
        {
            RequireWholeTimeout();
        }
    }

    /// <summary>Whether the core may ignore a message, because it has just left that leader for a stall.</summary>
    public bool HasLeftSenderOf(in Message message) => _raft.Now < _absentUntil
        && message.Kind == MessageKind.AppendEntries && message.Term == _raft.Term && message.From == _heardFrom;

    /// <summary>States the rule that <see cref="IsTrue"/> checks for a message.</summary>
    private static string RuleOf(in Message message) => message.Kind switch
    {
        MessageKind.PreVote or MessageKind.RequestVote =>
            "name its last entry, and ask only voters that have not answered",
        MessageKind.PreVoteReply or MessageKind.VoteReply =>
            "vote exactly if it may, and the candidate's log is up to date",
        MessageKind.AppendEntries => "name its commit index, and whether it takes leases",
        MessageKind.AppendReply when message.AppendReply.Accepted =>
            "confirm exactly the durable entries that a request of its term has shown to match, a heartbeat's at once",
        MessageKind.AppendReply =>
            "reject only a request that does not match, and name the last entry on which the logs may agree",
        MessageKind.InstallSnapshot => "send the next chunk in the window after the bytes that its status reports",
        _ => "ask for a read by lease exactly if all its waiting reads allow one",
    };

    private bool IsTrue(in OutboundMessage outbound, in Message request, in Standing before)
    {
        var message = outbound.Message;
        var last = (_raft.Log.LastTerm, _raft.LastIndex);
        var mayVote = !_raft.IsBlank && request.Term >= _raft.Term;
        var isFree = before.Term < _raft.Term || before.VotedFor == NodeId.None || before.VotedFor == request.From;
        return message.Kind switch
        {
            MessageKind.PreVote or MessageKind.RequestVote => LastEntryIn(message) == last
                && _raft.Configuration.IsVoter(message.To)
                && !_answered.Contains((message.Kind, _raft.Term, message.Number, message.To)),
            MessageKind.PreVoteReply => message.PreVoteReply.Granted == (mayVote && IsUpToDate(request)),
            MessageKind.VoteReply => message.VoteReply.Granted == (mayVote && isFree && IsUpToDate(request)),
            MessageKind.AppendEntries => message.AppendEntries.Commit == _raft.CommitIndex
                && message.AppendEntries.TakesNoLease != _raft.Options.LeaseReads,
            MessageKind.AppendReply when request.Term < _raft.Term => !message.AppendReply.Accepted,
            MessageKind.AppendReply => IsRightReply(outbound, request.AppendEntries),
            MessageKind.InstallSnapshot => IsReported(message),
            MessageKind.ReadIndex => IsRightQuestion(message.ReadIndex),
            _ => true,
        };
    }

    private static (Term Term, LogIndex Index) LastEntryIn(in Message request) => request.Kind == MessageKind.PreVote
        ? (request.PreVote.LastLogTerm, request.PreVote.LastLogIndex)
        : (request.RequestVote.LastLogTerm, request.RequestVote.LastLogIndex);

    private bool IsUpToDate(in Message request)
    {
        var (term, index) = LastEntryIn(request);
        return term == _raft.Log.LastTerm ? index >= _raft.LastIndex : term > _raft.Log.LastTerm;
    }

    /// <summary>
    /// A heartbeat must not wait for the disk. A rejection names the last entry on which the logs may agree.
    /// </summary>
    private bool IsRightReply(in OutboundMessage outbound, in AppendEntries append)
    {
        var reply = outbound.Message.AppendReply with { Promise = TimeSpan.Zero };
        var promises = _raft.Options.LeaseReads && !append.TakesNoLease;
        if (outbound.Message.AppendReply.Promise.Ticks != (promises ? Timeout : 0))
            return false;
        var log = _raft.Log;
        if (append.PrevIndex < log.BaseIndex || log.Contains(append.PrevIndex, append.PrevTerm))
        {
            var isImmediate = append.Entries.IsEmpty && _raft.DurableHardState.Term == _raft.Term;
            var end = append.PrevIndex + append.Entries.Length;
            var index = isImmediate ? LogIndex.Min(end, _raft.DurableIndex) : end;
            return reply == new AppendReply(true, index, Term.Zero, append.Round)
                && !(isImmediate && outbound.After > 0);
        }

        var hint = LogIndex.Min(append.PrevIndex, log.LastIndex);
        while (hint > _raft.CommitIndex && log.TermAt(hint) > append.PrevTerm)
            hint = hint.Previous;
        return reply == new AppendReply(false, hint, log.TermAt(hint), append.Round, _raft.IsBlank);
    }

    private bool IsReported(Message chunk)
    {
        // The status leaves out a removed member.
        if (_raft.DescribeFollowers().Where(follower => follower.Id == chunk.To).ToArray() is not [var status])
            return true;
        var inflight = _raft.Followers.Single(follower => follower.Id == chunk.To).SnapshotProgress.InflightChunks;
        return chunk.InstallSnapshot.Offset == status.SnapshotBytesReceived + inflight - 1
            && chunk.InstallSnapshot.TotalBytes == status.SnapshotBytes
            && inflight <= Math.Min(CoreServer.WindowBytes, _raft.Options.MaxInflightAppends);
    }

    private bool IsRightQuestion(ReadIndex question)
    {
        var isRight = question.ByLease != _reads.Contains(false);
        CollectionsMarshal.AsSpan(_reads).Clear();
        return isRight;
    }

    private void Received(in Message message, in Standing before, bool hasReplied)
    {
        var isCurrent = message.Term == _raft.Term;
        var isOfMember = _raft.Configuration.Find(message.From) is not null;
        switch (message.Kind)
        {
            case MessageKind.AppendEntries or MessageKind.InstallSnapshot when isCurrent
                && message.From == _raft.Leader:
                _heardAt = _raft.Now;
                _heardFrom = message.From;
                if (message is { Kind: MessageKind.AppendEntries, AppendEntries.TakesNoLease: true })
                    _promisedUntil = long.MinValue;
                RequireWholeTimeout();
                break;
            case MessageKind.AppendEntries when HasLeftSenderOf(message):
                break;
            case MessageKind.AppendEntries when !hasReplied:
                Require(HearsLeader(before) && !_raft.IsBlank, "follow an unknown leader while it hears no other");
                break;
            case MessageKind.PreVote or MessageKind.RequestVote when isOfMember:
                CheckCandidate(message, before, hasReplied);
                break;
            case MessageKind.PreVoteReply when message.Number == Raft.TrialNumber:
                if (before.Term == _raft.Term && before.Leader != _raft.Leader)
                    _absentUntil = _raft.Now + (Timeout * CommitWatch.TimeoutsOfAbsence);
                break;
            case MessageKind.PreVoteReply when isOfMember:
                _answered.Add((MessageKind.PreVote, _raft.Term, message.Number, message.From));
                break;
            case MessageKind.VoteReply when isOfMember && isCurrent:
                _answered.Add((MessageKind.RequestVote, _raft.Term, message.Number, message.From));
                break;
            case MessageKind.SnapshotReply when isCurrent && _raft.Role == Role.Leader && message.Number > 0:
                var sender = message.From;
                Require(
                    _raft.Followers.All(each => each.Id != sender || each.AnsweredAt == _raft.Now), "note an answer");
                break;
        }
    }

    private bool HearsLeader(in Standing before) =>
        _raft.Options.CheckQuorum && (before.Role == Role.Leader || _raft.Now - _heardAt < Timeout);

    private void CheckCandidate(in Message request, in Standing before, bool hasReplied)
    {
        var isChosen = request.Kind == MessageKind.RequestVote && request.RequestVote.IsTransfer;
        var isLeaderGone = before.Role != Role.Leader && (request.From == _heardFrom || _raft.IsReplacingLeader);
        var mustWait = request.Kind == MessageKind.PreVote && Duties.HasUnflushedVote(_raft);
        var mustReply = !mustWait && (isChosen || isLeaderGone || !(HearsLeader(before) || HasPromised));
        Require(hasReplied == mustReply, "ignore a candidate exactly while it hears a leader or flushes its vote");
        if (_raft.VotedFor == request.From && before.VotedFor != request.From)
            RequireWholeTimeout();
    }

    private void CheckOldestSnapshot()
    {
        var sent = _raft.Followers
            .Where(each => !(each.IsBlank && _raft.Configuration.IsVoter(each.Id)))
            .Where(
                each => _raft.Role == Role.Leader && each.State == ReplicationState.Snapshot
                    && _raft.Now - each.AnsweredAt < Timeout)
            .Select(each => (long?)each.SnapshotProgress.Snapshot.Index.Value);
        Require(
            _raft.OldestSnapshotInTransfer?.Value == sent.Min(), "keep the entries after the snapshots that it sends");
    }

    private void RequireWholeTimeout()
    {
        var wait = _raft.ElectionDeadline - _raft.Now;
        var delay = (RaftOptions.HighestPriority - _raft.Options.ElectionPriority) * Timeout;
        // The priority may have ceased to count while there is no leader.
        var least = _raft.Leader == NodeId.None ? Timeout : Timeout + delay;
        var isSoonEnough = wait < (2 * Timeout) + delay || _commitAtRefusal is not null;
        Require(wait >= least && isSoonEnough, "wait a whole election time-out");
    }

    private void Require(bool isDone, string duty)
    {
        if (!isDone)
            throw Duties.Neglected(_raft, duty);
    }
}
