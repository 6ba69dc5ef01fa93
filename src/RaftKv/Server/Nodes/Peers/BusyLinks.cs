using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Tells the replicas at both ends of a link that a long message is on its way. Only the receiver can see that, because
/// kernels and proxies take the sender's bytes whether anybody reads them or not. All groups share the link, so all
/// are told.
/// </summary>
/// <param name="groups">The replicas of this node.</param>
/// <param name="links">The links to the other nodes.</param>
/// <param name="time">The node's clock.</param>
/// <param name="nodeOf">Returns the node of a replica.</param>
internal sealed class BusyLinks(
    IReadOnlyDictionary<GroupId, IReplica> groups, PeerLinks links, TimeProvider time, Func<NodeId, NodeId> nodeOf)
    : IRpcService
{
    /// <summary>Only messages with entries or with a chunk of a snapshot are longer.</summary>
    private const int ShortMessageBytes = 256;

    /// <summary>Notes that more of a message has arrived, and reports that to its sender.</summary>
    public void Receiving(in Frame begun, NodeId sender)
    {
        var group = begun.Route.Group;
        if (begun.Body.Length <= ShortMessageBytes || links.TrafficOf(sender) is not { } traffic
            || time.GetTimestamp() < traffic.NextArrivalReportAt || !groups.TryGetValue(group, out var replica))
            return;
        var raft = replica.Raft;
        if (raft.IsWithdrawn)
            return;
        traffic.NextArrivalReportAt = Deadline.After(time, raft.Options.HeartbeatInterval / 2);
        var isOfLeader = MessageCodec.PeekSender(begun.Body) == (raft.Leader, raft.Term);
        var report = new ArrivalReport(group, isOfLeader ? raft.Term : Term.Zero);
        links.Send(sender, report);
        TellReplicas(sender, report);
    }

    /// <summary>Handles the report of a node that receives a message of this one.</summary>
    public string? OnMessage(in Frame message, Hello sender)
    {
        if (ArrivalReport.Read(message) is not { } report)
            return $"{sender.From} sent a malformed report of {message.Body.Length} bytes";
        TellReplicas(sender.From, report);
        return null;
    }

    private void TellReplicas(NodeId node, ArrivalReport report)
    {
        var now = time.GetElapsedTime(0).Ticks;
        foreach (var (group, replica) in groups.OrderBy(each => each.Key))
        {
            var term = group == report.Group ? report.Term : Term.Zero;
            var raft = replica.Raft;
            var peers = raft.Role == Role.Leader ? raft.Followers.Select(follower => follower.Id) : [raft.Leader];
            foreach (var peer in peers)
            {
                if (nodeOf(peer) == node && raft.IsOverdue(peer, now))
                    replica.LinkBusy(peer, term);
            }
        }
    }
}
