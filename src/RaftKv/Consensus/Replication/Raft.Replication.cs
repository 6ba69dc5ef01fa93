namespace RaftKv.Consensus;

// The leader in paper §5.3.
public sealed partial class Raft
{
    private long _heartbeatDeadline;
    private bool _heartbeatDue;
    private LogIndex _offered;
    private readonly Backlog _backlog = new();
    private readonly SnapshotPace _pace;
    private bool _isPaced;

    /// <summary>The bytes that count towards <see cref="RaftOptions.MaxUncommittedBytes"/> at a leader.</summary>
    internal long BacklogBytes => _backlog.Bytes;

    /// <summary>Why this leader takes no command now; <see langword="null"/> if it does, or does not lead.</summary>
    internal string? WhyBusy => !TakesCommands ? null
        : Successor != NodeId.None ? "the leader is transferring leadership"
        : _backlog.Bytes >= _options.MaxUncommittedBytes ? "the leader has too many uncommitted commands"
        : null;

    /// <summary>
    /// A leader that has removed itself may never hear of its successor's election. Clients must not wait for it.
    /// </summary>
    private bool TakesCommands => Role == Role.Leader && !(Successor != NodeId.None && HasLostVote);

    private void OnPropose(long number, ReadOnlyMemory<byte> command)
    {
        var status = !TakesCommands ? ProposalStatus.NotLeader
            : WhyBusy is not null ? ProposalStatus.Busy
            : ProposalStatus.Appended;
        if (status != ProposalStatus.Appended)
        {
            _effects.Proposals.Add(new(number, status, LogIndex.Zero, Term));
            return;
        }

        Append(EntryKind.Command, command);
        _effects.Proposals.Add(new(number, status, Log.LastIndex, Term));
    }

    private void OnMark(ReadOnlyMemory<byte> data)
    {
        if (Role == Role.Leader && Successor == NodeId.None)
            Append(EntryKind.NoOp, data);
    }

    private void Append(EntryKind kind, ReadOnlyMemory<byte> data)
    {
        var entry = new LogEntry(Log.LastIndex.Next, Term, kind, data);
        Log.Append(entry);
        if (_configurations.Append(entry))
            OnConfigurationChanged();
        _backlog.Add(data.Length);
    }

    /// <summary>
    /// Uses AppendEntries with entries as a heartbeat round if a quarter of the interval has passed. So only an idle
    /// leader sends separate heartbeats (paper §5.2). It waits until the last round is answered. Entries are
    /// acknowledged when they are durable, but heartbeats at once. Otherwise a leader would seem to lose its quorum
    /// because of slow disks.
    /// </summary>
    private void BeatWithEntries()
    {
        var hasNew = Log.LastIndex > _offered;
        _offered = Log.LastIndex;
        if (hasNew && !_heartbeatDue && _rounds.Confirmed == _rounds.Last
            && _now >= _heartbeatDeadline - (_options.HeartbeatInterval.Ticks / 4 * 3))
            Beat();
    }

    /// <summary>Begins a heartbeat round and does the periodic checks.</summary>
    private void Beat()
    {
        BeginRound();
        if (HasLostQuorum)
        {
            StepDown(NoticeKind.QuorumLost, value: _now - _rounds.ConfirmedAt);
            HandOverAfterBacklog();
            return;
        }

        NoticeFollowers();
        CheckTransfer();
        if (_now >= _forgetRemovedAt)
            ForgetRemovedMembers();
    }

    private void SendToFollowers()
    {
        _isPaced = false;
        foreach (var follower in _followers)
        {
            if (follower.IsBlank && !MayFill(follower))
            {
                // The snapshot may be from before the follower lost its vote.
                if (follower.State == ReplicationState.Snapshot)
                    follower.Probe(Log.LastIndex.Next, _lastNumber + 1);
                // An empty log rejects this heartbeat. Its answer tells when the follower has its directory back.
                if (_heartbeatDue)
                    SendAppend(follower.Id, ++_lastNumber, Log.LastIndex, Log.LastTerm, default);
                continue;
            }

            if (follower.IsBlank && follower.Match > LogIndex.Zero)
                follower.ForgetLog(Log.LastIndex, _lastNumber + 1, _now);
            if (follower.State != ReplicationState.Snapshot && NeedsSnapshot(follower))
                follower.SendSnapshot(Snapshot, _configurations.At(Snapshot.Index), _lastNumber + 1);
            switch (follower.State)
            {
                case ReplicationState.Probe:
                    SendProbe(follower);
                    break;
                case ReplicationState.Replicate:
                    SendEntries(follower);
                    break;
                case ReplicationState.Snapshot:
                    SendSnapshot(follower);
                    break;
            }
        }

        _heartbeatDue = false;
    }

