using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Finds the voter with the least memory, from the limits that the other nodes report.</summary>
internal sealed class VoterMemory(IReplica replica, MemoryAccount own, PeerLinks links, RaftNodeOptions options)
{
    /// <summary>Whether the store has shards. Then only this node counts, because the others hold other data.</summary>
    public bool HasShards => options.NodesReturn;

    /// <summary>Finds that voter. One that is absent, or reports no limit, does not count.</summary>
    /// <returns>The voter's node and its limit. The limit is 0 if no voter has one.</returns>
    public (NodeId Member, long Bytes) Smallest()
    {
        var smallest = (Member: options.Id, Bytes: own.LimitBytes);
        if (HasShards)
            return smallest;
        foreach (var member in replica.Raft.Configuration.Members)
        {
            var bytes = replica.Members.Nodes.HeapLimit[member.Id]?.Value ?? 0;
            var isSmaller = bytes > 0 && (smallest.Bytes == 0 || bytes < smallest.Bytes);
            if (isSmaller && member.Role != MemberRole.Learner && links.WhyUnreachable(member.Id) is null)
                smallest = (member.Id, bytes);
        }

        return smallest;
    }
}
