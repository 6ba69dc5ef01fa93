using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>A transfer of the leadership that a client has asked for, with the election that ends it.</summary>
/// <param name="referral">Sends the client to the leader.</param>
/// <param name="replica">The replica that the client takes for the leader.</param>
/// <param name="successor">The new leader; none: the leader chooses a voter.</param>
internal sealed class RequestedTransfer(Referral referral, IReplica replica, NodeId successor)
{
    /// <summary>The election timeouts for the successor's election, and for the next one if it loses.</summary>
    private const int TimeoutsForElection = 4;

    public async Task<KvReply> RunAsync() => await replica.TransferAsync(successor) switch
    {
        TransferStatus.Done => Judge(await WaitForLeaderAsync()),
        TransferStatus.NotLeader => referral.To(replica.Raft.Leader),
        TransferStatus.NoVoter => new KvReply(KvStatus.Rejected, WhyNoVoter()),
        TransferStatus.TimedOut => new KvReply(
            KvStatus.Rejected,
            "the chosen server did not take over within an election timeout; the leader stays for now, "
            + "but a slow server may still take over"),
        _ => new KvReply(KvStatus.Busy, "a transfer of leadership is already in progress"),
    };

    private string WhyNoVoter()
    {
        if (successor == NodeId.None)
            return "no other member can vote";
        return replica.Raft.Configuration.Find(successor) is null
            ? $"{successor.Name} is not a member, so it cannot lead"
            : $"{successor.Name} cannot vote, so it cannot lead";
    }

    /// <summary>A leader steps down when its successor asks for votes, so the election is still open then.</summary>
    /// <returns>The winner; none if this server does not hear of one in time.</returns>
    private async Task<NodeId> WaitForLeaderAsync() => replica.IsStopped
        ? replica.Raft.Leader
        : await replica.Silence.WaitForLeaderAsync(TimeoutsForElection * replica.ElectionTimeout);

    private KvReply Judge(NodeId leader)
    {
        if (leader == NodeId.None)
        {
            // Without a named successor, a retry would depose the next leader, too.
            var status = successor == NodeId.None ? KvStatus.Rejected : KvStatus.Busy;
            return new KvReply(status, "the leader has stepped down, but knows no new leader yet");
        }

        var isDone = successor == NodeId.None ? leader != replica.Raft.Id : leader == successor;
        if (isDone)
            return new KvReply(KvStatus.Ok);
        // A referral would make the client try again, and each lost election stops all writes.
        return new KvReply(KvStatus.Rejected, $"the chosen server did not take over; {leader.Name} was elected");
    }
}
