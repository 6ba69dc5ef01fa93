namespace RaftKv.Consensus;

// Elections: paper §5.2 and §5.4.1.
public sealed partial class Raft
{
    private const long NoElection = -1;

    private readonly ElectionTimer _electionTimer;
    private long _electionNumber = NoElection;
    private long _repeatVoteRequestsAt;
    private bool _isTransfer;
    private LogIndex _origin;
    private ReadOnlyMemory<byte> _opening;

    /// <summary>Whether a leader has told this server to start its last election.</summary>
    internal bool IsTransfer => _isTransfer;

    /// <summary>Whether this server has voted, but cannot tell anybody yet.</summary>
    private bool IsFlushingVote => VotedFor != NodeId.None && DurableHardState != new HardState(Term, VotedFor);

    private Ballot CurrentBallot => Role == Role.PreCandidate ? _preVotes : _votes;

    /// <summary>Whether a server's vote in the last election has arrived here.</summary>
    internal bool HasVoteOf(NodeId voter) => CurrentBallot.HasGranted(voter);

    /// <summary>Sets the data of this server's first entry as a leader, if no leader has written one before.</summary>
    /// <param name="origin">The last index of the log before the first election.</param>
    /// <param name="data">The data. The core does not interpret it.</param>
    internal void OpenWith(LogIndex origin, ReadOnlyMemory<byte> data)
    {
        _origin = origin;
        _opening = data;
    }

    private void EnterTerm(Term term, NodeId vote)
    {
        (Term, VotedFor) = (term, vote);
        _electionTimer.EnterTerm();
    }

    private void BecomeFollower()
    {
        // Only a former leader restarts the timer. A candidate that cannot win must not keep the others from trying.
        if (Role == Role.Leader)
            _electionTimer.Restart(_now);
        Role = Role.Follower;
        Leader = NodeId.None;
    }

    /// <summary>Begins a candidacy. Only a successor begins one elsewhere, when its leader tells it to.</summary>
    private void Stand()
    {
        if (DiskHangs || KeepsPromise(_now))
            PostponeElection();
        else if (_options.PreVote || _blocksElection)
            StartPreElection();
        else
            StartElection(isTransfer: false);
    }

    private void StartElection(bool isTransfer)
    {
        if (!isTransfer)
            CheckNoPromise();
        ElectionsStarted++;
        if (isTransfer)
            Report(NoticeKind.ToldToStand, Leader);
        else
            ForgetLeader();
        Role = Role.Candidate;
        Leader = NodeId.None;
        EnterTerm(Term.Next, Id);
        if (isTransfer)
            NoteHandOver();
        _electionTimer.Restart(_now);
        // This server's own vote counts, and the requests are sent, when term and vote are durable.
        _votes.Clear();
        _electionNumber = ++_lastBallot;
        _isTransfer = isTransfer;
        AskForVotes();
    }

    /// <summary>
    /// Asks the voters that have not answered. It repeats this at every heartbeat interval, because messages may be
    /// lost and because a voter that ignored a pre-vote may have lost its leader since then.
    /// </summary>
    private void AskForVotes()
    {
        // After a whole turn, the repetition would meet the next candidate's first request, and split the vote.
        var halfTurn = Math.Max(1, _electionTimer.TurnTicks / 2);
        _repeatVoteRequestsAt = _now
            + (IsReplacingLeader && Role == Role.PreCandidate ? halfTurn : _options.HeartbeatInterval.Ticks);
        var after = Gate();
        foreach (var voter in _followers)
        {
            if (!Configuration.IsVoter(voter.Id) || CurrentBallot.HasAnswered(voter.Id))
                continue;
            Send(
                Role == Role.PreCandidate
                    ? new Message(Id, voter.Id, Term, _lastBallot, new PreVote(Log.LastIndex, Log.LastTerm))
                    : new Message(
                        Id, voter.Id, Term, _electionNumber,
                        new RequestVote(Log.LastIndex, Log.LastTerm, _isTransfer)),
                after);
        }
    }

