using System.Globalization;
using Labs.Simulation;
using Xunit;

namespace Labs.Tests;

/// <summary>The judge accepts the solution, and correct Rafts that differ from it.</summary>
/// <remarks>The variable LAB_SEEDS sets the number of seeds for each lab, to search longer for false alarms.</remarks>
[Trait("Length", "long")]
public sealed class CorrectRaftTests
{
    private const string Entries = "Log.From(previous + 1)";
    private const string Vote = "public override RequestVoteReply OnRequestVote(RequestVote request) {";
    private const string Timeout = "if (Role != Role.Leader) StartElection(); }";
    private const string Success = "return new AppendEntriesReply(CurrentTerm, Success: true);";
    private const string Acknowledged = "NoteMatch(from, request.PrevLogIndex + request.Entries.Count);";

    private static readonly (string, string) _noNoOp = ("AppendToOwnLog(command: null);", "");

    private static readonly (string, string) _noHint =
        ("Math.Max(mismatch.TryIndex, MatchIndex[from] + 1)", "Math.Max(request.PrevLogIndex, MatchIndex[from] + 1)");

    private static readonly (string, string) _onlyHeartbeatsCarry =
        ("foreach (var peer in Host.Peers) Replicate(peer); return Log.LastIndex;", "return Log.LastIndex;");

    private static readonly (string, string) _remembersLeader =
        ("ResetElectionTimer(); return true; }", """
            ResetElectionTimer(); _heard = Host.Now; return true; }
            private TimeSpan _heard;
            private bool HasLeader =>
                Role == Role.Leader || (Host.Now - _heard).TotalMilliseconds < ElectionMilliseconds;
            """);

