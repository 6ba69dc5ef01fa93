using Google.Protobuf;
using RaftKv.Etcd.Calls;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A call without a network. It keeps the first response.</summary>
internal sealed class OneRequest(IMessage? request, string? certificate = null) : Call
{
    public IMessage? Response { get; private set; }

    public override string? Token => null;

    public override string? CertificateName => certificate;

    public override string Peer => "host:1";

    public override bool RequiresLeader => false;

    public override void Write(IMessage response) => Response ??= response;

    public override ValueTask FlushAsync() => default;

    protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser)
    {
        (var first, request) = (request, null);
        return new(first);
    }
}
