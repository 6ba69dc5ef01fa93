using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>Takes one <see cref="NodeSurvey"/>, from nodes of any release. Use it on the loop.</summary>
internal sealed class Surveyor(NodeCalls calls, CancellationToken cancellationToken)
{
    /// <summary>The first attempts may only open the connection.</summary>
    private const int Attempts = 3;

    private readonly SortedDictionary<int, NodeCapacity> _rooms = [];
    private readonly SortedDictionary<int, DiskSpace> _disks = [];
    private readonly SortedDictionary<int, string> _complaints = [];
    private readonly List<(int Shard, ServerStatus Status)> _copies = [];

    /// <inheritdoc cref="NodeSurvey.Complaints"/>
    public IReadOnlyDictionary<int, string> Complaints => _complaints;

    /// <summary>Asks nodes for their limits.</summary>
    /// <returns>Those that do not answer.</returns>
    public async Task<ShardNode[]> FindSilentAsync(IReadOnlyList<ShardNode> nodes)
    {
        await AskEachAsync(nodes, AskForLimitsAsync);
        return [.. nodes.Where(node => !_rooms.ContainsKey(node.Id))];
    }

    /// <summary>Asks nodes for their limits, and for the shards of a map.</summary>
    public async Task<NodeSurvey> TakeAsync(ShardMap map, IReadOnlyList<ShardNode> nodes)
    {
        var silent = await FindSilentAsync(nodes);
        ShardNode[] running = [.. nodes.Except(silent)];
        var shards = Enumerable.Range(1, map.Shards.Count);
        await AskEachAsync(
            running, node => AskForShardsAsync(node, shards.Where(shard => map.Shards[shard - 1].Contains(node.Id))));
        // A shard that moves may not have reached any of the nodes on which the map wants it.
        var found = _copies.Where(copy => copy.Status.Configuration.Members.Count > 0).Select(copy => copy.Shard);
        foreach (var missing in shards.Except(found).ToArray())
            await AskEachAsync(running, node => AskForShardsAsync(node, [missing]));
        var copies = _copies.ToLookup(copy => copy.Shard, copy => copy.Status);
        return new NodeSurvey(
            _rooms, [.. shards.Select(shard => SizeOf(copies[shard]))],
            [.. shards.Select(shard => VotersOf(copies[shard]))], silent)
        {
            Disks = _disks,
            Complaints = _complaints,
        };
    }

    /// <summary>A copy may lag or still be arriving, so the largest one counts.</summary>
    private static StoreSize SizeOf(IEnumerable<ServerStatus> copies) => copies.Aggregate(
        default(StoreSize), (size, copy) => size.AtLeast(new StoreSize(copy.StoreBytes, copy.ShardMemoryBytes)));

    private static int[] VotersOf(IEnumerable<ServerStatus> copies)
    {
        var newest = copies.MaxBy(copy => copy.ConfigurationIndex.Value)?.Configuration ?? Configuration.Empty;
        return [.. newest.Voters.Select(voter => ReplicaId.NodeOf(voter).Value).Order()];
    }

    private async Task AskEachAsync(IReadOnlyList<ShardNode> nodes, Func<ShardNode, Task> ask)
    {
        foreach (var question in nodes.Select(ask).ToArray())
            await question;
        cancellationToken.ThrowIfCancellationRequested();
    }

    private async Task AskForLimitsAsync(ShardNode node)
    {
        for (var attempt = 0; attempt < Attempts && !_rooms.ContainsKey(node.Id); attempt++)
        {
            if (await calls.AskStatusAsync(node, calls.Options.Group, cancellationToken) is { } status)
                Note(node.Id, status);
        }
    }

    private void Note(int node, ServerStatus status)
    {
        _rooms[node] = new NodeCapacity(status.MaxStoreBytes, status.NodeMemoryBytes);
        if (status.Disk is { } disk)
            _disks[node] = disk;
        if (status.Faults.Concat(status.Warnings).FirstOrDefault() is { } complaint)
            _complaints[node] = complaint;
    }

    private async Task AskForShardsAsync(ShardNode node, IEnumerable<int> shards)
    {
        var failures = 0;
        foreach (var shard in shards.TakeWhile(_ => failures < Attempts))
        {
            var group = ShardMap.GroupOf(calls.Options.Group, shard);
            if (await calls.AskStatusAsync(node, group, cancellationToken) is { } copy)
                _copies.Add((shard, copy));
            else
                failures++;
        }
    }
}
