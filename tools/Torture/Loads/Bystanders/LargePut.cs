using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>Puts 1 MB. Its pause is long, because a full log makes each member write a snapshot.</summary>
internal sealed class LargePut(Target target) : GrpcBystander("large-put", TimeSpan.FromSeconds(5), target)
{
    private static readonly PutRequest _put = new()
    {
        Key = LoadStore.Scratch("bystander/large"),
        Value = ByteString.CopyFrom(new byte[LoadStore.LargeBytes]),
    };

    protected override Task RunRoundAsync() => CallAsync("/etcdserverpb.KV/Put", _put, PutResponse.Parser);
}
