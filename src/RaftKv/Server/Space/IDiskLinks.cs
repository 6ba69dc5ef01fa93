using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>The links that carry a node's <see cref="DiskReport"/>. Raft has opened them.</summary>
internal interface IDiskLinks
{
    /// <summary>Opens a link to the leader of a follower.</summary>
    void DialLeader(Raft raft);

    /// <summary>Sends a report to each node that is connected.</summary>
    void Send(DiskReport report);
}
