using RaftKv.Client;
using RaftKv.Scheduling;

namespace RaftKv.Sharding;

/// <summary>Which nodes answer, how much room they have, and how large their shards are.</summary>
internal sealed class NodeSurvey
{
    /// <summary>The first attempts may only open the connection.</summary>
    private const int Attempts = 3;

    private readonly ShardMap _map;
    private readonly SortedDictionary<int, NodeRoom> _rooms = [];
    private readonly ShardLoad[] _sizes;

    private NodeSurvey(ShardMap map)
    {
        _map = map;
        _sizes = new ShardLoad[map.Shards.Count];
    }

    /// <summary>The nodes that have not answered.</summary>
    public IReadOnlyList<ShardNode> Silent { get; private set; } = [];

    /// <summary>Asks nodes for their limits, and for the shards that a map gives them. Call it on the loop.</summary>
    public static async Task<NodeSurvey> TakeAsync(
        NodeCalls calls, ShardMap map, IReadOnlyList<ShardNode> nodes, CancellationToken cancellationToken)
    {
        var survey = new NodeSurvey(map);
        Task[] questions = [.. nodes.Select(node => survey.AskAsync(calls, node, cancellationToken))];
        foreach (var question in questions)
            await question;
        cancellationToken.ThrowIfCancellationRequested();
        survey.Silent = [.. nodes.Where(node => !survey._rooms.ContainsKey(node.Id))];
        return survey;
    }

    /// <summary>Refuses a map that gives a node further shards, and more than it has room for.</summary>
    /// <param name="next">The map.</param>
    /// <param name="mayFill">Whether a node may become so full that it refuses writes.</param>
    /// <exception cref="KvRejectedException">A node lacks the room.</exception>
    public void RequireRoom(ShardMap next, bool mayFill)
    {
        // A move is the remedy for a full store, so it only must not make the store fuller.
        var allowed = _rooms.Select(node => node.Value.FullnessWith(LoadOf(node.Key, _map))).Append(1).Max();
        foreach (var node in ShardPlacement.Receivers(_map, next).Where(_rooms.ContainsKey))
        {
            var room = _rooms[node];
            var load = LoadOf(node, next);
            if (NodeRoom.LackOfHeap(room.Memory, load.MemoryBytes) is { } lack)
                throw Refusal(node, lack, "Keep more nodes, give them more memory, or delete keys");
            if (!mayFill && room.FullnessWith(load) > allowed)
            {
                throw Refusal(
                    node, room.DescribeExcess(load),
                    "Keep more nodes, or delete keys. With --force, the shards move, and then refuse to grow");
            }
        }
    }

    private static KvRejectedException Refusal(int node, string lack, string advice) =>
        new($"Node {node} has no room for the shards that it would get: {lack}. Nothing has moved. {advice}.");

    private ShardLoad LoadOf(int node, ShardMap map)
    {
        var sizes = _sizes.Where((_, index) => map.Shards[index].Contains(node)).ToArray();
        return new ShardLoad(sizes.Sum(size => size.StoreBytes), sizes.Sum(size => size.MemoryBytes));
    }

    private async Task AskAsync(NodeCalls calls, ShardNode node, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (await calls.AskStatusAsync(node, calls.Options.Group, cancellationToken) is not { } status)
                continue;
            _rooms[node.Id] = new NodeRoom(status.MaxStoreBytes, new MemoryPolicy(status.NodeMemoryBytes));
            await MeasureShardsAsync(calls, node, cancellationToken);
            return;
        }
    }

    /// <summary>A copy may lag or still be arriving, so the largest one counts.</summary>
    private async Task MeasureShardsAsync(NodeCalls calls, ShardNode node, CancellationToken cancellationToken)
    {
        var failures = 0;
        for (var index = 0; index < _sizes.Length && failures < Attempts; index++)
        {
            if (!_map.Shards[index].Contains(node.Id))
                continue;
            var group = ShardMap.GroupOf(calls.Options.Group, index + 1);
            if (await calls.AskStatusAsync(node, group, cancellationToken) is not { } copy)
            {
                failures++;
                continue;
            }

            var known = _sizes[index];
            _sizes[index] = new ShardLoad(
                Math.Max(known.StoreBytes, copy.StoreBytes), Math.Max(known.MemoryBytes, copy.ShardMemoryBytes));
        }
    }
}
