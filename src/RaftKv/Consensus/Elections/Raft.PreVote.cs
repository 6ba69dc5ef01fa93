using RaftKv.Diagnostics;

namespace RaftKv.Consensus;

// Pre-votes: dissertation §9.6, and §4.2.3 for servers that hear a leader.
public sealed partial class Raft
{
    private NodeId _lastLeader;
    private long _lastContact;

    // The number of the last pre-election or election. Only this number tells its answers from those of an earlier
    // start: a pre-election has no term of its own, and a learner that has lost its disk may stand for a term again.
    private long _lastBallot;

    /// <summary>Finds out whether this server could win an election. Changes nothing but its role.</summary>
    private void StartPreElection()
    {
        if (Role == Role.Follower)
            _electionNumber = NoElection;
        Role = Role.PreCandidate;
        // Clients need not wait for this leader any more.
        ForgetLeader();
        _electionTimer.DrawTimeout();
        _electionTimer.Restart(_now);
        _preVotes.Clear();
        _lastBallot++;
        AskForVotes();
        CountPreVote(Id, granted: true);
    }

    /// <summary>
    /// Changes no term and no vote. If the response has a higher term, the sender of the request adopts it.
    /// </summary>
    private void OnPreVote(in Message message)
    {
        if (Assertions.AreOn && IsFlushingVote)
            throw Assertions.Failed($"{Id} answers a pre-vote, which would leave with its vote for {VotedFor}");
        var request = message.PreVote;
        var granted = !IsBlank && message.Term >= Term
            && IsUpToDate(request.LastLogIndex, request.LastLogTerm);
        if (granted)
            YieldToCandidate();
        else
            NoteBlockedCandidate(request.LastLogIndex, request.LastLogTerm);
        Send(new Message(Id, message.From, Term, message.Number, new PreVoteReply(granted)), Gate());
        if (!granted)
            NoteRefused(message, WhyNoVote(message, request.LastLogIndex, request.LastLogTerm));
    }

    private void OnPreVoteReply(in Message message)
    {
        if (Role == Role.PreCandidate && message.Number == _lastBallot)
            CountPreVote(message.From, message.PreVoteReply.Granted);
        else if (message.Number == TrialNumber)
            OnTrialReply(message.PreVoteReply);
    }

    private void CountPreVote(NodeId voter, bool granted)
    {
        var outcome = _preVotes.Record(Configuration, voter, granted);
        if (outcome == ElectionOutcome.Won)
            StartElection(isTransfer: false);
        else if (outcome == ElectionOutcome.Lost)
            BecomeFollower();
    }

    /// <summary>
    /// Whether to ignore a vote request, including its term, because a leader was heard within the shortest election
    /// timeout. The time counts from the last contact, whatever is known about the leader since then, because leases
    /// rely on it. Two requests are exceptions: one from that leader itself, which has stopped leading, and one from
    /// its chosen successor, because the leader has given up its lease. A successor must be a member here, because
    /// anyone can claim to be chosen.
    /// </summary>
    private bool HearsLeader(in Message request, Progress? sender)
    {
        if (sender is not null && request.Kind == MessageKind.RequestVote && request.RequestVote.IsTransfer)
            return false;
        var isLastLeader = Role != Role.Leader && request.From == _lastLeader;
        return !isLastLeader && IgnoresCandidates(_now);
    }
}
