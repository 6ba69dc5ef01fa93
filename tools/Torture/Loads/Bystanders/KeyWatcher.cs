using RaftKv.Etcd.Protocol;
using RaftKv.Torture.Processes;

namespace RaftKv.Torture.Loads;

/// <summary>Watches a short key. In each round, it puts that key and waits for the event.</summary>
internal sealed class KeyWatcher(Target target) : GrpcBystander("watcher", TimeSpan.FromSeconds(0.5), target)
{
    private readonly PutRequest _put = new() { Key = LoadStore.Scratch("bystander/watched") };
    private GrpcClient.Stream<WatchResponse>? _watch;

    public override async Task OpenAsync()
    {
        _watch = await OpenStreamAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
        await _watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = _put.Key } });
        await ReadAsync();
    }

    protected override async Task RunRoundAsync()
    {
        var revision = (await CallAsync("/etcdserverpb.KV/Put", _put, PutResponse.Parser)).Header.Revision;
        if ((await ReadAsync()).Events is not [var change] || change.Kv.ModRevision != revision)
            throw new IOException($"the next event is not that of revision {revision}");
    }

    private async Task<WatchResponse> ReadAsync()
    {
        var response = await _watch!.ReadAsync() ?? throw new IOException("the stream has ended");
        return response.Canceled ? throw new IOException($"the watch is cancelled: {response.CancelReason}") : response;
    }
}
