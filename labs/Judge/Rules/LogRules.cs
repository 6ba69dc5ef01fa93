namespace Labs.Rules;

/// <summary>The rules for the content of logs, and for the requests and replies that replicate them.</summary>
internal sealed class LogRules(Facts facts)
{
    private readonly Dictionary<(int Index, int Term), (object? Command, int PreviousTerm, int Id)> _entries = [];

    public void AfterSubmit(Step step, object command, int? index)
    {
        if (index is not { } at)
            return;
        var (log, term) = (step.After.Log, step.After.Term);
        if (step.After.Role != Role.Leader)
            throw Rule.OnlyLeaders.Broken($"{step.Name} accepts a command as a {step.After.Role}.");
        if (at < log.FirstIndex || at > log.LastIndex || log[at] != new Entry(term, command))
            throw Rule.Submit.Broken($"{step.Name} returns index {at}, but lacks {command} with term {term} there.");
        facts.Commands.Add(command);
    }

    public void AfterStep(Step step)
    {
        if (step.After.Log.IsUnchangedCopyOf(step.Before.Log))
            return;
        if (step.After.Log.Snapshot != step.Before.Log.Snapshot)
            CheckSnapshot(step, step.After.Log.Snapshot);
        CheckRemovals(step);
        CheckEntriesAfterSnapshot(step);
        CheckMatching(step);
    }

    public void CheckSnapshot(Step step, Snapshot snapshot)
    {
        var (index, term, data) = snapshot;
        if (index == 0)
            return;
        var subject = $"{step.Name} has a snapshot through entry {index}";
        if (!facts.Snapshots.Contains((index, data)))
            throw Rule.TrueSnapshots.Broken($"{subject}, but no service has given this data for that index.");
        var trueTerm = facts.Committed[index - 1].Entry.Term;
        if (term != trueTerm)
            throw Rule.TrueSnapshots.Broken($"{subject} with term {term}, but that entry has term {trueTerm}.");
    }

    public void BeforeSending(Step step, InstallSnapshot request)
    {
        CheckSender(step, request, request.LeaderId);
        CheckSnapshot(step, new Snapshot(request.LastIncludedIndex, request.LastIncludedTerm, request.Data));
    }

    public void BeforeSending(Step step, AppendEntries request)
    {
        CheckSender(step, request, request.LeaderId);
        var (log, previous) = (facts.Leaders[request.Term].Log, request.PrevLogIndex);
        var isInLog = previous >= log.Snapshot.LastIncludedIndex && previous <= log.LastIndex;
        if (isInLog && log.TermAt(previous) != request.PrevLogTerm)
        {
            throw Rule.TrueRequests.Broken($"{step.Name} sends prevLogIndex {previous} with prevLogTerm "
                + $"{request.PrevLogTerm}, but its log has term {log.TermAt(previous)} there.");
        }

        foreach (var (position, entry) in request.Entries.Index())
        {
            var index = previous + 1 + position;
            if (index >= log.FirstIndex && (index > log.LastIndex || log[index] != entry))
            {
                throw Rule.TrueRequests.Broken($"{step.Name} sends {Words.Of(entry)} as entry {index}, after "
                    + $"prevLogIndex {previous}, but its log does not have it there.");
            }
        }

        if (request.LeaderCommit > facts.Committed.Count)
        {
            throw Rule.TrueRequests.Broken($"{step.Name} sends leaderCommit {request.LeaderCommit}, but only "
                + $"{facts.Committed.Count} entries are committed.");
        }
    }

    public void AfterRequest(Step step, AppendEntries request, AppendEntriesReply? reply)
    {
        if (reply is not { Success: true })
            return;
        // Fields of the student's own may say that less is acknowledged than was sent. The rule for matchIndex and
        // those for commits then notice if the leader believes too much.
        var hasOwnFields = request.GetType() != typeof(AppendEntries) || reply.GetType() != typeof(AppendEntriesReply);
        var (log, previous) = (step.Before.Log, request.PrevLogIndex);
        if (hasOwnFields && (request.Entries.Count == 0 || previous < step.Before.CommitIndex))
            return;
        if (previous >= log.FirstIndex && facts.TermAt(log, previous) != request.PrevLogTerm)
        {
            var found = previous > log.LastIndex
                ? $"ends at index {log.LastIndex}"
                : $"has term {log.TermAt(previous)}";
            throw Rule.ConsistencyCheck.Broken($"{step.Name} replies with success to prevLogIndex {previous} and "
                + $"prevLogTerm {request.PrevLogTerm}, but its log {found}.");
        }

        var lastTerm = request.Entries is [.., var last] ? last.Term : request.PrevLogTerm;
        CheckAcknowledgement(step, request, previous + request.Entries.Count, lastTerm);
    }

    public void AfterRequest(Step step, InstallSnapshot request, InstallSnapshotReply? reply)
    {
        if (reply?.GetType() == typeof(InstallSnapshotReply) && request.Term >= step.Before.Term)
            CheckAcknowledgement(step, request, request.LastIncludedIndex, request.LastIncludedTerm);
    }

