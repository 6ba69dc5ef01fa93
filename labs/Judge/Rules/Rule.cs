using RaftKv.Diagnostics;

namespace Labs.Rules;

/// <summary>A rule of the judge. Its text says what must hold and where the paper says so, never how.</summary>
internal sealed record Rule(string Text)
{
    public static readonly Rule ElectionSafety =
        new("Election Safety. A term has at most one leader (figure 3, §5.2)");

    public static readonly Rule LeaderAppendOnly =
        new("Leader Append-Only. A leader never removes or changes an entry of its log (figure 3, §5.3)");

    public static readonly Rule LogMatching =
        new("Log Matching. Logs that share an index and its term agree up to that index (figure 3, §5.3)");

    public static readonly Rule LeaderCompleteness =
        new("Leader Completeness. A leader has every entry that an earlier term has committed (figure 3, §5.4)");

    public static readonly Rule StateMachineSafety =
        new("State Machine Safety. All servers apply the same command at an index (figure 3, §5.4.3)");

    public static readonly Rule TermsGrow = new("A server's term never decreases (figure 2, §5.1)");

    public static readonly Rule HigherTerm =
        new("A server that learns of a higher term takes that term, and follows (figure 2, §5.1)");

    public static readonly Rule StaleTerm =
        new("A server rejects a request of an earlier term, and replies with its own term (figure 2, §5.1)");

    public static readonly Rule FollowsLeader =
        new("A candidate that hears from the leader of its term follows it (figure 2, §5.2)");

    public static readonly Rule OneVote =
        new("A server votes for at most one candidate in a term, which may be itself (figure 2, §5.2)");

    public static readonly Rule MajorityOfVotes =
        new("A leader has the votes of a majority of all servers, given in its term (figure 2, §5.2)");

    public static readonly Rule UpToDate =
        new("A server votes only for a candidate whose log is at least as up-to-date as its own (figure 2, §5.4.1)");

    public static readonly Rule GrantsVote =
        new("In a new term, a server votes for the first candidate whose log is up-to-date (figure 2, §5.2, §5.4.1)");

    public static readonly Rule TrueRequests = new("A request describes its sender's term and log (figure 2)");

    public static readonly Rule OnlyLeaders =
        new("Only the leader of a term creates and sends entries in that term (figure 2, §5.3)");

    public static readonly Rule Submit =
        new("A leader appends a client's command to its log, with its current term (figure 2, §5.3)");

    public static readonly Rule ConsistencyCheck =
        new("A follower accepts AppendEntries only if its log matches at prevLogIndex (figure 2, §5.3)");

    public static readonly Rule TrueReplies =
        new("A follower that acknowledges entries or a snapshot has them (figures 2 and 13)");

    public static readonly Rule OnlyConflicts =
        new("A follower removes only entries that conflict with the leader's log (figures 2 and 13, §5.3)");

    public static readonly Rule MatchIndex =
        new("A follower's log agrees with the leader's up to its matchIndex (figure 2, §5.3)");

    public static readonly Rule CommitByMajority =
        new("An entry is committed only when a majority of all servers has stored it (figure 2, §5.3)");

    public static readonly Rule CommitOwnTerm =
        new("A leader commits by counting copies only for an entry of its own term (figure 8, §5.4.2)");

    public static readonly Rule FollowerCommit =
        new("A follower's commitIndex covers only entries that it shares with the leader's committed ones (figure 2)");

    public static readonly Rule ApplyInOrder =
        new("A server applies committed entries only, each once and in order (figure 2, §5.3)");

    public static readonly Rule SavesFirst =
        new("A server saves its term, its vote and its log before others rely on them (figure 2, persistent state)");

    public static readonly Rule Restart =
        new("A server restarts as a follower, with the term, vote and log that it saved (figure 2, persistent state)");

    public static readonly Rule TrueSnapshots =
        new("A snapshot has the service's state after a committed entry, and that entry's index and term (§7)");

    public static readonly Rule AfterSnapshot =
        new("A follower keeps the entries after a snapshot only if its log agrees with that snapshot (figure 13, §7)");

    public static readonly Rule ShortLog = new("A snapshot replaces the entries that it covers, on the disk too (§7)");

    public static readonly Rule Elects = new("Progress. A connected majority elects a leader, and keeps it (§5.2)");

    public static readonly Rule Commits =
        new("Progress. Every server of a connected majority applies the leader's commands (§5.3)");

    public static readonly Rule Answers = new("Progress. A client of a connected majority gets its answer (§8)");

    public static readonly Rule Once = new("A request takes effect once, however often the client sends it (§8)");

    public static readonly Rule Linearizable =
        new("Linearizability. Each request takes effect at one moment between its call and its answer (§8)");

    public static readonly Rule NoFlood = new("A server does not flood the network or its host");

    /// <summary>Returns the exception that ends a run in which this rule is broken.</summary>
    /// <param name="facts">What has happened, in whole sentences.</param>
    public InvariantViolationException Broken(string facts) => new(Text, facts);
}
