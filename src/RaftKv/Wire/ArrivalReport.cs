using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Tells a server that more of its long message has arrived.</summary>
/// <param name="Group">The group of the message.</param>
/// <param name="Term">Its term, if the receiver follows the sender in that term; otherwise zero.</param>
internal readonly record struct ArrivalReport(GroupId Group, Term Term)
{
    /// <returns><see langword="null"/> if the frame is malformed.</returns>
    public static ArrivalReport? Read(in Frame frame)
    {
        var fields = new FieldReader(frame.Body);
        var term = new Term(fields.Number(1));
        return fields.IsAtEnd ? new ArrivalReport(frame.Route.Group, term) : null;
    }

    public ReadOnlySpan<byte> Write(FrameWriter frames) => Body.Write(
        frames, FrameKind.PeerMessage, 0, new Protocol.ArrivalReport { Term = Term.Value },
        new Route(ServiceId.Arrivals, Group));
}