    private static void CheckEntriesAfterSnapshot(Step step)
    {
        var (before, after) = (step.Before.Log, step.After.Log);
        var (index, term, _) = after.Snapshot;
        if (index < before.FirstIndex || index >= Math.Min(before.LastIndex, after.LastIndex))
            return;
        var next = after[index + 1];
        if (before.TermAt(index) != term && before[index + 1] == next)
        {
            throw Rule.AfterSnapshot.Broken($"{step.Name} keeps entry {index + 1} of term {next.Term} after a snapshot "
                + $"that its log contradicts. The snapshot ends at index {index} with term {term}, where the log had "
                + $"term {before.TermAt(index)}.");
        }
    }

    private void CheckAcknowledgement(Step step, Request request, int index, int term)
    {
        var stored = facts.Stored(step.Id);
        if (index <= stored.Log.Snapshot.LastIncludedIndex)
            return;
        var subject = $"{step.Name} acknowledges the log through entry {index} of term {term}";
        if (facts.TermAt(step.After.Log, index) != term)
            throw Rule.TrueReplies.Broken($"{subject}, but does not have that entry.");
        if (!facts.HasStored(step.Id, index, term))
            throw Rule.SavesFirst.Broken($"{subject}, but that entry is not on its disk.");
        if (term == request.Term && stored.CurrentTerm < term)
            throw Rule.SavesFirst.Broken($"{subject}, but its disk still has currentTerm {stored.CurrentTerm}.");
    }

    private void CheckSender(Step step, Request request, int leaderId)
    {
        var kind = request is AppendEntries ? nameof(AppendEntries) : nameof(InstallSnapshot);
        if (facts.LeaderOf(request.Term) != step.Id)
            throw Rule.OnlyLeaders.Broken($"{step.Name} sends {kind} in term {request.Term}, which it has not won.");
        if (leaderId != step.Id)
            throw Rule.TrueRequests.Broken($"{step.Name} sends {kind} with leaderId {leaderId}.");
    }

    private void CheckRemovals(Step step)
    {
        var (before, after) = (step.Before.Log, step.After.Log);
        var index = Math.Min(before.FirstIndex, after.LastIndex + 1);
        while (index <= before.LastIndex && IsKept(before, after, index))
            index++;
        if (index > before.LastIndex)
            return;
        var term = facts.TermAt(before, index);
        var removal = $"{step.Name} removes entry {index} of term {term}";
        if (step.Before.Leads(step.After.Term))
            throw Rule.LeaderAppendOnly.Broken($"{removal}.");
        if (facts.Leaders.TryGetValue(step.After.Term, out var leader) && facts.TermAt(leader.Log, index) == term)
        {
            throw Rule.OnlyConflicts.Broken(leader.Id == step.Id
                ? $"{removal}, although it had that entry as the leader of its present term."
                : $"{removal}, although its leader n{leader.Id} has that same entry.");
        }

        // A late request of an earlier leader may replace an entry that only a later term has committed.
        var committed = facts.Committed.ElementAtOrDefault(index - 1);
        if (committed.Entry?.Term == term && committed.InTerm <= step.After.Term)
            throw Rule.OnlyConflicts.Broken($"{removal}, although that entry is committed.");
    }

    private bool IsKept(RaftLog before, RaftLog after, int index)
    {
        var isInBoth = index >= Math.Max(before.FirstIndex, after.FirstIndex) && index <= after.LastIndex;
        return isInBoth ? before[index] == after[index] : facts.TermAt(before, index) == facts.TermAt(after, index);
    }

    /// <summary>Compares each entry and the term before it with all earlier logs. That covers all prefixes.</summary>
    private void CheckMatching(Step step)
    {
        var log = step.After.Log;
        for (var index = log.FirstIndex; index <= log.LastIndex; index++)
        {
            var (entry, previousTerm) = (log[index], log.TermAt(index - 1));
            if (!_entries.TryGetValue((index, entry.Term), out var first))
            {
                if (!step.After.Leads(entry.Term))
                {
                    throw Rule.OnlyLeaders.Broken($"{step.Name} has {Words.Of(entry)} as entry {index}, but no leader "
                        + "of that term has put it at that index.");
                }

                _entries.Add((index, entry.Term), (entry.Command, previousTerm, step.Id));
                continue;
            }

            var other = first.Id == step.Id ? "it" : $"n{first.Id}";
            if (!Equals(first.Command, entry.Command))
            {
                throw Rule.LogMatching.Broken($"{step.Name} has {Words.Of(entry)} as entry {index}, where {other} "
                    + $"had {Words.Command(first.Command)} with the same term.");
            }

            if (first.PreviousTerm != previousTerm)
            {
                throw Rule.LogMatching.Broken($"{step.Name} has entry {index} of term {entry.Term} after an entry of "
                    + $"term {previousTerm}, but {other} had that entry after one of term {first.PreviousTerm}.");
            }
        }
    }
}
