using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>Two owners of a lock. In each round, one of them waits for it, and the other unlocks it.</summary>
internal sealed class LockHandover(Target target) : GrpcBystander("lock", TimeSpan.FromSeconds(1), target)
{
    private const string LockName = "bystander/lock";

    private readonly RangeRequest _owners = new()
    {
        Key = LoadStore.Scratch($"{LockName}/"),
        RangeEnd = LoadStore.Scratch($"{LockName}0"),
        CountOnly = true,
    };

    private ByteString _heldKey = ByteString.Empty;
    private long _lease;

    public override async Task OpenAsync() => _heldKey = await LockAsNextOwnerAsync();

    protected override async Task RunRoundAsync()
    {
        var next = LockAsNextOwnerAsync();
        while (!next.IsCompleted && await CountOwnersAsync() < 2)
            await Task.Delay(millisecondsDelay: 10);
        if (next.IsCompletedSuccessfully)
            throw new IOException("both owners hold the lock");
        await CallAsync("/v3lockpb.Lock/Unlock", new UnlockRequest { Key = _heldKey }, UnlockResponse.Parser);
        _heldKey = await next;
    }

    private async Task<long> CountOwnersAsync() =>
        (await CallAsync("/etcdserverpb.KV/Range", _owners, RangeResponse.Parser)).Count;

    private async Task<ByteString> LockAsNextOwnerAsync()
    {
        _lease = _lease == 1 ? 2 : 1;
        var request = new LockRequest { Name = LoadStore.Scratch(LockName), Lease = _lease };
        return (await CallAsync("/v3lockpb.Lock/Lock", request, LockResponse.Parser)).Key;
    }
}
