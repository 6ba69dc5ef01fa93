namespace Labs.Rules;

/// <summary>One call of a student's server, with its variables before and after.</summary>
internal sealed record Step(int Id, Variables Before, Variables After)
{
    public string Name => $"n{Id}";
}

/// <summary>A copy of a server's variables.</summary>
internal sealed record Variables(Role Role, int Term, int? VotedFor, int CommitIndex, RaftLog Log)
{
    public static Variables Initial { get; } = new(Role.Follower, 0, null, 0, new RaftLog());

    public static Variables Of(RaftServer raft) =>
        new(raft.Role, raft.CurrentTerm, raft.VotedFor, raft.CommitIndex, raft.Log.Copy());

    public bool Leads(int term) => Role == Role.Leader && Term == term;
}
