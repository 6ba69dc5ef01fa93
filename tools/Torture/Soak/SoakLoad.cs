using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Soak;

/// <summary>One kind of client: what it does, and how often it begins that.</summary>
internal sealed record Activity(string Name, double PerSecond, int AtOnce, Func<CancellationToken, Task> RunAsync);

/// <summary>The clients of a soak. After <see cref="FillAsync"/>, the keys and values stay at about 40 MB.</summary>
/// <param name="ports">The client ports of the members.</param>
internal sealed class SoakLoad(IReadOnlyList<int> ports) : IDisposable
{
    private const int Batches = 100;
    private const int KeysPerBatch = 100;
    private const int LargeValues = 8;

    private static readonly ByteString _zeros = ByteString.CopyFrom(new byte[1_000_000]);

    private readonly GrpcClient[] _clients = [.. ports.Select(port => new GrpcClient($"127.0.0.1:{port}"))];
    private long _lastName;
    private long _compactTo;

    public IReadOnlyList<Activity> Activities =>
    [
        new("large transactions", 4, 2, end => PutBatchAsync(Random.Shared.Next(Batches), end)),
        new("large values", 0.5, 1, end => PutLargeAsync(Random.Shared.Next(LargeValues), end)),
        new("small transactions", 15, 4, CreateUpdateDeleteAsync),
        new("leases", 8, 2, UseLeaseAsync),
        new("passing watchers", 2, 4, PassingWatcherAsync),
        new("stalled watchers", 3, 45, StalledWatcherAsync),
        new("lists in pages", 0.1, 1, end => ListAsync("objects/", limit: 500, end)),
        new("whole lists", 0.2, 1, end => ListAsync($"objects/{Random.Shared.Next(10)}", limit: 0, end)),
        new("snapshots", 0.1, 1, SaveSnapshotAsync),
        new("compactions", 0.1, 1, CompactAsync),
    ];

    private GrpcClient Any => _clients[Random.Shared.Next(_clients.Length)];

    /// <summary>Brings the store to its size.</summary>
    /// <exception cref="TimeoutException">The members do not accept the writes.</exception>
    public async Task FillAsync(CancellationToken end)
    {
        for (var batch = 0; batch < Batches; batch++)
        {
            await Eventually.HoldsAsync("the members accept a write", async () =>
            {
                try
                {
                    await PutBatchAsync(batch, end);
                    if (batch < LargeValues)
                        await PutLargeAsync(batch, end);
                    return true;
                }
                catch (IOException)
                {
                    return false;
                }
            });
        }
    }

    public void Dispose() => Array.ForEach(_clients, client => client.Dispose());

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static ByteString EndOf(string prefix) => Bytes(prefix[..^1] + (char)(prefix[^1] + 1));

    private static RequestOp Put(string key, int bytes, long lease = 0) => new()
    {
        RequestPut = new PutRequest
        {
            Key = Bytes(key),
            Value = UnsafeByteOperations.UnsafeWrap(_zeros.Memory[..bytes]),
            Lease = lease,
        },
    };

    private static IAsyncEnumerable<WatchResponse> Watch(GrpcClient client, string prefix, CancellationToken end)
    {
        var create = new WatchCreateRequest { Key = Bytes(prefix), RangeEnd = EndOf(prefix), PrevKv = true };
        var request = new WatchRequest { CreateRequest = create };
        return client.StreamAsync("/etcdserverpb.Watch/Watch", request, WatchResponse.Parser, end);
    }

    private Task<TxnResponse> TransactAsync(IEnumerable<RequestOp> operations, CancellationToken end) =>
        Any.CallAsync("/etcdserverpb.KV/Txn", new TxnRequest { Success = { operations } }, TxnResponse.Parser, end);

    private Task<TxnResponse> PutBatchAsync(int batch, CancellationToken end) =>
        TransactAsync(Enumerable.Range(0, KeysPerBatch).Select(key => Put($"objects/{batch:d2}/{key:d2}", 3_000)), end);

    private Task<TxnResponse> PutLargeAsync(int number, CancellationToken end) =>
        TransactAsync([Put($"large/{number}", _zeros.Length)], end);

