namespace Labs.Rules;

/// <summary>The rules for votes and for new leaders.</summary>
internal sealed class ElectionRules(Facts facts, Func<TimeSpan> now)
{
    /// <summary>The longest election timeout that the labs allow.</summary>
    public static readonly TimeSpan LongestTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(int Voter, int Term), int> _votes = [];
    private readonly HashSet<(int Voter, int Candidate, int Term)> _receivedVotes = [];
    private readonly Dictionary<int, TimeSpan> _lastSignOfLeader = [];

    public bool HasAnyVote => _votes.Count > 0;

    /// <summary>The moments at which servers have become leaders.</summary>
    public List<TimeSpan> Won { get; } = [];

    /// <summary>By server: when it last refused a candidate its vote or its pre-vote.</summary>
    public Dictionary<int, TimeSpan> LastRefusal { get; } = [];

    /// <summary>Whether a RequestVote has fields of the student's own, which may say that it binds nobody.</summary>
    public static bool MayBePreVote(Request request) =>
        request is RequestVote && request.GetType() != typeof(RequestVote);

    public static void BeforeSending(Step step, RequestVote request)
    {
        var after = step.After;
        if (request.CandidateId != step.Id)
            throw Rule.TrueRequests.Broken($"{step.Name} sends RequestVote with candidateId {request.CandidateId}.");
        if (request.Term > after.Term && !MayBePreVote(request))
            throw Rule.TrueRequests.Broken($"{step.Name} is in term {after.Term}, but stands for term {request.Term}.");
        var isCurrent = request.Term == after.Term && after.Role == Role.Candidate;
        if (isCurrent && (request.LastLogIndex, request.LastLogTerm) != (after.Log.LastIndex, after.Log.LastTerm))
        {
            throw Rule.TrueRequests.Broken(
                $"{step.Name} sends lastLogIndex {request.LastLogIndex} and lastLogTerm {request.LastLogTerm}, but its "
                + $"log ends at index {after.Log.LastIndex} with term {after.Log.LastTerm}.");
        }
    }

    /// <summary>Records a moment after which a server may believe for a while that there is a leader (§6).</summary>
    public void NoteSignOfLeader(int id) => _lastSignOfLeader[id] = now();

    public void AfterRequest(Step step, RequestVote request, RequestVoteReply? reply)
    {
        if (reply is not { VoteGranted: true })
            LastRefusal[step.Id] = now();
        var isRecorded = step.After.Term == request.Term && step.After.VotedFor == request.CandidateId;
        if (MayBePreVote(request) && !isRecorded)
            return;
        if (reply is { VoteGranted: true })
            CheckVote(step, request);
        else if (!MayBePreVote(request))
            CheckDenial(step, request);
    }

    public void AfterReply(Step step, int from, RequestVote request, RequestVoteReply reply)
    {
        if (reply.VoteGranted && VoteOf(from, request.Term) == step.Id)
            _receivedVotes.Add((from, step.Id, request.Term));
    }

    public void AfterStep(Step step)
    {
        var after = step.After;
        if (step.Before.Role == Role.Leader)
            NoteSignOfLeader(step.Id);
        if (after.Role == Role.Leader && !step.Before.Leads(after.Term))
            CheckNewLeader(step);
        if (after.Role == Role.Leader)
            facts.Leaders[after.Term] = (step.Id, after.Log);
        if (VoteOf(step.Id, after.Term) is { } vote && !Binds(after.VotedFor, vote, after.Term))
        {
            throw Rule.OneVote.Broken($"{step.Name} has voted for n{vote} in term {after.Term}, but its votedFor is "
                + $"now {Words.Server(after.VotedFor)} in that term, so it could vote again.");
        }
    }

    private static bool IsUpToDate(RequestVote request, RaftLog log) =>
        (request.LastLogTerm, request.LastLogIndex).CompareTo((log.LastTerm, log.LastIndex)) >= 0;

    private static string BothLogs(RequestVote request, RaftLog log) =>
        $"The candidate's log ends at index {request.LastLogIndex} with term {request.LastLogTerm}, and the voter's "
        + $"at index {log.LastIndex} with term {log.LastTerm}.";

