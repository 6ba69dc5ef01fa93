namespace RaftKv.Consensus;

// Messages come from outside. They may be forged, or damaged before their checksum was computed. The core refuses
// impossible messages before they change anything, and it never stops because of them.
public sealed partial class Raft
{
    /// <summary>How far a term may be ahead of our own: an election every millisecond for 49 days.</summary>
    private const long MaxTermLead = 1L << 32;

    /// <summary>How far a snapshot may be ahead of our log: a million entries a second for 8 years.</summary>
    private const long MaxIndexLead = 1L << 48;

    /// <summary>Explains a cluster that makes no progress. No decision depends on it.</summary>
    internal RefusedMessage? LastRefused { get; private set; }

    /// <summary>Records why this server, or its driver, drops or denies a message.</summary>
    internal void NoteRefused(in Message message, string reason) =>
        LastRefused = new RefusedMessage(message.Kind, message.From, reason, _now);

    /// <summary>Whether the sender may send this message now. Ask before reading the content.</summary>
    internal bool Accepts(in Message message) =>
        message.To == Id && message.From != Id && IsEntitled(message, Follower(message.From));

    /// <summary>
    /// Whether this sender may send this message. A new leader or candidate may be unknown here, because our
    /// configuration may be old (dissertation §4.2). All other messages must come from members.
    /// </summary>
    private bool IsEntitled(in Message message, Progress? sender) => message.Kind switch
    {
        MessageKind.PreVote => true,
        MessageKind.AppendEntries or MessageKind.InstallSnapshot => sender is not null || MayLeadUnknown(message),
        // A leader knows every committed configuration. A candidate that is in none of them cannot win.
        MessageKind.RequestVote => sender is not null || Role != Role.Leader,
        // A learner stands only with pre-votes. It gets this message only if it has lost its promotion with its disk.
        MessageKind.TimeoutNow when _blocksElection => false,
        // These messages belong to a term that both sides already know.
        MessageKind.TimeoutNow or MessageKind.ReadIndexReply => message.From == Leader && message.Term == Term,
        MessageKind.ReadIndex => sender is not null && message.Term <= Term,
        _ => sender is not null,
    };

    /// <summary>
    /// Whether a server that our configuration does not name may be the new leader. While this server hears a leader,
    /// it needs no other, so a stranger cannot depose the leader of a working cluster. If the message is from a real
    /// new leader, the old one falls silent, and the new one is followed an election timeout later.
    /// </summary>
    private bool MayLeadUnknown(in Message message) =>
        !_options.CheckQuorum || IsBlank
        || (message.Term == Term && (message.From == Leader || message.From == VotedFor))
        || (Role != Role.Leader && _now - _lastContact >= _options.ElectionTimeout.Ticks);

    /// <summary>Why a message gets no reply and changes nothing; <see langword="null"/> if it is handled.</summary>
    private string? WhyIgnored(in Message message, Progress? sender)
    {
        if (message.To != Id)
            return "it is addressed to another id";
        if (message.Term == Term && _commitWatch.Ignores(message, _now))
            return "that leader commits nothing, and another voter does not hear it";
        if (!Accepts(message))
            return sender is null ? "the sender is no member here" : "the sender may not send it now";
        if (message.Kind is MessageKind.RequestVote or MessageKind.PreVote && HearsLeader(message, sender))
            return "it still hears a leader";
        // The pre-vote would leave together with the vote, and let its candidate depose the winner.
        if (message.Kind == MessageKind.PreVote && IsFlushingVote)
            return "its vote is not on disk yet";
        return Refuses(message) ? "no correct server sends it" : null;
    }

    private string WhyNoVote(in Message request, LogIndex lastIndex, Term lastTerm)
    {
        if (IsBlank)
            return "it has no data";
        if (request.Term < Term)
            return "the candidate's term is over";
        return IsUpToDate(lastIndex, lastTerm) ? "it has voted for another server" : "the candidate's log is behind";
    }

    /// <summary>Refuses messages that no correct server sends.</summary>
    private bool Refuses(in Message message)
    {
        var (reason, value) = message.Kind switch
        {
            MessageKind.PreVote => CheckTerms(message, message.PreVote.LastLogTerm),
            _ when message.Term.Value - Term.Value > MaxTermLead => (NoticeKind.TermTooFar, message.Term.Value),
            MessageKind.RequestVote => CheckTerms(message, message.RequestVote.LastLogTerm),
            _ when message.Term < Term => default,
            MessageKind.AppendEntries => Check(message, message.AppendEntries),
            MessageKind.InstallSnapshot => Check(message, message.InstallSnapshot.Snapshot),
            _ => default,
        };
        if (reason == default)
            return false;
        Report(reason, message.From, value);
        if (reason == NoticeKind.TermTooFar)
            StepTowardsHigherTerm();
        return true;
    }

    /// <summary>
    /// Moves towards a term that is too far ahead, one step per message, but only without a leader. So a server that is
    /// new or was away for long can still join its cluster, and a working cluster keeps its term.
    /// </summary>
    private void StepTowardsHigherTerm()
    {
        if (Role == Role.Leader || _now - _lastContact < _options.ElectionTimeout.Ticks)
            return;
        EnterTerm(new Term(Term.Value + MaxTermLead), NodeId.None);
        BecomeFollower();
    }

    private static (NoticeKind, long) CheckTerms(in Message message, Term last) =>
        last > message.Term ? (NoticeKind.ImpossibleMessage, last.Value) : default;

    private (NoticeKind, long) Check(in Message message, in AppendEntries append)
    {
        if (IsSecondLeader(message))
            return (NoticeKind.SecondLeader, message.Term.Value);
        if (Contradicts(append.PrevIndex, append.PrevTerm))
            return (NoticeKind.ContradictsCommitted, append.PrevIndex.Value);
        var term = append.PrevTerm;
        foreach (ref readonly var entry in append.Entries.Span)
        {
            if (entry.Term < term)
                return (NoticeKind.ImpossibleMessage, entry.Term.Value);
            if (Contradicts(entry.Index, entry.Term))
                return (NoticeKind.ContradictsCommitted, entry.Index.Value);
            term = entry.Term;
        }

        return CheckTerms(message, term);
    }

    private (NoticeKind, long) Check(in Message message, SnapshotId snapshot) =>
        IsSecondLeader(message) ? (NoticeKind.SecondLeader, message.Term.Value)
        : snapshot.Index <= LogIndex.Zero || snapshot.Index - LastIndex > MaxIndexLead
            ? (NoticeKind.ImpossibleMessage, snapshot.Index.Value)
        : Contradicts(snapshot.Index, snapshot.Term) ? (NoticeKind.ContradictsCommitted, snapshot.Index.Value)
        : ContradictsMembers(message.InstallSnapshot) ? (NoticeKind.ContradictsMembers, snapshot.Index.Value)
        : CheckTerms(message, snapshot.Term);

    private bool IsSecondLeader(in Message message) =>
        message.Term == Term && Leader != NodeId.None && Leader != message.From;

    /// <summary>Whether a leader's message has another term for an entry that is committed here.</summary>
    private bool Contradicts(LogIndex index, Term term) =>
        index <= CommitIndex && index >= Log.BaseIndex && Log.TermAt(index) != term;

    /// <summary>Whether a new snapshot ends at an entry of this log, but names other members.</summary>
    private bool ContradictsMembers(in InstallSnapshot install) =>
        install.Snapshot.Index > CommitIndex && Log.Contains(install.Snapshot.Index, install.Snapshot.Term)
        && !_configurations.At(install.Snapshot.Index).Equals(install.Configuration ?? Configuration.Empty);
}
