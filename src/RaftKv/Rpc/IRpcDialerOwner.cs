using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>The owner of a <see cref="RpcDialer"/>.</summary>
internal interface IRpcDialerOwner
{
    /// <summary>The largest message body that the server may send after its welcome.</summary>
    int MaxBodyBytes { get; }

    /// <summary>Handles a frame from a connection that was welcomed.</summary>
    void Received(in Frame frame);

    /// <summary>Notes that more of a frame has arrived that takes its time, perhaps all of it.</summary>
    void ReceivedPartOfLargeFrame()
    {
    }

    /// <summary>Notes that the server has welcomed a connection.</summary>
    void Opened()
    {
    }

    /// <summary>
    /// Handles a connection that has closed or could not be opened. The frames given to Send were not sent, unless the
    /// outcome is <see cref="RpcOutcome.ConnectionLost"/>.
    /// </summary>
    void Lost(in RpcResult failure);
}