    private int? VoteOf(int voter, int term) => _votes.TryGetValue((voter, term), out var candidate) ? candidate : null;

    /// <summary>Whether a votedFor keeps a server from a second vote. It may also name the term's winner.</summary>
    private bool Binds(int? votedFor, int vote, int term) =>
        votedFor is not null && (votedFor == vote || votedFor == facts.LeaderOf(term));

    private void CheckVote(Step step, RequestVote request)
    {
        var (term, candidate) = (request.Term, request.CandidateId);
        if (candidate == facts.LeaderOf(term) || candidate == VoteOf(step.Id, term))
            return;
        if (VoteOf(step.Id, term) is { } earlier)
            throw Rule.OneVote.Broken($"{step.Name} votes for n{candidate} in term {term}, and did so for n{earlier}.");
        if (step.After.Term < term)
            throw Rule.HigherTerm.Broken($"{step.Name} votes in term {term}, but stays in term {step.After.Term}.");
        if (step.After.Role == Role.Candidate && candidate != step.Id)
            throw Rule.OneVote.Broken($"{step.Name} is a candidate in term {term}, and also votes for n{candidate}.");
        if (!IsUpToDate(request, step.Before.Log))
            throw Rule.UpToDate.Broken($"{step.Name} votes for n{candidate}. {BothLogs(request, step.Before.Log)}");
        Record(step, term, candidate);
    }

    private void CheckDenial(Step step, RequestVote request)
    {
        var silence = now() - _lastSignOfLeader.GetValueOrDefault(step.Id);
        var mayHaveLeader = step.Before.Role switch
        {
            Role.Follower => silence <= LongestTimeout,
            Role.Candidate => false,
            _ => true,
        };
        if (request.Term > step.Before.Term && !mayHaveLeader && IsUpToDate(request, step.Before.Log))
        {
            throw Rule.GrantsVote.Broken($"{step.Name} has no leader and has not voted in term {request.Term}, but "
                + $"denies n{request.CandidateId} its vote. {BothLogs(request, step.Before.Log)}");
        }
    }

    private void Record(Step step, int term, int candidate)
    {
        _votes[(step.Id, term)] = candidate;
        if (step.After.Term == term && step.After.VotedFor != candidate)
        {
            throw Rule.OneVote.Broken($"{step.Name} votes for n{candidate} in term {term}, but its votedFor is "
                + $"{Words.Server(step.After.VotedFor)}, so it could vote again.");
        }

        var stored = facts.Stored(step.Id);
        if (stored.CurrentTerm < term || (stored.CurrentTerm == term && stored.VotedFor != candidate))
        {
            throw Rule.SavesFirst.Broken($"The vote of {step.Name} for n{candidate} in term {term} counts now, but its "
                + $"disk has term {stored.CurrentTerm} and votedFor {Words.Server(stored.VotedFor)}.");
        }
    }

    private void CheckNewLeader(Step step)
    {
        var term = step.After.Term;
        var voters = facts.Ids.Where(id => id == step.Id || _receivedVotes.Contains((id, step.Id, term))).ToArray();
        if (!facts.IsMajority(voters.Length))
        {
            throw Rule.MajorityOfVotes.Broken($"{step.Name} leads term {term}, but of {facts.Servers} servers it has "
                + $"received only the votes of {Words.Servers(voters)} for that term.");
        }

        if (facts.LeaderOf(term) is { } other && other != step.Id)
            throw Rule.ElectionSafety.Broken($"n{other} and {step.Name} both lead term {term}.");
        if (VoteOf(step.Id, term) is { } vote && vote != step.Id)
            throw Rule.OneVote.Broken($"{step.Name} leads term {term}, in which it has voted for n{vote}.");
        Record(step, term, step.Id);
        Won.Add(now());
        foreach (var (position, (entry, inTerm)) in facts.Committed.Index())
        {
            if (inTerm < term && facts.TermAt(step.After.Log, position + 1) != entry.Term)
            {
                throw Rule.LeaderCompleteness.Broken(
                    $"{step.Name} leads term {term} without entry {position + 1}, which term {inTerm} has committed.");
            }
        }
    }
}
