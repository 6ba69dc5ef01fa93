namespace RaftKv.Consensus;

// Reads without log entries: dissertation §6.4.
public sealed partial class Raft
{
    private readonly ReadQueue _reads = new();
    private readonly Lease _lease;
    private (Term Term, NodeId Leader, bool IsDeparting) _readsUnder;
    private LogIndex _firstOwnIndex;
    private long _lastAsked;
    private long _askedAt;
    private bool _askByLease;

    /// <summary>
    /// Until an entry of its own term is committed, a leader does not know the latest committed index (§6.4, step 1).
    /// </summary>
    internal bool KnowsWhatIsCommitted => CommitIndex >= _firstOwnIndex;

    /// <summary>Whether this server leads, and believes that nobody else can be elected at this time.</summary>
    internal bool HoldsLease(long now) => Role == Role.Leader && _lease.IsHeld(Configuration, now);

    /// <summary>The members soon ignore a removed leader, so its reads would wait until it steps down.</summary>
    private bool IsDepartingLeader => Role == Role.Leader && !ExpectsChanges;

    private void OnRead(long number, bool byLease)
    {
        FailReadsOfAnotherLeader();
        var lacksLeader = Leader == NodeId.None || IsDepartingLeader;
        if (lacksLeader || _reads.Count >= _options.MaxWaitingReads)
        {
            var status = lacksLeader ? ReadStatus.NoLeader : ReadStatus.Busy;
            _effects.Reads.Add(new(number, status, LogIndex.Zero));
            return;
        }

        if (Role == Role.Leader)
        {
            Read(Id, number, byLease);
            return;
        }

        _askByLease = byLease && (_askByLease || !_reads.HasNew);
        _reads.Add(Id, number);
    }

    private void OnReadIndex(in Message message)
    {
        FailReadsOfAnotherLeader();
        if (message.Term < Term)
            return;
        if (Role == Role.Leader && _reads.Count < _options.MaxWaitingReads)
            Read(message.From, message.Number, message.ReadIndex.ByLease);
        else
            Send(ReadReply(message.From, message.Number, LogIndex.Zero), TermGate());
    }

    private void Read(NodeId from, long number, bool byLease)
    {
        if (byLease && KnowsWhatIsCommitted && _lease.IsHeld(Configuration, _now))
            Answer(from, number, CommitIndex, byLease: true);
        else
            _reads.Add(from, number);
    }

    /// <summary>Handles the leader's reads at the end of a batch. All waiting reads share one round.</summary>
    private void ServeReads()
    {
        if (_reads.Count == 0)
            return;
        // The configuration may have changed since the last response, so that fewer responses are enough.
        ConfirmRounds();
        AnswerConfirmedReads();
        if (!_reads.HasNew || !KnowsWhatIsCommitted || (_reads.IsAsking && !_heartbeatDue))
            return;
        // A due round has begun in this batch, and none of its messages was sent yet. So it can confirm these reads.
        if (!_heartbeatDue)
            Beat();
        if (Role != Role.Leader)
            return;
        _reads.Ticket(_rounds.Last, CommitIndex);
        ConfirmRounds();
        AnswerConfirmedReads();
    }

    private void AnswerConfirmedReads()
    {
        while (_reads.TryTake(_rounds.Confirmed, out var read))
            Answer(read.From, read.Number, read.Index);
    }

    private void Answer(NodeId from, long number, LogIndex index, bool byLease = false)
    {
        if (from == Id)
            _effects.Reads.Add(new(number, ReadStatus.Ready, index) { ByLease = byLease });
        else
            Send(ReadReply(from, number, index));
    }

    /// <summary>Sends one request for all reads that wait at a follower. Repeats it if it seems lost.</summary>
    private void ForwardReads()
    {
        var isLost = _reads.IsAsking && _now - _askedAt >= _options.HeartbeatInterval.Ticks;
        if (!isLost && (_reads.IsAsking || !_reads.HasNew))
            return;
        _askedAt = _now;
        _reads.Ticket(++_lastAsked, LogIndex.Zero);
        var request = new ReadIndex(_askByLease && !isLost);
        Send(new Message(Id, Leader, Term, _lastAsked, request), TermGate());
    }

    /// <summary>The token for requests and refusals. They promise only the term, so they rarely have to wait.</summary>
    private long TermGate() => DurableHardState.Term == Term ? 0 : Gate();

    private void OnReadIndexReply(in Message message)
    {
        FailReadsOfAnotherLeader();
        // A number above ours belongs to a request from before a restart.
        if (message.Number > _lastAsked)
            return;
        var index = message.ReadIndexReply.Index;
        // The response also tells what is committed. The next AppendEntries may be a heartbeat interval away.
        CommitTo(LogIndex.Min(index, AgreedIndex));
        var status = index > LogIndex.Zero ? ReadStatus.Ready : ReadStatus.NoLeader;
        while (_reads.TryTake(message.Number, out var read))
            _effects.Reads.Add(new(read.Number, status, index));
    }

    /// <summary>
    /// Fails the reads that wait for a former leader. Local callers are told; followers repeat their requests.
    /// </summary>
    private void FailReadsOfAnotherLeader()
    {
        if (_readsUnder == (Term, Leader, IsDepartingLeader))
            return;
        _readsUnder = (Term, Leader, IsDepartingLeader);
        while (_reads.TryTake(out var read))
        {
            if (read.From == Id)
                _effects.Reads.Add(new(read.Number, ReadStatus.NoLeader, LogIndex.Zero));
        }
    }

    private Message ReadReply(NodeId to, long number, LogIndex index) =>
        new(Id, to, Term, number, new ReadIndexReply(index));
}
