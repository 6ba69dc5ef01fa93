using Labs.Rules;
using Labs.Simulation;
using Xunit;

namespace Labs.Tests;

/// <summary>The judge finds each planted mistake in two designs with a student's seeds, and names the rule.</summary>
[Trait("Length", "long")]
public sealed class MistakeTests(ITestOutputHelper output)
{
    private const string NoOp = "AppendToOwnLog(command: null);";
    private const string Voting = "VotedFor = request.CandidateId; Save();";
    private const string Previous = "if (!Has(request.PrevLogIndex, request.PrevLogTerm))";
    private const string CurrentReply = "return Role == role && request.Term == CurrentTerm;";
    private const string SnapshotAgrees = "if (!Has(request.LastIncludedIndex, request.LastIncludedTerm))";
    private const string LastTerms = "if (request.LastLogTerm != Log.LastTerm)";
    private const string Refusal = "return new RequestVoteReply(CurrentTerm, VoteGranted: false);";
    private const string IsNew = "if (request.Sequence > _state.LastSequences.GetValueOrDefault(request.ClientId))";

    private static readonly Dictionary<string, Mistake> _mistakes = new()
    {
        ["fixed time-outs"] = new("1.1", Rule.Elects,
            ("Host.Random(ElectionMilliseconds, 2 * ElectionMilliseconds)", "ElectionMilliseconds")),
        ["one heartbeat only"] = new("1.2", Rule.Elects,
            ("Host.SetTimer(\"heartbeat\", HeartbeatMilliseconds, SendHeartbeats);", "")),
        ["a leader times out"] = new("1.2", Rule.Elects, ("if (Role != Role.Leader) StartElection", "StartElection")),
        ["a candidate never retries"] = new("1", Rule.Elects,
            ("if (Role != Role.Leader) StartElection", "if (Role == Role.Follower) StartElection")),
        ["votes for everybody"] = new("1", Rule.OneVote, ("|| !isFree", "")),
        ["no vote for itself"] = new("1", Rule.OneVote, ("VotedFor = Host.Id;", "VotedFor = null;")),
        ["a heartbeat clears the vote"] = new("1", Rule.OneVote,
            ("return false; Role = Role.Follower;", "return false; Role = Role.Follower; VotedFor = null;")),
        ["a new term keeps the vote"] = new("1", Rule.GrantsVote, ("VotedFor = null;", "")),
        ["old votes count"] = new("1", Rule.MajorityOfVotes, (CurrentReply, "return Role == role;")),
        ["votes are not cleared"] = new("1", Rule.MajorityOfVotes, ("_votes.Clear();", "")),
        ["repeated votes count"] = new("1", Rule.MajorityOfVotes, ("HashSet<int> _votes", "List<int> _votes")),
        ["half is a majority"] = new("1", Rule.MajorityOfVotes, ("servers * 2 >", "servers * 2 >=")),
        ["replies raise no term"] = new("1", Rule.HigherTerm, ("ObserveTerm(reply.Term);", "")),
        ["an old leader is obeyed"] = new("1", Rule.StaleTerm, ("if (request.Term < CurrentTerm) return false;", "")),
        ["a candidate ignores the winner"] = new("1", Rule.FollowsLeader,
            ("return false; Role = Role.Follower;", "return false;")),
        ["a deposed leader sends on"] = new("1", Rule.OnlyLeaders,
            ("if (Role != Role.Leader) return; foreach", "foreach")),
        ["a follower takes commands"] = new("2", Rule.OnlyLeaders, ("if (Role != Role.Leader) return null;",
            "if (Role != Role.Leader) { AppendToOwnLog(command); return Log.LastIndex; }")),
        ["Submit returns the index before"] = new("2.1", Rule.Submit,
            ("Replicate(peer); return Log.LastIndex;", "Replicate(peer); return Log.LastIndex - 1;")),
        ["a new leader drops what is not committed"] = new("2", Rule.LeaderCompleteness, (NoOp, ""),
            ("private void BecomeLeader() {", "private void BecomeLeader() { Log.RemoveFrom(CommitIndex + 1);")),
        ["a leader removes an entry"] = new("2", Rule.LeaderAppendOnly,
            ("AppendToOwnLog(command);", "Log.RemoveFrom(CommitIndex + 1); AppendToOwnLog(command);")),
        ["prevLogTerm is the current term"] = new("2", Rule.TrueRequests, ("Log.TermAt(previous),", "CurrentTerm,")),
        ["applies the wrong entry"] = new("2", Rule.StateMachineSafety, ("Log[LastApplied]", "Log[Log.LastIndex]")),
        ["votes by length"] = new("2", Rule.UpToDate, (LastTerms, "if (false)")),
        ["votes by term"] = new("2", Rule.UpToDate, ("return request.LastLogIndex >= Log.LastIndex;", "return true;")),
        ["a vote needs term and length"] = new("2", Rule.GrantsVote,
            (LastTerms, "if (request.LastLogTerm < Log.LastTerm)")),
        ["the previous term is not compared"] = new("2", Rule.ConsistencyCheck,
            (Previous, "if (request.PrevLogIndex > Log.LastIndex)")),
        ["heartbeats are not checked"] = new("2", Rule.ConsistencyCheck, (NoOp, ""),
            (Previous, "if (request.Entries.Count > 0 && !Has(request.PrevLogIndex, request.PrevLogTerm))")),
        ["always truncates"] = new("2", Rule.OnlyConflicts,
            ("var index = request.PrevLogIndex;", "var index = request.PrevLogIndex; Log.RemoveFrom(index + 1);")),
        ["never truncates"] = new("2", Rule.TrueReplies,
            ("if (Has(index, entry.Term))", "if (index <= Log.LastIndex)")),
        ["a conflict keeps the entries after it"] = new("2", Rule.LogMatching,
            ("Log.RemoveFrom(index); Log.Append(entry);",
                "var rest = Log.From(Math.Min(index, Log.LastIndex) + 1); Log.RemoveFrom(index); Log.Append(entry); "
                + "foreach (var kept in rest) Log.Append(kept);")),
        ["matchIndex is the leader's last index"] = new("2", Rule.MatchIndex,
            ("request.PrevLogIndex + request.Entries.Count", "Log.LastIndex")),
        ["matchIndex survives a term"] = new("2", Rule.MatchIndex,
            ("MatchIndex[peer] = 0;", "MatchIndex.TryAdd(peer, 0);")),
        ["old acknowledgements count"] = new("2.6", Rule.MatchIndex,
            (CurrentReply, "return Role == role && (request is AppendEntries || request.Term == CurrentTerm);")),
        ["a refused vote resets the timer"] = new("2.5", Rule.Elects,
            (Refusal, $"{{ ResetElectionTimer(); {Refusal} }}")),
        ["each candidate of the current term resets the timer"] = new("2.5", Rule.Elects,
            ("var isFree", "if (request.Term == CurrentTerm) ResetElectionTimer(); var isFree")),
        ["figure 8"] = new("2", Rule.CommitOwnTerm, ("&& Log.TermAt(index) == CurrentTerm", ""), (NoOp, "")),
        ["one copy is enough"] = new("2", Rule.CommitByMajority, ("IsMajority(copies)", "copies > 1")),
        ["commits need everybody"] = new("2.3", Rule.Commits, ("IsMajority(copies)", "copies > Host.Peers.Count")),
        ["a follower commits its own tail"] = new("2", Rule.FollowerCommit,
            ("Math.Min(request.LeaderCommit, index)", "Math.Min(request.LeaderCommit, Log.LastIndex)"),
            ("Log.From(previous + 1)", "Log.From(previous + 1).Take(1).ToArray()")),
        ["applies before the commit"] = new("2", Rule.ApplyInOrder,
            ("LastApplied < CommitIndex", "LastApplied < Log.LastIndex")),
        ["the leader never goes back"] = new("2.4", Rule.Commits, ("reply is Mismatch mismatch &&",
            "reply is Mismatch { TryIndex: < 0 } mismatch &&")),
        ["the vote is not saved"] = new("3", Rule.SavesFirst, (Voting, "VotedFor = request.CandidateId;")),
        ["a follower does not save"] = new("3", Rule.SavesFirst, ("Save(); // Beyond", "// Beyond")),
        ["the leader does not save"] = new("3", Rule.SavesFirst, ("command)); Save();", "command));")),
        ["the vote is not loaded"] = new("3", Rule.Restart, ("VotedFor = saved.VotedFor;", "")),
        ["the log is not loaded"] = new("3.1", Rule.Restart, ("Log = saved.Log;", "")),
        ["compacts nothing"] = new("4.1", Rule.ShortLog,
            ("Log.StartAfter(new Snapshot(index, Log.TermAt(index), data));", "")),
        ["a snapshot has the current term"] = new("4", Rule.TrueSnapshots,
            ("new Snapshot(index, Log.TermAt(index), data)", "new Snapshot(index, CurrentTerm, data)")),
        ["a snapshot drops a matching tail"] = new("4", Rule.OnlyConflicts, (SnapshotAgrees, "")),
        ["a snapshot keeps a conflicting tail"] = new("4", Rule.AfterSnapshot, (SnapshotAgrees, "if (false)")),
        ["an installed snapshot is not saved"] = new("4", Rule.SavesFirst,
            ("Save(); RestoreService();", "RestoreService();")),
        ["an old snapshot takes the service back"] = new("4", Rule.ApplyInOrder, VerdictTests.RestoresOldSnapshots),
        ["the service is not restored"] = new("4.3", Rule.ApplyInOrder, ("Host.Restore(Log.Snapshot);", "")),
        ["retries apply again"] = new("5.2", Rule.Once, (IsNew, "")),
        ["late retries apply again"] = new("5", null, ("request.Sequence > _state", "request.Sequence != _state")),
        ["sequences are not in the snapshot"] = new("5", null,
            ("Serialize(_state)", "Serialize(_state with { LastSequences = [] })")),
        ["the leader reads its own values"] = new("5", Rule.Linearizable, ("else _waiting[request.ClientId] = request;",
            "else if (request.Operation == KvOperation.Get) Host.Answer(request, ValueOf(request.Key)); "
            + "else _waiting[request.ClientId] = request;")),
        ["answers before the commit"] = new("5", Rule.Linearizable, ("else _waiting[request.ClientId] = request;",
            "else if (request.Operation != KvOperation.Get) Host.Answer(request, \"\"); "
            + "else _waiting[request.ClientId] = request;")),
        ["answers by index"] = new("5", Rule.Linearizable,
            ("if (Host.Submit(request) is null)", "if (Host.Submit(request) is not { } index)"),
            ("_waiting[request.ClientId] = request;", "_waiting[index] = request;"),
            ("_waiting.GetValueOrDefault(request.ClientId) == request) { _waiting.Remove(request.ClientId);",
                "_waiting.Remove(index, out request)) {")),
        ["a retry gets no answer"] = new("5.2", Rule.Answers, (IsNew,
            "if (request.Sequence <= _state.LastSequences.GetValueOrDefault(request.ClientId)) return;")),
    };

