using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Finds the voter with the least memory, from the limits that the other nodes report.</summary>
internal sealed class VoterMemory(Raft raft, MemoryAccount own, PeerLinks links, RaftNodeOptions options)
{
    /// <summary>Finds that voter. One that is absent, or reports no limit, does not count.</summary>
    /// <returns>The voter's node and its limit. The limit is 0 if no voter has one.</returns>
    public (NodeId Member, long Bytes) Smallest()
    {
        var smallest = (Member: raft.Id, Bytes: own.LimitBytes);
        var peers = links.Traffic;
        for (var i = 0; i < peers.Count; i++)
        {
            var bytes = peers[i].MemoryBytes;
            var isSmaller = bytes > 0 && (smallest.Bytes == 0 || bytes < smallest.Bytes);
            if (isSmaller && PresentVoterOn(peers[i].Peer) is { } member)
                smallest = (member, bytes);
        }

        return (options.NodeOf(smallest.Member), smallest.Bytes);
    }

    private NodeId? PresentVoterOn(NodeId node)
    {
        foreach (var member in raft.Configuration.Members)
        {
            if (member.Role != MemberRole.Learner && options.NodeOf(member.Id) == node
                && links.WhyUnreachable(member.Id) is null)
                return member.Id;
        }

        return null;
    }
}
