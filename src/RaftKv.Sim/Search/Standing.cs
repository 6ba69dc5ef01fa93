using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>A core's role, term, vote and log indexes, before or after a step.</summary>
internal readonly record struct Standing(
    Role Role, Term Term, NodeId Leader, NodeId VotedFor, NodeId Successor, LogIndex Last, LogIndex Commit)
{
    public static Standing Of(Raft raft) =>
        new(raft.Role, raft.Term, raft.Leader, raft.VotedFor, raft.Successor, raft.LastIndex, raft.CommitIndex);
}
