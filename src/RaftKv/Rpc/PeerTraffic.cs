using RaftKv.Consensus;

namespace RaftKv.Rpc;

/// <summary>Counts the messages of Raft between this node and another. The loop counts; any thread may read.</summary>
internal sealed class PeerTraffic(NodeId peer)
{
    /// <summary>The other node.</summary>
    public NodeId Peer => peer;

    /// <summary>The bytes that the connection has accepted.</summary>
    public long SentBytes { get; set; }

    /// <summary>The timestamp before which the other node gets no further report of a long message.</summary>
    public long NextArrivalReportAt { get; set; } = long.MinValue;

    /// <summary>The bytes that have arrived.</summary>
    public long ReceivedBytes { get; set; }

    /// <summary>The number of messages that were dropped, because there was no connection or it was full.</summary>
    public long SendFailures { get; set; }
}
