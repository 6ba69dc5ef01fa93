using RaftKv.Wire;

namespace RaftKv.Hosting.Protocols;

/// <summary>Gets each message, request and reply that reaches a node.</summary>
internal delegate void FrameHandler(ISender sender, in Frame frame);

/// <summary>The way back to the node from which a frame has come.</summary>
internal interface ISender
{
    /// <summary>The name of that node.</summary>
    string Name { get; }

    /// <summary>The handlers that its frames have begun, and that have not ended.</summary>
    int RunningHandlers { get; set; }

    /// <summary>Sends a frame, or drops it.</summary>
    void Send(OutgoingFrame frame);
}
