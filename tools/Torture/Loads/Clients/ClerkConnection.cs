using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Torture.Loads;

/// <summary>Sends commands, or an administrator's requests, to a node's own port, as a Clerk does.</summary>
internal sealed class ClerkConnection : LoadConnection
{
    /// <summary>Only a successful reply is longer.</summary>
    private const int LongestDecodedBytes = 4096;

    private readonly FrameWriter _writer = new();
    private readonly FrameReader _reader = new(Frame.DefaultMaxBodyBytes);
    private ulong _correlation;

    public ClerkConnection(Target target, Behaviour behaviour, Answers answers)
        : base(target.Port, behaviour, answers) =>
        Queue(new RpcIdentity(RaftKvClient.DefaultClusterId, NodeId.None).Introduce(NodeId.None).Write(_writer));

    /// <summary>The last reply that was short enough to be decoded.</summary>
    public KvReply? LastReply { get; private set; }

    protected override void Write(IReadOnlyList<IMessage> requests)
    {
        var request = requests.Single();
        var service = request is Wire.Protocol.Administration ? ServiceId.Administration : ServiceId.KeyValue;
        Queue(Body.Write(_writer, FrameKind.Request, ++_correlation, request, new Route(service, default)));
    }

    protected override void Parse(ReadOnlySpan<byte> bytes)
    {
        while (_reader.TryRead(ref bytes, out var frame))
        {
            if (frame.Kind == FrameKind.HelloReply)
            {
                IsOpen = true;
                continue;
            }

            Answers.Bytes += frame.Body.Length;
            EndCall(EndOf(frame));
        }
    }

    private string EndOf(in Frame frame)
    {
        if (frame.Kind == FrameKind.Rejection)
            return ReplyCodec.TryReadRejection(frame.Body, out var why, out var unreadable) ? why.Reason : unreadable;
        if (frame.Body.Length > LongestDecodedBytes)
            return Answers.Ok;
        if (!ReplyCodec.TryRead(frame.Body, out var reply, out var error))
            return error;
        LastReply = reply;
        // Numbers would make each end a different one.
        var detail = string.Concat((reply.Detail ?? "").Where(letter => !char.IsAsciiDigit(letter)));
        return reply.Status == KvStatus.Ok ? Answers.Ok : $"{reply.Status}: {detail}";
    }
}
