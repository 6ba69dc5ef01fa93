using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// Knows whether a Clerk's store has shards, and how many. The nodes of a sharded store refuse the first operation with
/// the map, so a store without shards gets no question.
/// </summary>
/// <param name="platform">The Clerk's platform.</param>
/// <param name="options">The Clerk's options.</param>
/// <param name="loop">The Clerk's loop.</param>
/// <param name="store">The client of the store's group, which is asked for the map.</param>
internal sealed class ShardRouter(NodePlatform platform, ClerkOptions options, ClerkLoop loop, GroupClient store)
{
    private ShardClients? _shards;
    private Task _formerClosed = Task.CompletedTask;
    private long _formerRetries;
    private bool _isAskingForMap;

    /// <summary>Whether the store is known to have shards. Any thread may ask.</summary>
    public bool IsSharded => _shards is not null;

    /// <summary>The number of shards; 0 unless <see cref="IsSharded"/>. Any thread may ask.</summary>
    public int ShardCount => _shards?.Map.Shards.Count ?? 0;

    /// <summary>How many requests to shards were retried. Any thread may ask.</summary>
    public long Retries => _formerRetries + (_shards?.Retries ?? 0);

    /// <summary>Asks the next server for the map; <see langword="null"/> if the store has no shards.</summary>
    public Task<ShardMap?> GetMapAsync() => loop.RunAsync(async () =>
    {
        store.Attempts.MoveOn();
        var operation = new ClerkOperation(0, KvRequest.Get(ShardMap.Key)) { Consistency = ReadConsistency.Stale };
        var failure = (await store.RunAsync(operation, CancellationToken.None)).Failure;
        return TryLearnMap(failure) ? _shards?.Map : failure is null ? null : throw failure;
    });

    /// <summary>Takes the map from the answer of a server.</summary>
    /// <returns>Whether the answer has a map.</returns>
    public bool TryLearnMap(Exception? failure)
    {
        if (failure is not KvRejectedException refused
            || ShardMap.InRefusal(refused.Refusal, refused.Found) is not { } map)
            return false;
        Learn(map);
        return true;
    }

    /// <summary>Runs an operation in the shards, or in the store that replaces them meanwhile.</summary>
    public async Task<Ending> RunAsync(ClerkOperation operation, CancellationToken callers)
    {
        // The operation may have waited for the map. A client that it opened after the end would never be closed.
        while (!store.Closing.IsCancellationRequested)
        {
            var shards = _shards;
            var ending = await (shards?.RunAsync(operation, callers) ?? store.RunAsync(operation, callers));
            var isReplaced = shards != _shards && !store.Closing.IsCancellationRequested;
            if (isReplaced && ending.Failure?.InnerException is ObjectDisposedException)
                return ClerkFailures.OutcomeUnknown(operation.Request, "the store has another number of shards now");
            var mustRepeat = shards is null
                ? TryLearnMap(ending.Failure)
                : isReplaced && ending.Failure is ObjectDisposedException;
            if (!mustRepeat)
                return ending;
        }

        return new ObjectDisposedException(nameof(Clerk));
    }

    /// <summary>Ends the operations in all shards, and closes their sessions and connections.</summary>
    public async Task CloseAsync()
    {
        if (_shards is not null)
            await _shards.CloseAsync();
        await _formerClosed;
    }

    private static async Task CloseLaterAsync(ShardClients former, Task earlier)
    {
        // The news may come from one of the connections that are to be closed.
        await Task.Yield();
        await former.CloseAsync();
        await earlier;
    }

    /// <param name="map">The map of a server; <see langword="null"/>: its store has no shards.</param>
    private void Learn(ShardMap? map)
    {
        if (_shards is { } former && former.Map.Shards.Count != map?.Shards.Count)
        {
            _shards = null;
            _formerRetries += former.Retries + 1;
            _formerClosed = CloseLaterAsync(former, _formerClosed);
        }

        if (map is null)
            return;
        store.Attempts.Servers.Learn(new KvMembers(map.Version, [.. map.Addresses]), hasLeader: true);
        _shards ??= Open(map);
        _shards.Follow(map);
    }

    private ShardClients Open(ShardMap map)
    {
        var check = new ShardCountCheck(options.Group, map.Shards.Count, Learn);
        var self = options.CreateIdentity() with { Check = check };
        var connections = new ShardConnections(
            address => new RpcChannel(platform, self, address, NodeId.None, options.Rpc, options.Group));
        return new ShardClients(platform, options with { RoundFailed = AskForMap }, map, connections);
    }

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