    public static TheoryData<string> Names => [.. _mistakes.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void The_judge_finds(string name) => AssertFound(_mistakes[name], Student.Edit(_mistakes[name].Edits));

    [Theory]
    [MemberData(nameof(Names))]
    public void In_a_design_that_counts_ticks_and_pipelines_the_judge_finds(string name) =>
        AssertFound(_mistakes[name], SecondDesign.Edit(_mistakes[name].Edits));

    private void AssertFound(Mistake mistake, Solution solution)
    {
        var result = solution.Judge(mistake.Stage, seeds: 1000);

        Assert.NotEmpty(result.Findings);
        var (seed, violation) = result.Findings[0];
        output.WriteLine($"seed {seed}: {violation}");
        Rule[] rules = mistake.Rule is { } rule ? [rule] : [Rule.Once, Rule.Linearizable];
        Assert.True(rules.Any(each => violation.StartsWith(each.Text, StringComparison.Ordinal)), violation);
    }

    /// <param name="Stage">The stage that must notice the mistake.</param>
    /// <param name="Rule">The broken rule; null: a repeated write, which a read shows twice or out of order.</param>
    /// <param name="Edits">The changes of the solution.</param>
    private sealed record Mistake(string Stage, Rule? Rule, params (string Old, string New)[] Edits);
}