    private void OnRequestVote(in Message message)
    {
        if (message.Term < Term)
        {
            Send(new Message(Id, message.From, Term, Message.NoNumber, new VoteReply(Granted: false)), Gate());
            return;
        }

        var request = message.RequestVote;
        if (request.IsTransfer)
            NoteHandOver();
        // A server without a configuration must not vote: it was never in the cluster, or has lost its disk. A learner
        // may vote, because it may have become a voter without knowing (dissertation §4.2.1).
        var granted = !IsBlank && (VotedFor == NodeId.None || VotedFor == message.From)
            && IsUpToDate(request.LastLogIndex, request.LastLogTerm);
        if (granted)
        {
            VotedFor = message.From;
            // Stop our own candidacy so that it does not compete with the server we vote for.
            Role = Role.Follower;
            _electionTimer.Restart(_now);
        }
        else
        {
            NoteRefused(message, WhyNoVote(message, request.LastLogIndex, request.LastLogTerm));
            NoteBlockedCandidate(request.LastLogIndex, request.LastLogTerm);
        }

        Send(new Message(Id, message.From, Term, message.Number, new VoteReply(granted)), Gate());
        if (Role == Role.Candidate && DiskStretch > 1)
            YieldToRival(message.From, request);
    }

    /// <summary>
    /// On slow disks, a candidacy stays unknown for a whole flush, so random timeouts often split the vote again.
    /// Instead, the rival with the better log, or else with the lower id, stands first in the next term.
    /// </summary>
    private void YieldToRival(NodeId rival, in RequestVote request)
    {
        var hasSameLog = request.LastLogIndex == Log.LastIndex && request.LastLogTerm == Log.LastTerm;
        var goesFirst = hasSameLog ? rival < Id : IsUpToDate(request.LastLogIndex, request.LastLogTerm);
        if (goesFirst)
            _electionTimer.WaitForRival(_now, DiskStretch);
    }

    /// <summary>
    /// Whether a log with this last entry contains all entries that this server can have helped to commit.
    /// </summary>
    private bool IsUpToDate(LogIndex lastIndex, Term lastTerm) =>
        lastTerm > Log.LastTerm || (lastTerm == Log.LastTerm && lastIndex >= Log.LastIndex);

    /// <summary>The others learn of a vote only now, so the election's time counts from here.</summary>
    private void OnVoteDurable()
    {
        // Rivals would grant a pre-vote at once, and the next term would waste the votes that are still being flushed.
        _electionTimer.WaitForVotes(_now, DiskStretch);
        if (Role == Role.Candidate)
            CountVote(Id, granted: true);
    }

    /// <summary>
    /// Votes still count while their candidate asks for the next pre-votes, because its term has not changed. So an
    /// election completes even if the voters' disks are much slower than the candidate's.
    /// </summary>
    private void OnVoteReply(in Message message)
    {
        // The request leaves only after our own vote is durable. An earlier reply is forged.
        if (Role is Role.Candidate or Role.PreCandidate && message.Term == Term && message.Number == _electionNumber
            && DurableHardState == new HardState(Term, Id))
        {
            if (Role == Role.PreCandidate && !_votes.HasAnswered(message.From))
                ResumeElection();
            CountVote(message.From, message.VoteReply.Granted);
        }
    }

    /// <summary>After one slow voter, the others are about to answer. A new term would waste their flushes.</summary>
    private void ResumeElection()
    {
        Role = Role.Candidate;
        _electionTimer.Restart(_now);
    }

    private void CountVote(NodeId voter, bool granted)
    {
        switch (_votes.Record(Configuration, voter, granted))
        {
            case ElectionOutcome.Won:
                BecomeLeader();
                break;
            case ElectionOutcome.Lost when Role == Role.Candidate:
                BecomeFollower();
                break;
        }
    }

    private void BecomeLeader()
    {
        CheckElected();
        ElectionsWon++;
        LeaderChanges++;
        Role = Role.Leader;
        Leader = Id;
        _blocksElection = false;
        _electionTimer.EndElections();
        ForgetRemovedMembers();
        _rounds.Restart(_now);
        _lease.Restart();
        foreach (var follower in _followers)
            follower.Restart(Log.LastIndex, _lastNumber + 1, _now);
        ExpectPredecessor();
        BeginRound();
        _backlog.Restart(Log, LogIndex.Min(CommitIndex, DurableIndex));
        Append(EntryKind.NoOp, Log.LastIndex == _origin ? _opening : default);
        _firstOwnIndex = Log.LastIndex;
    }

    /// <summary>Accepts the sender as the leader of the current term.</summary>
    private void Follow(NodeId leader)
    {
        if (Leader != leader)
            LeaderChanges++;
        Role = Role.Follower;
        Leader = _lastLeader = leader;
        _predecessor = leader;
        _blocksElection = false;
        _lastContact = _lastMessageAt = _now;
        _electionTimer.EndElections();
        _electionTimer.Restart(_now);
        StandLastIfRefused();
    }
}