    private static readonly Dictionary<string, (string Old, string New)[]> _rafts = new()
    {
        ["the solution"] = [],
        ["no no-op, no hint, and one entry at a time"] =
        [
            _noNoOp, _noHint, (Entries, $"{Entries}.Take(1).ToArray()"),
            (Acknowledged, $$"""
                var before = MatchIndex[from];
                {{Acknowledged}}
                if (MatchIndex[from] > before && NextIndex[from] <= Log.LastIndex) Replicate(from);
                """),
        ],
        ["slow timers, and only heartbeats carry entries"] =
        [
            _noNoOp, _noHint, _onlyHeartbeatsCarry,
            ("MatchIndex[from] + 1); Replicate(from);", "MatchIndex[from] + 1);"),
            ("HeartbeatMilliseconds = 100", "HeartbeatMilliseconds = 250"),
            ("ElectionMilliseconds = 300", "ElectionMilliseconds = 1000"),
        ],
        ["fast timers, a no-op of its own, and pipelining"] =
        [
            ("command: null", "command: \"nothing\""),
            ("HeartbeatMilliseconds = 100", "HeartbeatMilliseconds = 25"),
            ("ElectionMilliseconds = 300", "ElectionMilliseconds = 100"),
            ("entries, CommitIndex));", "entries, CommitIndex)); NextIndex[peer] = Log.LastIndex + 1;"),
            ("&& request.PrevLogIndex == NextIndex[from] - 1", "&& mismatch.TryIndex < NextIndex[from]"),
            ("Host.Apply(LastApplied,", "if (Log[LastApplied].Command is not \"nothing\") Host.Apply(LastApplied,"),
        ],
        ["disregards candidates while it has a leader"] =
        [
            _remembersLeader,
            (Vote, Vote + " if (HasLeader) return null;"),
        ],
        ["pre-vote with messages of its own"] =
        [
            _remembersLeader,
            (Timeout, """
                if (Role == Role.Leader) return;
                _polls.Clear();
                var poll = new Poll(new RequestVote(CurrentTerm + 1, Host.Id, Log.LastIndex, Log.LastTerm));
                foreach (var peer in Host.Peers) Host.Send(peer, poll);
                }
                private readonly HashSet<int> _polls = [];
                private record Poll(RequestVote Request);
                private record Opinion(int Term, int ForTerm, bool Agrees);
                public override void OnMessage(int from, object message)
                {
                    if (message is Poll(var request))
                        Host.Send(from, new Opinion(CurrentTerm, request.Term, !HasLeader && IsUpToDate(request)));
                    if (message is not Opinion opinion) return;
                    ObserveTerm(opinion.Term);
                    if (opinion.Agrees && opinion.ForTerm == CurrentTerm + 1 && !HasLeader && _polls.Add(from)
                        && IsMajority(_polls.Count + 1)) StartElection();
                }
                """),
        ],
        ["pre-vote as a kind of RequestVote"] =
        [
            _remembersLeader,
            (Timeout, """
                if (Role == Role.Leader) return;
                _polls.Clear();
                var poll = new PreVote(CurrentTerm + 1, Host.Id, Log.LastIndex, Log.LastTerm);
                foreach (var peer in Host.Peers) Host.Send(peer, poll);
                }
                private readonly HashSet<int> _polls = [];
                private record PreVote(int Term, int CandidateId, int LastLogIndex, int LastLogTerm)
                    : RequestVote(Term, CandidateId, LastLogIndex, LastLogTerm);
                """),
            (Vote, Vote + """
                if (request is PreVote)
                    return new(CurrentTerm, request.Term > CurrentTerm && !HasLeader && IsUpToDate(request));
                """),
            ("if (!IsCurrent(request, reply, Role.Candidate)", """
                if (request is PreVote)
                {
                    ObserveTerm(reply.Term);
                    if (reply.VoteGranted && request.Term == CurrentTerm + 1 && !HasLeader && _polls.Add(from)
                        && IsMajority(_polls.Count + 1)) StartElection();
                    return;
                }
                if (!IsCurrent(request, reply, Role.Candidate)
                """),
        ],
        ["resets its election timer whenever it steps down to a higher term"] =
        [
            ("Role = Role.Follower; Save();", "Role = Role.Follower; Save(); ResetElectionTimer();"),
        ],
        ["saves as late as is safe"] =
        [
            ("Role = Role.Follower; Save();", "Role = Role.Follower;"),
            ("VotedFor = Host.Id; Save();", "VotedFor = Host.Id;"),
            ("Role = Role.Leader; foreach", "Role = Role.Leader; Save(); foreach"),
            ("command)); Save();", "command));"),
            ("Commit(index); return;", "Save(); Commit(index); return;"),
            ("if (!FollowSender(request) ||", "if (!FollowSender(request) | SaveNow() ||"),
            ("private int SnapshotIndex", "private bool SaveNow() { Save(); return false; } private int SnapshotIndex"),
        ],
        ["applies and restores from a timer"] =
        [
            ("Host.Restore(Log.Snapshot); CommitIndex = SnapshotIndex; LastApplied = SnapshotIndex;",
                "Commit(SnapshotIndex);"),
            ("while (LastApplied < CommitIndex)", """
                Host.SetTimer("apply", 1, FeedService); }
                private void FeedService() {
                if (LastApplied < SnapshotIndex) { Host.Restore(Log.Snapshot); LastApplied = SnapshotIndex; }
                while (LastApplied < CommitIndex)
                """),
        ],
        ["goes back to a late snapshot, and applies the entries after it again"] =
        [
            ("request.LastIncludedIndex <= CommitIndex", "request.LastIncludedIndex <= SnapshotIndex"),
        ],
        ["replies with its own matchIndex, and skips what it has committed"] =
        [
            ("if (!Has(request.PrevLogIndex,", """
                if (request.PrevLogIndex < CommitIndex) return new Matched(CurrentTerm, CommitIndex);
                if (!Has(request.PrevLogIndex,
                """),
            (Success + " }", """
                return new Matched(CurrentTerm, index); }
                private record Matched(int Term, int Index) : AppendEntriesReply(Term, true);
                """),
            (Acknowledged, "NoteMatch(from, ((Matched)reply).Index);"),
        ],
        ["takes the liberties that the paper leaves"] =
        [
            _noNoOp,
            // It drops old replies unread, and takes the winner of a term for its vote.
            ("ObserveTerm(reply.Term);", "if (request.Term == CurrentTerm) ObserveTerm(reply.Term);"),
            ("return false; Role = Role.Follower;", "return false; Role = Role.Follower; "
                + "if (request is AppendEntries append) VotedFor = append.LeaderId;"),
            // It commits what every server has, and removes an entry as soon as the consistency check fails at it.
            ("&& Log.TermAt(index) == CurrentTerm", ""),
            ("IsMajority(copies)",
                "copies > Host.Peers.Count || (IsMajority(copies) && Log[index].Term == CurrentTerm)"),
            ("return new Mismatch(CurrentTerm, FirstDoubtfulIndex(request.PrevLogIndex));", """
                {
                    var hint = FirstDoubtfulIndex(request.PrevLogIndex);
                    Log.RemoveFrom(request.PrevLogIndex);
                    return new Mismatch(CurrentTerm, hint);
                }
                """),
            // By the letter of figure 2, a late request can lower commitIndex.
            ("Commit(Math.Min(request.LeaderCommit, index));", """
                if (request.LeaderCommit > CommitIndex)
                    Commit(CommitIndex = Math.Max(SnapshotIndex, Math.Min(request.LeaderCommit, index)));
                """),
            ("request.LastIncludedIndex <= CommitIndex", "request.LastIncludedIndex <= LastApplied"),
        ],
    };

    public static TheoryData<string> Names => [.. _rafts.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void The_judge_accepts(string name) => AssertAccepted(Student.Edit(_rafts[name]));

    [Fact]
    public void The_judge_accepts_a_design_that_counts_ticks_and_pipelines() => AssertAccepted(SecondDesign.Edit());

    [Fact]
    public void The_answer_to_a_write_needs_no_value()
    {
        var solution = Student.Edit(("Host.Answer(request, ValueOf(request.Key));", """
            if (request.Operation == KvOperation.Get) Host.Answer(request, ValueOf(request.Key));
            else Host.Answer(request);
            """));

        Assert.True(solution.Judge("5.1", seeds: 1).IsPassed);
    }

    private static void AssertAccepted(Solution solution)
    {
        var seeds = int.Parse(Environment.GetEnvironmentVariable("LAB_SEEDS") ?? "10", CultureInfo.InvariantCulture);
        foreach (var stage in Stages.All)
        {
            var result = solution.Judge(stage.Id, seeds);
            Assert.True(result.IsPassed, $"stage {stage.Id}: {string.Join('\n', result.Findings)}");
            Assert.Equal(stage.Script is null ? seeds : 3, result.Seeds);
        }
    }
}
