namespace RaftKv.Consensus;

/// <summary>
/// The ids of replicas in a group that a node can leave and join again. The members of a group never use an id twice,
/// so the node gets a new one each time. Its last three digits are the id of the node.
/// </summary>
internal static class ReplicaId
{
    /// <summary>The ids of nodes and the numbers of groups are below this.</summary>
    public const int Limit = 1000;

    /// <summary>The node of a replica.</summary>
    public static NodeId NodeOf(NodeId replica) => new(replica.Value % Limit);

    /// <summary>The next id for a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="highest">The highest id that the group has used so far.</param>
    public static NodeId Next(NodeId node, NodeId highest)
    {
        var next = highest.Value - (highest.Value % Limit) + node.Value;
        return new(next > highest.Value ? next : next + Limit);
    }

    /// <summary>
    /// The number under which a node stores the data of a replica. So it never takes the data of a former replica for
    /// that of a new one.
    /// </summary>
    public static GroupId StoredAs(GroupId group, NodeId replica) =>
        new(replica.Value - (replica.Value % Limit) + group.Value);

    /// <summary>The replica of a node whose data is stored under a number.</summary>
    public static (GroupId Group, NodeId Replica) FromStored(GroupId stored, NodeId node)
    {
        var group = stored.Value % Limit;
        return (new(group), new(stored.Value - group + node.Value));
    }
}
