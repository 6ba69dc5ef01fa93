namespace RaftKv.Consensus;

// The follower in paper §5.3.
public sealed partial class Raft
{
    // The last index up to which this log is known to match the log of that term's leader.
    private LogIndex _agreed;
    private Term _agreedTerm;

    /// <summary>The last index up to which this log is known to match that of the current term's leader.</summary>
    internal LogIndex AgreedIndex => _agreedTerm == Term ? _agreed : LogIndex.Zero;

    private void OnAppendEntries(in Message message)
    {
        if (message.Term < Term)
        {
            Reply(message, Message.NoNumber, new AppendReply(Accepted: false, LogIndex.Zero, Term.Zero), Gate());
            return;
        }

        Follow(message.From);
        var append = message.AppendEntries;
        WatchCommits(append);
        if (append.TakesNoLease)
            FollowWithoutLease();
        // During a transfer, the leader's heartbeats name the snapshot.
        if (append.PrevIndex != _incomingSnapshot)
            _incomingSnapshot = LogIndex.Zero;
        // The leader's log contains every entry that is committed here, even if this log no longer does.
        if (append.PrevIndex > CommitIndex && !Log.Contains(append.PrevIndex, append.PrevTerm))
        {
            Reply(message, message.Number, Conflict(append), Gate());
            return;
        }

        foreach (ref readonly var entry in append.Entries.Span)
            Merge(entry);
        var matched = append.PrevIndex + append.Entries.Length;
        // Later entries may come from a former leader, even if they are before the leader's commit index.
        CommitTo(LogIndex.Min(append.Commit, matched));
        _agreed = _agreedTerm == Term ? LogIndex.Max(_agreed, matched) : matched;
        _agreedTerm = Term;
        if (append.Entries.IsEmpty && DurableHardState.Term == Term)
        {
            // Answer a heartbeat at once, with the index that is durable now. Reads wait for its round, not for a
            // flush.
            var durable = LogIndex.Min(matched, DurableIndex);
            Reply(message, message.Number, new AppendReply(Accepted: true, durable, Term.Zero, append.Round), after: 0);
            return;
        }

        var reply = new AppendReply(Accepted: true, matched, Term.Zero, append.Round);
        Reply(message, message.Number, reply, Gate());
    }

    private void Merge(in LogEntry entry)
    {
        if (entry.Index <= CommitIndex)
            return;

        if (entry.Index <= Log.LastIndex)
        {
            if (Log.TermAt(entry.Index) == entry.Term)
                return;
            Report(NoticeKind.EntriesRemoved, Leader, entry.Index.Value);
            Truncate(entry.Index);
        }

        Log.Append(entry);
        if (_configurations.Append(entry))
            OnConfigurationChanged();
    }

    /// <summary>
    /// Finds the highest index at which the logs may still match. An entry with a higher term than the
    /// leader's entry at that index cannot match. So the leader needs one attempt per term, not one per entry.
    /// </summary>
    private AppendReply Conflict(in AppendEntries append)
    {
        var index = Log.LastWithTermAtMost(LogIndex.Min(append.PrevIndex, Log.LastIndex), append.PrevTerm);
        index = LogIndex.Max(index, CommitIndex);
        return new AppendReply(Accepted: false, index, Log.TermAt(index), append.Round, IsBlank);
    }

    private void Reply(in Message request, long number, in AppendReply reply, long after)
    {
        var body = reply with { Promise = GivePromise(request), UnappliedKilobytes = UnappliedKilobytes() };
        Send(new Message(Id, request.From, Term, number, body), after);
    }
}