    private void SendProbe(Progress follower)
    {
        if (follower.ProbeNumber == 0)
        {
            follower.ProbeSent(++_lastNumber);
            var isSpilled = follower.Next <= Log.BaseIndex;
            var entries = isSpilled ? default : Log.Slice(follower.Next, _options.MaxAppendBytes, out _);
            SendAppend(follower, _lastNumber, entries);
        }
        else if (_heartbeatDue)
        {
            SendAppend(follower, follower.ProbeNumber, default);
        }
    }

    private void SendEntries(Progress follower)
    {
        var heartbeat = _heartbeatDue;
        var isSpilled = follower.Next <= Log.BaseIndex;
        if (isSpilled)
            AskForSpilled(follower);
        while (!isSpilled && follower.Next <= Log.LastIndex && !follower.Inflights.IsFull)
        {
            var entries = Log.Slice(follower.Next, _options.MaxAppendBytes, out var bytes);
            SendAppend(follower, ++_lastNumber, entries);
            follower.EntriesSent(follower.Next + (entries.Length - 1), bytes);
            heartbeat = false;
        }

        // A heartbeat follows the last entry sent. If it is accepted, all entries have arrived even if their
        // acknowledgements were lost. If it is rejected, entries were lost.
        if (heartbeat)
            SendAppend(follower, ++_lastNumber, default);
    }

    // Our own term is durable (CheckElected), so these messages need not wait for a flush.
    private void SendAppend(Progress follower, long number, ReadOnlyMemory<LogEntry> entries)
    {
        var previous = follower.Next.Previous;
        // A repeated probe has no entries, so the follower cannot commit those that the first one has brought.
        var isRepeatedProbe = follower.State == ReplicationState.Probe && entries.IsEmpty;
        follower.SentCommit = isRepeatedProbe ? LogIndex.Min(CommitIndex, previous) : CommitIndex;
        SendAppend(follower.Id, number, previous, SendableTermAt(previous), entries);
    }

    private void SendAppend(
        NodeId to, long number, LogIndex previous, Term previousTerm, ReadOnlyMemory<LogEntry> entries) =>
        Send(new Message(
            Id, to, Term, number,
            new AppendEntries(previous, previousTerm, CommitIndex, entries, _rounds.Last)
            {
                TakesNoLease = !_options.LeaseReads,
            }));

    private void OnAppendReply(in Message message, Progress follower)
    {
        var reply = message.AppendReply;
        if (!AnswersRequest(message) || reply.Round > _rounds.Last)
            return;
        if (reply.Round > follower.Round && !reply.IsBlank)
            follower.Contact.RoundAnswered(_rounds.BegunAt(reply.Round), _now);
        // A follower that has lost its disk may have voted for another leader. Its response confirms no round.
        follower.Answered(reply.IsBlank || follower.HasLostEntries ? 0 : reply.Round, _now);
        ConfirmRounds();
        _lease.Extend(follower, reply, _rounds.BegunAt(reply.Round), _now);
        if (follower.State == ReplicationState.Snapshot)
            follower.SnapshotProgress.HeartbeatAnswered(message.Number, _now);
        if (reply.Accepted)
        {
            Accepted(follower, message.Number, reply.Index);
            MeasureCatchUp(follower, reply);
            return;
        }

        var agreement = Log.LastWithTermAtMost(reply.Index, reply.ConflictTerm);
        var wasBlank = follower.IsBlank;
        follower.Rejected(message.Number, agreement, reply.IsBlank, _rounds.Last, _lastNumber + 1);
        // A new learner should not wait a heartbeat interval for the round that MayFill needs.
        if (follower.IsBlank && !wasBlank)
            Beat();
    }

    private void Accepted(Progress follower, long number, LogIndex index)
    {
        if (index > Log.LastIndex)
        {
            Report(NoticeKind.AcknowledgesUnknown, follower.Id, index.Value);
            return;
        }

        if (follower.IsOfLostLog(number))
            return;
        var advances = index > follower.Match;
        follower.Accepted(number, index, SendableBase, _lastNumber + 1);
        if (advances)
            ExtendTransfer(follower);
        if (advances && follower.Round < _rounds.Last)
            follower.Contact.DataAdvanced(_now);
        // The log was compacted beyond the snapshot that the follower has received. Send the newest one next.
        if (follower.State == ReplicationState.Snapshot && follower.SnapshotProgress.Snapshot.Index <= follower.Match)
            follower.SendSnapshot(Snapshot, _configurations.At(Snapshot.Index), _lastNumber + 1);
        AdvanceCommit();
    }

    private bool AnswersRequest(in Message message) =>
        Role == Role.Leader && message.Term == Term && message.Number > 0 && message.Number <= _lastNumber;
}
