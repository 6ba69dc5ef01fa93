using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Maintenance;

/// <summary>
/// Finds all nodes of a store from any of them, and judges each of its groups, for <c>client status</c>. A store
/// without shards has one group.
/// </summary>
internal class StoreStatus
{
    /// <summary>Keeps a node's answers from taking one long turn of its loop.</summary>
    private const int ShardsAtOnce = 32;

    private readonly List<NodeAnswers> _nodes = [];
    private ClusterStatus[] _shards = [];

    /// <summary>The first group, with an answer for each node. With shards, it is the controller.</summary>
    public ClusterStatus First { get; } = new();

    /// <summary>The shards, in order; empty without a <see cref="Map"/>.</summary>
    public IReadOnlyList<ClusterStatus> Shards => _shards;

    /// <summary>The newest map that a node knows.</summary>
    public ShardMap? Map { get; private set; }

    /// <summary>Whether a node has said that the store has shards.</summary>
    public bool HasShards => _nodes.Exists(node => node.HasShards);

    /// <inheritdoc cref="ClusterStatus.AllRefuse"/>
    public bool AllRefuse => First.AllRefuse;

    /// <summary>Whether a majority of the voters has answered in each group.</summary>
    public bool HasMajority => First.HasMajority && _shards.All(shard => shard.HasMajority);

    /// <summary>What to do without a majority. A large store lacks one for minutes when all its nodes start.</summary>
    public string AdviceWithoutMajority => First.Known.Any(server => server is { IsStarting: true, StartBytes: > 0 })
        ? "Some nodes are still reading their data. Wait for them, and start the nodes that are down."
        : First.Known.Any(server => server.HasOwnStateMachine) ? ClusterStatus.OwnMachineWithoutMajority
        : ClusterStatus.WithoutMajority;

    /// <summary>Asks the endpoints of a Clerk, and then all nodes that they name.</summary>
    public Task AskAsync(Clerk clerk, CancellationToken cancellationToken) => clerk.OnLoopAsync(async () =>
    {
        using var calls = clerk.CallAnyNodes();
        await AskNodesAsync(calls, clerk.Endpoints, cancellationToken);
        if (Map is { } map)
            await AskShardsAsync(map, clerk, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        return this;
    });

    /// <summary>Why the store, or a part of it, does not work; <see langword="null"/> if it works.</summary>
    public string? Problem()
    {
        if (!HasShards)
            return First.Problem();
        string?[] problems =
        [
            First.ProblemOfNodes(),
            First.ProblemOfGroup() is { } problem ? $"controller: {problem}" : null,
            Map is null ? "No node that has answered knows the map of the shards." : null,
            .. DescribeShards(shard => [shard.Problem()]),
        ];
        return problems.OfType<string>().ToArray() is [_, ..] found ? string.Join('\n', found) : null;
    }

    /// <summary>Returns each text once, after the names of all shards that have it.</summary>
    protected IEnumerable<string> DescribeShards(Func<ClusterStatus, IEnumerable<string?>> describe) =>
        from shard in _shards
        from text in describe(shard).OfType<string>().Distinct()
        group shard.Shard by text into alike
        select $"{ShardNames.Of(alike)}: {alike.Key}";

    private static async Task<List<T>> AllAsync<T>(IEnumerable<Task<T>> tasks)
    {
        var results = new List<T>();
        foreach (var task in tasks.ToArray())
            results.Add(await task);
        return results;
    }

    private static async Task<ClusterStatus> AskShardAsync(int shard, IEnumerable<NodeAnswers> nodes)
    {
        var answers = await AllAsync(nodes.Select(node => node.AskAsync(ShardMap.GroupOf(GroupId.First, shard))));
        var status = new ClusterStatus(shard);
        // A node repeats its faults in each group. The first group reports them.
        status.Add(
            from answer in answers
            where answer.Status is not { IsStarting: true }
            select answer with { Status = answer.Status is { } server ? server with { Faults = [] } : null });
        return status;
    }

    private async Task AskNodesAsync(
        NodeCalls calls, IReadOnlyList<string> endpoints, CancellationToken cancellationToken)
    {
        for (var addresses = endpoints; addresses.Count > 0; addresses = NotAsked())
        {
            NodeAnswers[] nodes = [.. addresses.Select(address => new NodeAnswers(calls, address, cancellationToken))];
            _nodes.AddRange(nodes);
            First.Add(await AllAsync(nodes.Select(node => node.BeginAsync())));
            Map = _nodes.Select(node => node.Map).MaxBy(map => map?.Version);
        }
    }

    private IReadOnlyList<string> NotAsked()
    {
        var silent = (Map?.Nodes ?? []).Where(node => !First.Known.Any(server => server.Id.Value == node.Id));
        var addresses = First.NotAsked().Concat(silent.Select(node => node.Address));
        return [.. addresses.Except(_nodes.Select(node => node.Address))];
    }

    private async Task AskShardsAsync(ShardMap map, Clerk clerk, CancellationToken cancellationToken)
    {
        _shards = new ClusterStatus[map.Shards.Count];
        await AskEachAsync(
            Enumerable.Range(1, _shards.Length),
            shard => _nodes.Where(node => map.Shards[shard - 1].Contains(node.Id.Value)));
        // With many shards, some leader often changes at this very moment.
        if (_shards.Any(shard => shard.HasMajority && shard.ProblemOfGroup() is not null))
            await clerk.PauseAsync(cancellationToken);
        // A shard that moves is not yet where the map wants it.
        var unclear = _shards.Where(shard => shard.Problem() is not null || shard.NotAsked().Count > 0);
        await AskEachAsync([.. unclear.Select(shard => shard.Shard)], _ => _nodes);
    }

    private async Task AskEachAsync(IEnumerable<int> shards, Func<int, IEnumerable<NodeAnswers>> nodesOf)
    {
        foreach (var batch in shards.Chunk(ShardsAtOnce))
        {
            foreach (var status in await AllAsync(batch.Select(shard => AskShardAsync(shard, nodesOf(shard)))))
                _shards[status.Shard - 1] = status;
        }
    }
}
