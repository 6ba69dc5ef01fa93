using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>
/// Runs operations in a fixed number of shards. Each shard has a client of its own, with its own leader and session.
/// </summary>
/// <param name="platform">The Clerk's platform.</param>
/// <param name="options">The options for the clients, with the group of the store.</param>
/// <param name="first">The first map.</param>
/// <param name="connections">The connections, which lead only to stores with this number of shards.</param>
internal sealed class ShardClients(
    NodePlatform platform, ClerkOptions options, ShardMap first, ShardConnections connections)
{
    private readonly GroupClient?[] _clients = new GroupClient?[first.Shards.Count];
    private readonly ShardKeys _keys = new(first.Shards.Count);

    /// <summary>The newest known map.</summary>
    public ShardMap Map { get; private set; } = first;

    /// <summary>How many requests were retried. Any thread may ask.</summary>
    public long Retries => _clients.Sum(client => client?.Attempts.Retries ?? 0);

    /// <summary>Takes a map if it is newer, so that the clients find shards that have moved.</summary>
    public void Follow(ShardMap map)
    {
        if (map.Version <= Map.Version)
            return;
        Map = map;
        for (var shard = 1; shard <= _clients.Length; shard++)
            _clients[shard - 1]?.Attempts.Servers.Replace(ServersOf(shard));
    }

    /// <summary>Runs an operation in its shard, or a list of keys or leases in all shards.</summary>
    public Task<Ending> RunAsync(ClerkOperation operation, CancellationToken callers)
    {
        var request = operation.Request;
        if (ShardKeys.ReadsAllShards(request))
            return ReadAllAsync(operation, callers);
        if (_keys.Find(request, out var problem) is not { } shard)
            return Task.FromResult<Ending>(ClerkFailures.Rejected(request, KvResult.Rejected(problem!)));
        if (request.Operation == KvOperation.GrantLease)
            operation = operation with { Request = WithIdIn(shard, request) };
        return ClientOf(shard).RunAsync(operation, callers);
    }

    /// <summary>Ends the operations in all shards, and closes their sessions and connections.</summary>
    public async Task CloseAsync()
    {
        // All at once, because each shard that does not answer takes its own timeout.
        var closings = _clients.OfType<GroupClient>().Select(CloseAsync).ToArray();
        foreach (var closing in closings)
            await closing;
    }

    private static async Task CloseAsync(GroupClient client)
    {
        await client.StopAsync();
        client.Dispose();
    }

    private static ClerkOperation AtRevisionOf(int shard, ClerkOperation operation) =>
        operation.Request.Range is { ShardRevisions: { } revisions } range
            ? operation with { Request = KvRequest.Scan(range with { Revision = revisions[shard - 1] }) }
            : operation;

    /// <summary>A store chooses odd ids. The cache asks for an even one to mark an entry that does not slide.</summary>
    private KvRequest WithIdIn(int shard, KvRequest grant)
    {
        var isOdd = grant.Lease == 0 || long.IsOddInteger(grant.Lease);
        return grant with { Lease = ShardLeases.IdIn(shard, _clients.Length, platform.Entropy.NextUInt64(), isOdd) };
    }

    private async Task<Ending> ReadAllAsync(ClerkOperation operation, CancellationToken callers)
    {
        Task<Ending>[] reads =
        [
            .. Enumerable.Range(1, _clients.Length)
                .Select(shard => ClientOf(shard).RunAsync(AtRevisionOf(shard, operation), callers)),
        ];
        var parts = new List<KvResult>();
        foreach (var read in reads)
        {
            var ending = await read;
            if (ending.Failure is not null)
                return ending;
            parts.Add(ending.Result);
        }

        var whole = new KvResult(KvStatus.Ok) { IsStale = operation.Consistency == ReadConsistency.Stale };
        return operation.Request is { Operation: KvOperation.Scan, Range: { } range }
            ? whole with { Page = ShardPages.Merge(parts, range.Limit) }
            : whole with { Leases = [.. parts.SelectMany(part => part.Leases ?? []).OrderBy(lease => lease.Id)] };
    }

    private GroupClient ClientOf(int shard) => _clients[shard - 1] ??= Open(shard);

    private GroupClient Open(int shard)
    {
        var own = options with { Group = ShardMap.GroupOf(options.Group, shard), Endpoints = ServersOf(shard) };
        own.Validate();
        return new GroupClient(platform, own, address => connections.To(address, own.Group));
    }

    /// <summary>
    /// First the nodes that should have the shard, then the others, because it may still be on its way.
    /// </summary>
    private IReadOnlyList<string> ServersOf(int shard) =>
    [
        .. Map.Nodes.OrderBy(node => Map.Shards[shard - 1].Contains(node.Id) ? 0 : 1).Select(node => node.Address)
            .Distinct(),
    ];
}
