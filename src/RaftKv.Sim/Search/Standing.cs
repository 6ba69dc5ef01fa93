using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>A core's role, term, vote and log indexes, before or after a step.</summary>
internal readonly record struct Standing(
    Role Role, Term Term, NodeId Leader, NodeId VotedFor, NodeId Successor, LogIndex Last, LogIndex Commit)
{
    /// <summary>Whether the last configuration is committed, and gives this server no vote.</summary>
    public bool IsNonVoter { get; private init; }

    public long ElectionDeadline { get; private init; }

    public static Standing Of(Raft raft) =>
        new(raft.Role, raft.Term, raft.Leader, raft.VotedFor, raft.Successor, raft.LastIndex, raft.CommitIndex)
        {
            ElectionDeadline = raft.ElectionDeadline,
            IsNonVoter = raft.ConfigurationIndex <= raft.CommitIndex && !raft.Configuration.IsVoter(raft.Id),
        };
}
