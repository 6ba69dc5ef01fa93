using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Loads;

/// <summary>Watches a key. In each round, it puts values of several sizes, and waits for each event.</summary>
/// <remarks>It puts at the leader, so that it measures the events. <see cref="LargePut"/> measures uploads.</remarks>
internal sealed class KeyWatcher(Target target, Func<PutRequest, Task<PutResponse>> putAtLeader)
    : GrpcBystander("watcher", TimeSpan.FromSeconds(0.5), target)
{
    /// <summary>A flag, a pod of Kubernetes, and a long manifest.</summary>
    private static readonly int[] _sizes = [0, 6_000, 40_000];

    private readonly ByteString _key = LoadStore.Scratch("bystander/watched");
    private GrpcClient.Stream<WatchResponse>? _watch;

    public override async Task OpenAsync()
    {
        _watch = await OpenStreamAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
        await _watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = _key } });
        await ReadAsync();
    }

    protected override async Task RunRoundAsync()
    {
        foreach (var bytes in _sizes)
            await PutAndWaitAsync(new PutRequest { Key = _key, Value = ByteString.CopyFrom(new byte[bytes]) });
    }

    private async Task PutAndWaitAsync(PutRequest put)
    {
        var revision = (await putAtLeader(put)).Header.Revision;
        if ((await ReadAsync()).Events is not [var change] || change.Kv.ModRevision != revision)
            throw new IOException($"the next event is not that of revision {revision}");
    }

    private async Task<WatchResponse> ReadAsync()
    {
        var response = await _watch!.ReadAsync() ?? throw new IOException("the stream has ended");
        return response.Canceled ? throw new IOException($"the watch is cancelled: {response.CancelReason}") : response;
    }
}
