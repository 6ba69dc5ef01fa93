using System.ComponentModel;
using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Describes frames as text for traces.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FrameText
{
    /// <summary>Describes the frames in <paramref name="bytes"/>, which must start with a complete frame.</summary>
    public static string Describe(ReadOnlySpan<byte> bytes)
    {
        var reader = new FrameReader(Frame.DefaultMaxBodyBytes);
        var frames = new List<string>();
        while (reader.TryRead(ref bytes, out var frame))
            frames.Add(Describe(frame));
        if (reader.Error is { } error)
            frames.Add(error);
        return string.Join("; ", frames);
    }

    private static string Describe(in Frame frame) => frame.Kind switch
    {
        FrameKind.PeerMessage when frame.Route.Service == ServiceId.Arrivals => $"{ArrivalReport.Read(frame)}",
        FrameKind.PeerMessage when frame.Route.Service == ServiceId.HeapReports => $"{HeapReport.Read(frame)}",
        FrameKind.PeerMessage when frame.Route.Service == ServiceId.Reports => DiskReport.Read(frame) is { } disk
            ? FormattableString.Invariant($"disk report: surplus {disk.SurplusBytes}, shortage {disk.Shortage}")
            : "a malformed disk report",
        FrameKind.PeerMessage when frame.Route.Service == ServiceId.Commands =>
            $"{frame.Route.Group}: {CommandMessage.Read(frame)?.ToString() ?? "a malformed message about a command"}",
        FrameKind.PeerMessage => MessageCodec.TryRead(frame.Body, out var message, out var error)
            ? frame.Route.Group == GroupId.First ? $"{message}" : $"{frame.Route.Group}: {message}"
            : error,
        FrameKind.Request when frame.Route.Service != ServiceId.KeyValue =>
            $"#{frame.Correlation} service {frame.Route.Service.Value}",
        FrameKind.Request => CommandCodec.TryRead(frame.Body, int.MaxValue, out var command, out var error)
            ? $"#{frame.Correlation} {$"{command.Operation} {command.Key}".TrimEnd()}, client {command.ClientId} "
              + $"request {command.RequestId}"
            : error,
        // A response does not name its service, and only those of the store have a status.
        FrameKind.Response => ReplyCodec.TryRead(frame.Body, out var reply, out _)
            ? $"#{frame.Correlation} {reply.Status}"
            : $"#{frame.Correlation} response",
        FrameKind.Rejection => $"#{frame.Correlation} rejected",
        _ => frame.Kind.ToString(),
    };
}