    /// <summary>The life of an object of Kubernetes, under a name that never returns.</summary>
    private async Task CreateUpdateDeleteAsync(CancellationToken end)
    {
        var key = $"pods/{Interlocked.Increment(ref _lastName)}";
        var created = await TransactAsync([Put(key, 500)], end);
        var unchanged = new Compare
        {
            Key = Bytes(key),
            Target = Compare.Types.CompareTarget.Mod,
            ModRevision = created.Header.Revision,
        };
        var update = new TxnRequest { Compare = { unchanged }, Success = { Put(key, 1_500) } };
        if (!(await Any.CallAsync("/etcdserverpb.KV/Txn", update, TxnResponse.Parser, end)).Succeeded)
            throw new InvalidDataException($"{key} has changed, although nobody else knows it.");
        await TransactAsync([new RequestOp { RequestDeleteRange = new() { Key = Bytes(key), PrevKv = true } }], end);
    }

    /// <summary>Half of the leases are revoked, and the others expire.</summary>
    private async Task UseLeaseAsync(CancellationToken end)
    {
        var request = new LeaseGrantRequest { TTL = 10 };
        var lease = (await Any.CallAsync("/etcdserverpb.Lease/LeaseGrant", request, LeaseGrantResponse.Parser, end)).ID;
        await TransactAsync(Enumerable.Range(0, 20).Select(key => Put($"events/{lease}/{key}", 200, lease)), end);
        var revoke = new LeaseRevokeRequest { ID = lease };
        if (Random.Shared.Next(2) == 0)
            await Any.CallAsync("/etcdserverpb.Lease/LeaseRevoke", revoke, LeaseRevokeResponse.Parser, end);
    }

    /// <summary>Connects, reads some changes, and leaves.</summary>
    private async Task PassingWatcherAsync(CancellationToken end)
    {
        using var client = new GrpcClient($"127.0.0.1:{ports[Random.Shared.Next(ports.Count)]}");
        await Watch(client, "pods/", end).Take(30).CountAsync(end);
    }

    /// <summary>Creates a watch of large changes, reads none of them, and leaves much later.</summary>
    private async Task StalledWatcherAsync(CancellationToken end)
    {
        var prefix = Random.Shared.Next(2) == 0 ? "objects/" : "large/";
        await using var responses = Watch(Any, prefix, end).GetAsyncEnumerator(end);
        await responses.MoveNextAsync();
        await Task.Delay(TimeSpan.FromSeconds(10), end);
    }

    private async Task ListAsync(string prefix, int limit, CancellationToken end)
    {
        var request = new RangeRequest { Key = Bytes(prefix), RangeEnd = EndOf(prefix), Limit = limit };
        var page = await Any.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser, end);
        request.Revision = page.Header.Revision;
        var missing = page.Count - page.Kvs.Count;
        while (page.More)
        {
            request.Key = Bytes(page.Kvs[^1].Key.ToStringUtf8() + '\0');
            page = await Any.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser, end);
            missing -= page.Kvs.Count;
        }

        if (missing != 0)
            throw new InvalidDataException($"A list of {prefix} lacks {missing} keys.");
    }

    /// <summary>Half of the clients give up in the middle.</summary>
    private async Task SaveSnapshotAsync(CancellationToken end)
    {
        var responses =
            Any.StreamAsync("/etcdserverpb.Maintenance/Snapshot", new SnapshotRequest(), SnapshotResponse.Parser, end);
        await responses.Take(Random.Shared.Next(2) == 0 ? 50 : int.MaxValue).CountAsync(end);
    }

    /// <summary>As Kubernetes does, compacts to the revision of the time before.</summary>
    private async Task CompactAsync(CancellationToken end)
    {
        var request = new CompactionRequest { Revision = _compactTo };
        _compactTo = (await TransactAsync([Put("compacted", 10)], end)).Header.Revision;
        if (request.Revision > 0)
            await Any.CallAsync("/etcdserverpb.KV/Compact", request, CompactionResponse.Parser, end);
    }
}
