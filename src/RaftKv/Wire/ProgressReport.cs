using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;

namespace RaftKv.Wire;

/// <summary>Tells a client which of its unanswered requests are only slow. The lists are ascending.</summary>
/// <param name="ReceivesAfter">
/// The last whole request, if bytes have arrived since the last report. So all later requests are moving up.
/// </param>
/// <param name="Advancing">The requests that no other server would answer sooner.</param>
/// <param name="Following">The requests that wait at a follower which hears its leader.</param>
internal sealed record ProgressReport(ulong? ReceivesAfter, ulong[] Advancing, ulong[] Following)
{
    private static readonly MessageParser<Protocol.ProgressReport> _parser =
        Protocol.ProgressReport.Parser.WithDiscardUnknownFields(true);

    /// <summary>The server's address, as the members know it. The client may have dialled another name.</summary>
    public string Address { get; init; } = "";

    /// <summary>Decodes the body of a frame.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> body, [NotNullWhen(true)] out ProgressReport? report, [NotNullWhen(false)] out string? error)
    {
        report = null;
        if (!Body.TryParse(_parser, body, out var parsed, out error))
            return false;
        report = new ProgressReport(
            parsed.HasReceivesAfter ? parsed.ReceivesAfter : null, Sums(parsed.Advancing), Sums(parsed.Following))
        {
            Address = parsed.Address,
        };
        return true;
    }

    /// <summary>Creates the frame.</summary>
    public ReadOnlySpan<byte> Write(FrameWriter frames)
    {
        var message = new Protocol.ProgressReport
        {
            Address = Address,
            Advancing = { Distances(Advancing) },
            Following = { Distances(Following) },
        };
        if (ReceivesAfter is { } last)
            message.ReceivesAfter = last;
        return Body.Write(frames, FrameKind.Progress, 0, message);
    }

    /// <summary>A distance mostly takes one byte, which matters on the narrow links that need reports.</summary>
    private static IEnumerable<ulong> Distances(ulong[] numbers) =>
        numbers.Select((number, i) => i == 0 ? number : number - numbers[i - 1]);

    private static ulong[] Sums(IEnumerable<ulong> distances)
    {
        var numbers = distances.ToArray();
        for (var i = 1; i < numbers.Length; i++)
            numbers[i] = unchecked(numbers[i - 1] + numbers[i]);
        return numbers;
    }
}
