namespace Labs.Rules;

/// <summary>The rules for matchIndex, commitIndex and the commands that a server applies.</summary>
internal sealed class CommitRules(Facts facts)
{
    /// <summary>By server: leaders of terms below this one can no longer rely on its acknowledgements.</summary>
    private readonly Dictionary<int, int> _boundFromTerm = [];

    public void AfterStart(Step step)
    {
        // A term that was never saved is lost, and with it the promise to keep the entries of that term's leader.
        if (step.After.Term < _boundFromTerm.GetValueOrDefault(step.Id))
            _boundFromTerm[step.Id]++;
    }

    public void AfterStep(Step step, Dictionary<int, int> matchIndex)
    {
        var after = step.After;
        _boundFromTerm[step.Id] = Math.Max(_boundFromTerm.GetValueOrDefault(step.Id), after.Term);
        if (after.Role == Role.Leader)
            CheckMatchIndex(step, matchIndex);
        if (after.CommitIndex > after.Log.LastIndex)
        {
            var rule = after.Role == Role.Leader ? Rule.CommitByMajority : Rule.FollowerCommit;
            throw rule.Broken(
                $"{step.Name} has commitIndex {after.CommitIndex}, but its log ends at index {after.Log.LastIndex}.");
        }

        // Because of Log Matching, one equal entry stands for all before it.
        var known = Math.Min(after.CommitIndex, facts.Committed.Count);
        if (known > 0 && facts.TermAt(after.Log, known) != facts.Committed[known - 1].Entry.Term)
        {
            var rule = after.Role == Role.Leader ? Rule.StateMachineSafety : Rule.FollowerCommit;
            throw rule.Broken($"{step.Name} takes its entry {known} of term {facts.TermAt(after.Log, known)} for "
                + $"committed, but the committed one has term {facts.Committed[known - 1].Entry.Term}.");
        }

        if (after.CommitIndex > facts.Committed.Count)
            Commit(step);
    }

    /// <param name="step">The step in which the server applies the command.</param>
    /// <param name="applied">The index that the service has reached before.</param>
    /// <param name="index">The index of the command.</param>
    /// <param name="command">The command.</param>
    public void BeforeApplying(Step step, int applied, int index, object? command)
    {
        var subject = $"{step.Name} applies entry {index}";
        if (index <= applied)
            throw Rule.ApplyInOrder.Broken($"{subject}, but its service has already reached index {applied}.");
        if (index > facts.Committed.Count)
            throw Rule.ApplyInOrder.Broken($"{subject}, but no server's commitIndex has reached that index.");
        for (var skipped = applied + 1; skipped < index; skipped++)
        {
            if (facts.IsCommand(facts.Committed[skipped - 1].Entry))
            {
                throw Rule.ApplyInOrder.Broken($"{subject}, but its service is at index {applied}. In this life, it "
                    + $"still needs entry {skipped}, or a snapshot with it.");
            }
        }

        var committed = facts.Committed[index - 1].Entry.Command;
        if (!Equals(command, committed))
        {
            throw Rule.StateMachineSafety.Broken(
                $"{subject} as {Words.Command(command)}, but the committed command is {Words.Command(committed)}.");
        }
    }

    private void CheckMatchIndex(Step step, Dictionary<int, int> matchIndex)
    {
        foreach (var (peer, index) in matchIndex)
        {
            if (index <= 0 || peer == step.Id || _boundFromTerm.GetValueOrDefault(peer) > step.After.Term)
                continue;
            if (facts.TermAt(step.After.Log, index) is not { } term)
                throw Rule.MatchIndex.Broken($"{step.Name} has matchIndex {index} for n{peer}, beyond its own log.");
            if (!facts.HasStored(peer, index, term))
            {
                throw Rule.MatchIndex.Broken($"{step.Name} has matchIndex {index} for n{peer}, which has not stored "
                    + $"the leader's entry {index} of term {term}.");
            }
        }
    }

    private void Commit(Step step)
    {
        var (role, term, _, index, log) = step.After;
        var entryTerm = log.TermAt(index);
        var holders = facts.Ids.Where(id => facts.HasStored(id, index, entryTerm)).ToArray();
        var isOnMajority = facts.IsMajority(holders.Length);
        // An entry that every server has is safe, whatever its term (§5.4.2).
        var isSafe = holders.Length == facts.Servers || (isOnMajority && entryTerm == term);
        if (!isSafe && role != Role.Leader)
            throw Rule.FollowerCommit.Broken($"{step.Name} commits entry {index}, which no leader has committed.");
        if (!isOnMajority)
        {
            var lacksOwnCopy = !holders.Contains(step.Id) && facts.IsMajority(holders.Length + 1);
            var rule = lacksOwnCopy ? Rule.SavesFirst : Rule.CommitByMajority;
            throw rule.Broken($"{step.Name} commits entry {index}. Of {facts.Servers} servers, these have stored it: "
                + $"{Words.Servers(holders)}.");
        }

        if (!isSafe)
        {
            throw Rule.CommitOwnTerm.Broken($"{step.Name} leads term {term}, and commits entry {index} of term "
                + $"{entryTerm}. {DangerTo(index, entryTerm)}");
        }

        for (var next = facts.Committed.Count + 1; next <= index; next++)
            facts.Committed.Add((log[next], term));
    }

    /// <summary>Says whether a server without an entry could win an election with the logs as they are now.</summary>
    private string DangerTo(int index, int term)
    {
        foreach (var rival in facts.Ids.Where(id => !facts.HasStored(id, index, term)))
        {
            var voters = facts.Ids.Where(id => EndOfLog(rival).CompareTo(EndOfLog(id)) >= 0).ToArray();
            if (facts.IsMajority(voters.Length))
                return $"n{rival} lacks it, and could still win with the votes of {Words.Servers(voters)}.";
        }

        return "No server without it could win at this moment, but a count of copies does not tell the leader that.";
    }

    private (int Term, int Index) EndOfLog(int id) => (facts.Stored(id).Log.LastTerm, facts.Stored(id).Log.LastIndex);
}
