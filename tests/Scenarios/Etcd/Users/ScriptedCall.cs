using Google.Protobuf;
using RaftKv.Etcd.Calls;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A call without a network that has one request, and keeps all responses.</summary>
internal sealed class ScriptedCall(IMessage? request, string? certificate = null, string? token = null) : Call
{
    public List<IMessage> Responses { get; } = [];

    public override string? Token => token;

    public override string? CertificateName => certificate;

    public override bool RequiresLeader => false;

    public override void Write(IMessage response) => Responses.Add(response);

    public override ValueTask FlushAsync() => default;

    protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser)
    {
        var first = request;
        request = null;
        return new(first);
    }
}
