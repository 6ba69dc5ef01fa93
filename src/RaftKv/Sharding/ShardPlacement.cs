using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Sharding;

/// <summary>Changes of the map that need no sizes, and the changes of members that lead to a map.</summary>
internal static class ShardPlacement
{
    /// <summary>Gives a node all shards of another one. A map that shows this already stays as it is.</summary>
    /// <exception cref="KvRejectedException">Both nodes have a copy of the same shard.</exception>
    public static ShardMap Replace(ShardMap map, int old, ShardNode successor)
    {
        if (map.Shards.Any(nodes => nodes.Contains(old) && nodes.Contains(successor.Id)))
        {
            throw new KvRejectedException(
                $"Node {successor.Id} has some shards of node {old} already. Run `shards leave {old}` first.");
        }

        // A node whose address has passed to its successor serves no shard any more.
        var others = map.Nodes
            .Where(node => node.Id != successor.Id && (node.Id != old || node.Address != successor.Address))
            .Select(node => node.Id == old ? node with { IsLeaving = true } : node);
        return map with
        {
            Nodes = [.. others.Append(successor).OrderBy(node => node.Id)],
            Shards = [.. map.Shards.Select(ids => ids.Select(id => id == old ? successor.Id : id).Order().ToArray())],
        };
    }

    /// <summary>The nodes to which the next map gives a shard that they do not have.</summary>
    public static IEnumerable<int> Receivers(ShardMap map, ShardMap next) =>
        next.Shards.Zip(map.Shards).SelectMany(shard => shard.First.Except(shard.Second)).Distinct().Order();

    /// <summary>Takes the move of a shard back, because one of its new nodes has no room for it.</summary>
    /// <param name="map">The map.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="members">Its present members. The voters keep it, and those that were leaving stay.</param>
    /// <param name="node">The new node.</param>
    /// <param name="lack">How much memory that node lacks.</param>
    /// <returns>The next map; <see langword="null"/> if this one does not ask for that move.</returns>
    public static ShardMap? TakeBack(ShardMap map, int shard, Configuration members, int node, string lack)
    {
        int[] voters = [.. members.Voters.Select(voter => ReplicaId.NodeOf(voter).Value).Order()];
        var areKnown = voters.All(voter => map.Nodes.Any(known => known.Id == voter));
        if (!areKnown || !map.Shards[shard - 1].Contains(node))
            return null;
        var refusal = $"Shard {shard} stays on nodes {string.Join(' ', voters)}. Node {node} cannot take it: {lack}.";
        return map with
        {
            Version = map.Version + 1,
            Nodes = [.. map.Nodes.Select(old => voters.Contains(old.Id) ? old with { IsLeaving = false } : old)],
            Shards = [.. map.Shards.Select((old, i) => i == shard - 1 ? voters : old)],
            Refusals = [.. map.Refusals ?? [], refusal],
        };
    }

    /// <summary>Whether a shard has the members that the map wants.</summary>
    public static bool IsReached(ShardMap map, int shard, Configuration members) =>
        !members.IsJoint && Changes(map, shard, members).Count == 0;

    /// <summary>
    /// The next changes of a shard's members. New nodes join as learners first. When they have caught up, they get
    /// their votes, and the former members leave.
    /// </summary>
    public static IReadOnlyList<MemberChange> Changes(ShardMap map, int shard, Configuration members)
    {
        if (Displacements(map, shard, members) is { Count: > 0 } displacements)
            return displacements;
        var wanted = map.Nodes.Where(node => map.Shards[shard - 1].Contains(node.Id)).ToArray();
        var present = members.Members.ToDictionary(member => ReplicaId.NodeOf(member.Id).Value);
        var changes = new List<MemberChange>();
        var highest = members.HighestId;
        foreach (var node in wanted)
        {
            if (!present.TryGetValue(node.Id, out var member))
                changes.Add(new(
                    MemberChangeKind.AddLearner, highest = ReplicaId.Next(new(node.Id), highest), node.Address));
            else if (member.Address != node.Address)
                changes.Add(new(MemberChangeKind.Move, member.Id, node.Address));
        }

        if (changes.Count > 0)
            return changes;
        foreach (var (id, _, role) in members.Members)
        {
            if (!wanted.Any(node => node.Id == ReplicaId.NodeOf(id).Value))
                changes.Add(new(MemberChangeKind.Remove, id));
            else if (role == MemberRole.Learner)
                changes.Add(new(MemberChangeKind.Promote, id));
        }

        return changes;
    }

    /// <summary>Removes the replaced members whose addresses their successors need.</summary>
    private static IReadOnlyList<MemberChange> Displacements(ShardMap map, int shard, Configuration members) =>
    [
        .. from member in members.Members
           where map.Nodes.All(node => node.Id != ReplicaId.NodeOf(member.Id).Value)
           where map.Nodes.Any(node => node.Address == member.Address && map.Shards[shard - 1].Contains(node.Id))
           select new MemberChange(MemberChangeKind.Remove, member.Id),
    ];
}
