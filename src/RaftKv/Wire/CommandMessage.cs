using Google.Protobuf;
using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>A message between two replicas of a user's state machine, about one command.</summary>
/// <param name="Term">The term of the leader that gets or sends the message.</param>
internal closed record CommandMessage(Term Term)
{
    private const int LongestReason = 300;

    /// <returns><see langword="null"/> if the frame is malformed.</returns>
    public static CommandMessage? Read(in Frame frame)
    {
        if (!Body.TryParse(Protocol.CommandMessage.Parser, frame.Body, out var message, out _))
            return null;
        var term = new Term(message.Term);
        return message switch
        {
            { Forward: { } forward } => new ForwardedCommand(term, forward.Number, forward.Command.Memory),
            { Placement: { } placement } when CommandPlacement.CanHave(placement.Status) => new CommandPlacement(
                term, placement.Number, (ProposalStatus)placement.Status, new LogIndex(placement.Index),
                placement.Reason.Length > 0 ? AsOneLine(placement.Reason) : null),
            { Unreadable: { } report } => new DroppedEntry(term, new LogIndex(report.Index), AsOneLine(report.Reason)),
            _ => null,
        };
    }

    /// <summary>Makes a user's text fit for a message and a log. It may quote a whole command.</summary>
    public static string AsOneLine(string reason) =>
        string.Concat(reason.EnumerateRunes().Take(LongestReason).Select(
            rune => System.Text.Rune.IsControl(rune) ? " " : rune.ToString()));

    public ReadOnlySpan<byte> Write(FrameWriter frames, GroupId group, IncarnationStamp stamp)
    {
        var message = ToProtocol();
        message.Term = Term.Value;
        return Body.Write(frames, FrameKind.PeerMessage, stamp.Bits, message, new Route(ServiceId.Commands, group));
    }

    protected abstract Protocol.CommandMessage ToProtocol();
}

/// <summary>A follower asks the leader of a term to append a command.</summary>
/// <param name="Term">That term. The leader of another one refuses.</param>
/// <param name="Number">The number of the request. Those of a node ascend, so that the leader can drop a copy.</param>
/// <param name="Command">The command.</param>
internal sealed record ForwardedCommand(Term Term, long Number, ReadOnlyMemory<byte> Command) : CommandMessage(Term)
{
    public override string ToString() => $"forwards command #{Number} to term {Term}";

    protected override Protocol.CommandMessage ToProtocol() =>
        new() { Forward = new() { Number = Number, Command = UnsafeByteOperations.UnsafeWrap(Command) } };
}

/// <summary>The answer to a <see cref="ForwardedCommand"/>: the place of its entry, or why there is none.</summary>
internal sealed record CommandPlacement(Term Term, long Number, ProposalStatus Status, LogIndex Index, string? Reason)
    : CommandMessage(Term)
{
    public static bool CanHave(int status) =>
        status is >= (int)ProposalStatus.Appended and <= (int)ProposalStatus.Refused;

    public override string ToString() => $"command #{Number} of term {Term}: {Status}, entry {Index}";

    protected override Protocol.CommandMessage ToProtocol() => new()
    {
        Placement = new() { Number = Number, Status = (int)Status, Index = Index.Value, Reason = Reason ?? "" },
    };
}

/// <summary>A follower tells its leader that it drops an entry, because its build cannot read it.</summary>
internal sealed record DroppedEntry(Term Term, LogIndex Index, string Reason) : CommandMessage(Term)
{
    public override string ToString() => $"cannot read entry {Index} from the leader of term {Term}";

    protected override Protocol.CommandMessage ToProtocol() =>
        new() { Unreadable = new() { Index = Index.Value, Reason = Reason } };
}
