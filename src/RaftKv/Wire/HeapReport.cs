using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Tells the other members of a group how much of its state fits beside an application's objects.</summary>
/// <param name="CeilingBytes">The memory of the largest state that fits into the sender's heap.</param>
/// <param name="IsLeftBehind">Whether the sender takes no commands for that reason.</param>
/// <param name="OutgrownBytes">The memory of a leader's state, if it grows without the receiver; otherwise 0.</param>
internal readonly record struct HeapReport(long CeilingBytes, bool IsLeftBehind, long OutgrownBytes = 0)
{
    /// <returns><see langword="null"/> if the frame is malformed.</returns>
    public static HeapReport? Read(in Frame frame) =>
        Body.TryParse(Protocol.HeapReport.Parser, frame.Body, out var message, out _)
            ? new HeapReport(Math.Max(0, message.CeilingBytes), message.IsLeftBehind, message.OutgrownBytes)
            : null;

    public ReadOnlySpan<byte> Write(FrameWriter frames, GroupId group)
    {
        var message = new Protocol.HeapReport
        {
            CeilingBytes = CeilingBytes,
            IsLeftBehind = IsLeftBehind,
            OutgrownBytes = OutgrownBytes,
        };
        return Body.Write(frames, FrameKind.PeerMessage, 0, message, new Route(ServiceId.HeapReports, group));
    }
}
