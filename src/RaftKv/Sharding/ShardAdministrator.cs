using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Sharding;

/// <summary>
/// Changes which nodes have which shards. A change is one write: it replaces the map. After that, the leaders of the
/// shards carry it out, whether the administrator still runs or not. A shard stays where it is if a new node has too
/// little memory for it. The other shards move, and then the change throws a <see cref="KvRejectedException"/>.
/// </summary>
/// <param name="clerk">A Clerk of the store.</param>
public sealed class ShardAdministrator(Clerk clerk) : IAsyncDisposable
{
    private readonly Dictionary<int, Clerk> _shards = [];
    private Clerk? _controller;

    /// <summary>Reads the map.</summary>
    /// <exception cref="ClerkException">The controller does not answer, or the store has no shards.</exception>
    public async Task<ShardMap> ReadAsync(CancellationToken cancellationToken = default) =>
        ShardMap.Decode(await ReadBytesAsync(cancellationToken))!;

    /// <summary>Adds nodes and gives them their part of the shards. They must be running.</summary>
    /// <exception cref="KvRejectedException">Another node of the store has the address of one of them.</exception>
    public Task<ShardMap> JoinAsync(IReadOnlyList<ShardNode> nodes, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            map => ShardPlacement.Balance(map with
            {
                Nodes = RequireOwnAddresses(
                [
                    .. map.Nodes.Where(old => nodes.All(node => node.Id != old.Id)).Concat(nodes)
                        .OrderBy(node => node.Id),
                ]),
            }),
            shard: null,
            cancellationToken);

    /// <summary>Moves all shards away from nodes, so that they can be stopped.</summary>
    /// <exception cref="KvRejectedException">Too few nodes would be left.</exception>
    public async Task<ShardMap> LeaveAsync(IReadOnlyList<int> nodes, CancellationToken cancellationToken = default)
    {
        await ChangeAsync(
            map => ShardPlacement.Balance(map with
            {
                Nodes = [.. map.Nodes.Select(node => nodes.Contains(node.Id) ? node with { IsLeaving = true } : node)],
            }),
            shard: null,
            cancellationToken);
        await WriteAsync(
            map => map with { Nodes = [.. map.Nodes.Where(node => !node.IsLeaving || !nodes.Contains(node.Id))] },
            cancellationToken);
        // That map moves no shard, so a refusal can only concern another administrator.
        return await WaitAsync(cancellationToken);
    }

    /// <summary>Spreads the shards evenly over the nodes.</summary>
    public Task<ShardMap> BalanceAsync(CancellationToken cancellationToken = default) =>
        ChangeAsync(ShardPlacement.Balance, shard: null, cancellationToken);

    /// <summary>Moves a shard to other nodes.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="nodes">All nodes that should have it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="KvRejectedException">There is no such shard or node.</exception>
    public Task<ShardMap> MoveAsync(
        int shard, IReadOnlyList<int> nodes, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            map =>
            {
                if (shard < 1 || shard > map.Shards.Count)
                    throw new KvRejectedException($"There is no shard {shard}; the last one is {map.Shards.Count}.");
                var ids = nodes.Distinct().Order().ToArray();
                if (ids.Length == 0)
                    throw new KvRejectedException($"Shard {shard} needs a node.");
                foreach (var id in ids)
                {
                    if (!map.Nodes.Any(node => node.Id == id && !node.IsLeaving))
                        throw new KvRejectedException($"Node {id} has not joined.");
                }

                return map with { Shards = [.. map.Shards.Select((old, i) => i == shard - 1 ? ids : old)] };
            },
            shard,
            cancellationToken);

    /// <summary>Waits until every shard is where the newest map wants it.</summary>
    /// <exception cref="ClerkException">A shard or the controller does not answer.</exception>
    public async Task<ShardMap> WaitAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var map = await ReadAsync(cancellationToken);
            var shard = 1;
            while (shard <= map.Shards.Count
                && ShardPlacement.IsReached(map, shard, await GetMembersAsync(map, shard, cancellationToken)))
                shard++;
            if (shard > map.Shards.Count)
                return map;
            await clerk.PauseAsync(cancellationToken);
        }
    }

    /// <summary>Why a shard is not where the map wants it; <see langword="null"/> if it is.</summary>
    public async Task<string?> ProblemAsync(ShardMap map, int shard, CancellationToken cancellationToken = default)
    {
        try
        {
            var members = await GetMembersAsync(map, shard, cancellationToken);
            return ShardPlacement.IsReached(map, shard, members) ? null
                : $"shard {shard} is still moving; it is on nodes "
                    + string.Join(' ', members.Members.Select(member => ReplicaId.NodeOf(member.Id).Value));
        }
        catch (ClerkException failure)
        {
            return $"shard {shard} does not answer: {failure.Message}";
        }
    }

    private ValueTask<Configuration> GetMembersAsync(ShardMap map, int shard, CancellationToken cancellationToken)
    {
        if (!_shards.TryGetValue(shard, out var members))
            _shards.Add(shard, members = ShardFinder.ClerkOf(clerk, map, shard));
        members.TryServers([.. map.Addresses]);
        return members.GetSettledMembersAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var members in _shards.Values)
            await members.DisposeAsync();
        if (_controller is not null)
            await _controller.DisposeAsync();
    }

    private static ShardNode[] RequireOwnAddresses(ShardNode[] nodes) =>
        nodes.GroupBy(node => node.Address).FirstOrDefault(same => same.Count() > 1) is { } same
            ? throw new KvRejectedException(
                $"The nodes {string.Join(" and ", same.Select(node => node.Id))} would have the same address "
                + $"{same.Key}. Let the old one leave first.")
            : nodes;

    private async Task<ReadOnlyMemory<byte>> ReadBytesAsync(CancellationToken cancellationToken)
    {
        _controller ??= await clerk.GetShardMapAsync() is null
            ? throw new KvRejectedException("The store has no shards.")
            : clerk.For(ShardMap.ControllerOf(clerk.Group));
        return (await _controller.GetAsync(ShardMap.Key, cancellationToken))!.Value;
    }

    /// <summary>Replaces the map, and waits until all shards are where it wants them.</summary>
    /// <param name="change">Makes the next map.</param>
    /// <param name="shard">The only shard that the caller moves; <see langword="null"/>: any.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    private async Task<ShardMap> ChangeAsync(
        Func<ShardMap, ShardMap> change, int? shard, CancellationToken cancellationToken)
    {
        var wanted = await WriteAsync(change, cancellationToken);
        var reached = await WaitAsync(cancellationToken);
        var shards = shard is { } only ? [only] : Enumerable.Range(1, wanted.Shards.Count);
        // A refusal may also concern the move of another administrator.
        if (reached.Refusals is { } refusals && shards.Any(LacksWantedNode))
            throw new KvRejectedException(string.Join(' ', refusals));
        return reached;

        bool LacksWantedNode(int number) => wanted.Shards[number - 1].Except(reached.Shards[number - 1]).Any();
    }

    /// <returns>The map that was written.</returns>
    private async Task<ShardMap> WriteAsync(Func<ShardMap, ShardMap> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var bytes = await ReadBytesAsync(cancellationToken);
            var map = ShardMap.Decode(bytes)!;
            var next = change(map) with { Version = map.Version + 1, Refusals = null };
            var swap = await _controller!.CompareAndSwapAsync(ShardMap.Key, bytes, next.Encode(), cancellationToken);
            // If another administrator was faster, begin again with the new map.
            if (swap.Swapped)
                return next;
        }
    }
}
