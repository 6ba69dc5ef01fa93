namespace Labs;

/// <summary>
/// The arguments of one of the paper's three RPCs, with the names of its figures 2 and 13. To add fields to a request
/// or a reply, derive a record from it.
/// </summary>
public abstract record Request(int Term);

/// <summary>The result of an RPC. The sender of the request gets it together with that request.</summary>
public abstract record Reply(int Term);

/// <summary>A candidate's request for a vote.</summary>
public record RequestVote(int Term, int CandidateId, int LastLogIndex, int LastLogTerm) : Request(Term);

/// <summary>The result of <see cref="RequestVote"/>.</summary>
public record RequestVoteReply(int Term, bool VoteGranted) : Reply(Term);

/// <summary>A leader's entries. Without any, it is a heartbeat.</summary>
public record AppendEntries(
    int Term, int LeaderId, int PrevLogIndex, int PrevLogTerm, IReadOnlyList<Entry> Entries, int LeaderCommit)
    : Request(Term);

/// <summary>The result of <see cref="AppendEntries"/>.</summary>
public record AppendEntriesReply(int Term, bool Success) : Reply(Term);

/// <summary>A leader's snapshot. It travels in one piece, so it needs no offset.</summary>
public record InstallSnapshot(int Term, int LeaderId, int LastIncludedIndex, int LastIncludedTerm, string Data)
    : Request(Term);

/// <summary>The result of <see cref="InstallSnapshot"/>.</summary>
public record InstallSnapshotReply(int Term) : Reply(Term);
