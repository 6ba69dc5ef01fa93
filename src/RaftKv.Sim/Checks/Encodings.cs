using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Wire;

namespace RaftKv.Sim.Checks;

/// <summary>Decodes what was encoded, and compares. A field that is only a hint could get lost unnoticed.</summary>
internal static class Encodings
{
    private const string Property = "a message arrives as it was sent";

    public static void Check(in Message sent)
    {
        var frame = MessageCodec.Write(new FrameWriter(), sent);
        if (!MessageCodec.TryRead(frame[Frame.HeaderBytes..], out var received, out var error))
            throw new InvariantViolationException(Property, $"{sent} cannot be read: {error}");
        if (WithoutPayload(received) != WithoutPayload(sent))
            throw new InvariantViolationException(Property, $"{sent} arrives as {received}");
    }

    public static void Check(KvCommand sent)
    {
        _ = CommandCodec.TryWrite(new FrameWriter(), 1, sent, out var frame, out _);
        var problem = CommandCodec.Read(frame[Frame.HeaderBytes..], int.MaxValue, out var received);
        Require(problem?.Text ?? Text(received!), Text(sent));
    }

    /// <summary>The log does not mark the commands of the etcd API, but only they hide internal keys.</summary>
    public static void CheckLogged(KvCommand logged)
    {
        var request = logged.Request with { IsOfEtcd = AllKeysRules.HasHidingRange(logged.Request) };
        Check(logged with { Request = request, Parts = CommandParts.None });
    }

    public static void Check(KvCommand sent, KvResult result)
    {
        Check(sent);
        var frame = ReplyCodec.Write(new FrameWriter(), 1, new KvReply(result));
        var isRead = ReplyCodec.TryRead(frame[Frame.HeaderBytes..], out var reply, out var error);
        Require(isRead ? CallText.Of(reply!.Result) : error!, CallText.Of(result));
    }

    /// <summary>A session keeps a result in this form for a retry.</summary>
    public static void CheckStored(KvResult result)
    {
        var bytes = KvResultCodec.Encode(result);
        var reader = new SpanReader(bytes, "result");
        Require(CallText.Of(KvResultCodec.Read(ref reader, bytes)), CallText.Of(result));
    }

    /// <summary>The checks of the logs and of the states compare the payloads.</summary>
    private static Message WithoutPayload(in Message message) => message.Kind switch
    {
        MessageKind.AppendEntries => new(
            message.From, message.To, message.Term, message.Number, message.AppendEntries with { Entries = default }),
        MessageKind.InstallSnapshot => default,
        _ => message,
    };

    /// <summary>The leader adds the time and the limits.</summary>
    private static string Text(KvCommand command) =>
        Convert.ToHexString(KvCommandCodec.Encode(command with { TimeMs = 0, Limits = KvLimits.Default }));

    private static void Require(string received, string sent)
    {
        if (received != sent)
            throw new InvariantViolationException(Property, $"it arrives as {CallText.Difference(received, sent)}");
    }
}
