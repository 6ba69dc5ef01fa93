using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Remembers the nodes that were handed a leadership, and did not take it or did not keep it. All groups of a node
/// share it, because the cause is a link or a disk.
/// </summary>
/// <param name="nodeOf">Returns the node of a replica.</param>
internal sealed class FailedSuccessors(Func<NodeId, NodeId> nodeOf)
{
    private readonly Dictionary<NodeId, HandOverPause> _nodes = [];

    /// <summary>The failures of a voter's node.</summary>
    public HandOverPause Of(NodeId voter) => _nodes.GetValueOrDefault(nodeOf(voter));

    /// <summary>Notes a failure. The hand-overs of several groups that were under way together count once.</summary>
    public void Add(NodeId voter, long beganAt, Raft raft)
    {
        foreach (var (node, _) in _nodes.Where(each => each.Value.CountAt(raft) == 0).ToArray())
            _nodes.Remove(node);
        if (Of(voter) is var last && (last.Count == 0 || last.At <= beganAt))
            _nodes[nodeOf(voter)] = last.Next(raft);
    }

    public void Forget(NodeId voter) => _nodes.Remove(nodeOf(voter));
}
