using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Sharding;

/// <summary>
/// Tells the nodes outside the controller who its members are. All members that such a node knows may have gone, and
/// the present ones need not share a shard with it.
/// </summary>
/// <param name="controller">Its replica of the controller, which may be blank.</param>
/// <param name="route">The route of the news.</param>
/// <param name="calls">The connections to the other nodes.</param>
/// <param name="time">The clock.</param>
/// <param name="founding">Returns the fingerprint of the cluster, or 0.</param>
internal sealed class ControllerNews(
    Raft controller, Route route, NodeCalls calls, TimeProvider time, Func<ulong> founding) : IRpcService
{
    private const int TimeoutsBetweenNews = 5;

    private long _sentAt = time.GetTimestamp();

    /// <summary>The committed members of which this node has heard last.</summary>
    public Configuration Members { get; private set; } = Configuration.Empty;

    /// <summary>Ids are never used twice, so a committed configuration that has passed this node's is final.</summary>
    public bool ShowsRemoval => Members.HighestId >= controller.Id && Members.Find(controller.Id) is null;

    /// <summary>Sends the news if it is due, and if this node leads the controller.</summary>
    public void Send(ShardMap map)
    {
        var members = controller.Configuration;
        var isDue = time.GetElapsedTime(_sentAt) >= TimeoutsBetweenNews * controller.Options.ElectionTimeout;
        if (!isDue || controller.Role != Role.Leader || controller.ConfigurationIndex > controller.CommitIndex)
            return;
        _sentAt = time.GetTimestamp();
        foreach (var other in map.Nodes.Where(other => members.Find(new NodeId(other.Id)) is null))
            calls.Tell(other, route, ConfigurationCodec.Encode(members));
    }

    /// <summary>A node without data ignores the news, because it cannot tell its own cluster from another.</summary>
    public void OnRequest(in Frame request, RpcReply reply)
    {
        if (ConfigurationCodec.TryDecode(request.Body.ToArray(), out var members)
            && founding() != 0 && members.Founding == founding())
            Members = members;
        reply.Send(new KvReply(KvStatus.Ok));
    }
}
