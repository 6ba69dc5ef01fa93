using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// Sends the operations of a Clerk to the shards of a store. The nodes of a sharded store answer the first operation
/// with the map. From then on, each shard has a client of its own, with its own leader and session.
/// </summary>
/// <param name="platform">The Clerk's platform.</param>
/// <param name="options">The Clerk's options.</param>
/// <param name="loop">The Clerk's loop.</param>
/// <param name="store">The client of the store's group, which is asked for the map.</param>
/// <param name="connect">Opens a connection to an address. All shards share it.</param>
internal sealed class ShardRouter(
    NodePlatform platform, ClerkOptions options, ClerkLoop loop, GroupClient store, Func<string, RpcChannel> connect)
{
    private readonly ShardConnections _connections = new(connect);
    private GroupClient?[] _clients = [];
    private ShardKeys? _keys;

    /// <summary>The newest known map. Only the nodes in it can change.</summary>
    private ShardMap? _map;
    private bool _isAskingForMap;

    /// <summary>Whether the store is known to have shards.</summary>
    public bool IsSharded => _map is not null;

    /// <summary>Asks the next server for the map; <see langword="null"/> if the store has no shards.</summary>
    public Task<ShardMap?> GetMapAsync() => loop.RunAsync(async () =>
    {
        store.Attempts.MoveOn();
        var operation = new ClerkOperation(0, KvRequest.Get(ShardMap.Key)) { Consistency = ReadConsistency.Stale };
        var failure = (await store.RunAsync(operation, CancellationToken.None)).Failure;
        return TryLearnMap(failure) ? _map : failure is null ? null : throw failure;
    });

    /// <summary>Takes the map from the answer of a server, so that the clients find shards that have moved.</summary>
    /// <returns>Whether the answer has a map.</returns>
    public bool TryLearnMap(Exception? failure)
    {
        if (failure is not KvRejectedException { Refusal.Reason: KvReason.Sharded, Found: { } found }
            || ShardMap.Decode(found) is not { } map)
            return false;
        store.Attempts.Servers.Learn(
            new KvMembers(map.Version, [.. map.Nodes.Select(node => node.Address).Distinct()]), hasLeader: true);
        if (_map is null)
            (_clients, _keys) = (new GroupClient?[map.Shards.Count], new ShardKeys(map.Shards.Count));
        else if (map.Version <= _map.Version)
            return true;
        _map = map;
        for (var shard = 1; shard <= _clients.Length; shard++)
            _clients[shard - 1]?.Attempts.Servers.Replace(ServersOf(shard));
        return true;
    }

    /// <summary>Runs an operation in its shard, or a scan in all shards. The map must be known.</summary>
    public async Task<Ending> RunAsync(ClerkOperation operation, CancellationToken callers)
    {
        // The operation may have waited for the map. A client that it opened now would never be closed.
        if (store.Closing.IsCancellationRequested)
            return new ObjectDisposedException(nameof(Clerk));

        var request = operation.Request;
        if (request is { Operation: KvOperation.Scan, Range: { Single: null, Revision: 0 } range })
        {
            Task<Ending>[] scans =
                [.. Enumerable.Range(1, _clients.Length).Select(each => ClientOf(each).RunAsync(operation, callers))];
            var pages = new List<KvPage>();
            foreach (var scan in scans)
            {
                if ((await scan).Failure is { } failure)
                    return failure;
                pages.Add((await scan).Result.Page!);
            }

            return new KvResult(KvStatus.Ok)
            {
                Page = ShardPages.Merge(pages, range.Limit),
                IsStale = operation.Consistency == ReadConsistency.Stale,
            };
        }

        return _keys!.Find(request, out var problem) is { } shard
            ? await ClientOf(shard).RunAsync(operation, callers)
            : ClerkFailures.Rejected(request, KvResult.Rejected(problem!));
    }

    /// <summary>Ends the operations in all shards, and closes their sessions and connections.</summary>
    public async Task CloseAsync()
    {
        foreach (var client in _clients.OfType<GroupClient>().ToArray())
        {
            await client.StopAsync();
            client.Dispose();
        }
    }

    private GroupClient ClientOf(int shard) => _clients[shard - 1] ??= Open(shard);

    private GroupClient Open(int shard)
    {
        var own = options with
        {
            Group = ShardMap.GroupOf(options.Group, shard),
            Endpoints = ServersOf(shard),
            RoundFailed = AskForMap,
        };
        own.Validate();
        return new GroupClient(platform, own, address => _connections.To(address, own.Group));
    }

    /// <summary>
    /// First the nodes that should have the shard, then the others, because it may still be on its way.
    /// </summary>
    private IReadOnlyList<string> ServersOf(int shard) =>
    [
        .. _map!.Nodes.OrderBy(node => _map.Shards[shard - 1].Contains(node.Id) ? 0 : 1).Select(node => node.Address)
            .Distinct(),
    ];

    /// <summary>Looks for a newer map, because a shard may have moved to nodes that its client does not know.</summary>
    private async void AskForMap()
    {
        if (_isAskingForMap || store.Closing.IsCancellationRequested)
            return;
        _isAskingForMap = true;
        try
        {
            await GetMapAsync();
        }
        catch (Exception failure) when (failure is ClerkException or ObjectDisposedException)
        {
            // The next retry asks again.
        }

        _isAskingForMap = false;
    }
}
