namespace Labs.Rules;

/// <summary>
/// Checks each step of each server against the rules, and throws at the first that is broken. A rule belongs here only
/// if every correct Raft keeps it. <see cref="Facts.Note"/> comes first in a step, and then the checks in this order.
/// </summary>
internal sealed class Judge(Facts facts, Func<TimeSpan> now)
{
    private readonly TermRules _terms = new(facts);
    private readonly ElectionRules _elections = new(facts, now);
    private readonly LogRules _logs = new(facts);
    private readonly CommitRules _commits = new(facts);

    /// <summary>By server: when it last sent RequestVote.</summary>
    public Dictionary<int, TimeSpan> LastRequestVote { get; } = [];

    /// <summary>By server: when it last refused a vote.</summary>
    public IReadOnlyDictionary<int, TimeSpan> LastRefusal => _elections.LastRefusal;

    /// <summary>The moments at which servers have become leaders.</summary>
    public IReadOnlyList<TimeSpan> ElectionsWon => _elections.Won;

    public bool HasSeenVote => _elections.HasAnyVote;

    public bool HasSeenAppendEntries { get; private set; }

    public void AfterStart(Step step)
    {
        _terms.AfterStart(step);
        _elections.NoteSignOfLeader(step.Id);
        _commits.AfterStart(step);
    }

    public void AfterRequest(Step step, Request request, Reply? reply)
    {
        TermRules.AfterRequest(step, request, reply);
        if (request is not RequestVote)
            _elections.NoteSignOfLeader(step.Id);
        switch (request)
        {
            case RequestVote vote:
                _elections.AfterRequest(step, vote, (RequestVoteReply?)reply);
                break;
            case AppendEntries append:
                _logs.AfterRequest(step, append, (AppendEntriesReply?)reply);
                break;
            case InstallSnapshot install:
                _logs.AfterRequest(step, install, (InstallSnapshotReply?)reply);
                break;
        }
    }

    public void AfterReply(Step step, int from, Request request, Reply reply)
    {
        TermRules.AfterReply(step, request, reply);
        if (request is RequestVote vote)
            _elections.AfterReply(step, from, vote, (RequestVoteReply)reply);
    }

    public void AfterSubmit(Step step, object command, int? index) => _logs.AfterSubmit(step, command, index);

    public void AfterStep(Step step, Dictionary<int, int> matchIndex)
    {
        TermRules.AfterStep(step);
        _elections.AfterStep(step);
        _logs.AfterStep(step);
        _commits.AfterStep(step, matchIndex);
    }

    public void BeforeSending(Step step, Request request)
    {
        switch (request)
        {
            case RequestVote vote:
                LastRequestVote[step.Id] = now();
                ElectionRules.BeforeSending(step, vote);
                break;
            case AppendEntries append:
                HasSeenAppendEntries = true;
                _logs.BeforeSending(step, append);
                break;
            case InstallSnapshot install:
                _logs.BeforeSending(step, install);
                break;
        }
    }

    public void BeforeApplying(Step step, int applied, int index, object? command) =>
        _commits.BeforeApplying(step, applied, index, command);

    public void BeforeRestoring(Step step, Snapshot snapshot) => _logs.CheckSnapshot(step, snapshot);
}
