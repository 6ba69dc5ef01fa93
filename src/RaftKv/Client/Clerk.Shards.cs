using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Client;

// A sharded store. Its nodes answer the first operation with the map, and then each shard has a Clerk of its own.
public sealed partial class Clerk
{
    private ShardRouter? _shards;
    private ShardConnections? _connections;
    private bool _isAskingForMap;

    /// <summary>The group of the store.</summary>
    internal GroupId Group => _options.Group;

    /// <summary>Waits a little before a question is repeated.</summary>
    internal Task PauseAsync(CancellationToken cancellationToken) =>
        Task.Delay(_options.AttemptTimeout / 10, _platform.Time, cancellationToken);

    /// <summary>Replaces the endpoints.</summary>
    internal void TryServers(IReadOnlyList<string> servers) => _servers.Replace(servers);

    /// <summary>Creates a Clerk for another group of the same cluster.</summary>
    internal Clerk For(GroupId group, IReadOnlyList<string>? servers = null) => new(
        _platform,
        _options with { Group = group, Endpoints = servers ?? _servers.Addresses, Observer = null },
        Open);

    /// <summary>
    /// Asks a server for the map of a sharded store; <see langword="null"/> if the store has no shards. There may be a
    /// newer map that this server does not know yet.
    /// </summary>
    /// <exception cref="ClerkException">No server answers.</exception>
    public Task<ShardMap?> GetShardMapAsync() => OnLoopAsync(async () =>
    {
        _leader.MoveOn(_leader.Current, null);
        var operation = new ClerkOperation(0, KvRequest.Get(ShardMap.Key)) { Consistency = ReadConsistency.Stale };
        var failure = (await EndAsync(operation, CancellationToken.None)).Failure;
        return LearnShards(failure) ? _shards!.Map : failure is null ? null : throw failure;
    });

    /// <summary>Takes the map of a sharded store from the answer of a server.</summary>
    /// <returns>Whether there was one.</returns>
    private bool LearnShards(Exception? failure)
    {
        if (failure is not KvRejectedException { Refusal.Reason: KvReason.Sharded, Found: { } found }
            || ShardMap.Decode(found) is not { } map)
            return false;
        _servers.Learn(new KvMembers(map.Version, [.. map.Nodes.Select(node => node.Address)]), hasLeader: true);
        _shards ??= new ShardRouter(map, OpenShard);
        _shards.Learn(map);
        return true;
    }

    private Clerk OpenShard(int shard, IReadOnlyList<string> servers)
    {
        _connections ??= new ShardConnections(address => Open(_platform, address, _options));
        var options = _options with
        {
            Group = ShardMap.GroupOf(_options.Group, shard),
            Endpoints = servers,
            Observer = new ShardObserver(this),
        };
        return new Clerk(_platform, options, (_, address, with) => _connections.To(address, with.Group));
    }

    private static async Task<Ending> EndInShardsAsync(
        ShardRouter shards, ClerkOperation operation, CancellationToken callers)
    {
        var request = operation.Request;
        if (request is { Operation: KvOperation.Scan, Range: { Single: null, Revision: 0 } range })
        {
            Task<Ending>[] scans = [.. shards.All().Select(shard => shard.EndAsync(operation, callers))];
            var pages = new List<KvPage>();
            foreach (var scan in scans)
            {
                if ((await scan).Failure is { } failure)
                    return failure;
                pages.Add((await scan).Result.Page!);
            }

            return new KvResult(KvStatus.Ok) { Page = ShardPages.Merge(pages, range.Limit) };
        }

        return shards.Find(request, out var problem) is { } clerk
            ? await clerk.EndAsync(operation, callers)
            : Rejected(request, KvResult.Rejected(problem!));
    }

    /// <summary>Looks for a newer map, because a shard may have moved to nodes that its Clerk does not know.</summary>
    private async void AskForMap()
    {
        if (_isAskingForMap || _closing.IsCancellationRequested)
            return;
        _isAskingForMap = true;
        try
        {
            await GetShardMapAsync();
        }
        catch (Exception failure) when (failure is ClerkException or ObjectDisposedException)
        {
            // The next retry asks again.
        }

        _isAskingForMap = false;
    }

    /// <summary>Observes the Clerk of a shard. The owner reports beginnings and ends itself.</summary>
    private sealed class ShardObserver(Clerk owner) : IClerkObserver
    {
        public void Retrying(ClerkOperation operation, string problems)
        {
            owner._options.Observer?.Retrying(operation, problems);
            owner.AskForMap();
        }

        public void Invoked(ClerkOperation operation)
        {
        }

        public void Completed(ClerkOperation operation, in KvResult result)
        {
        }

        public void Failed(ClerkOperation operation, string reason)
        {
        }

        public void Unknown(ClerkOperation operation, string reason)
        {
        }
    }
}
