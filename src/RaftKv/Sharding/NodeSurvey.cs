using RaftKv.Client;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>A command's view of the nodes and their shards. See <see cref="Surveyor"/>.</summary>
/// <param name="Rooms">The limits of the nodes that have answered.</param>
/// <param name="Sizes">The size of each shard. The first one is shard 1.</param>
/// <param name="Voters">The ids of the nodes that have each shard now; none if that is unknown.</param>
/// <param name="Silent">The nodes that have not answered.</param>
internal sealed record NodeSurvey(
    IReadOnlyDictionary<int, NodeRoom> Rooms, IReadOnlyList<StoreSize> Sizes, IReadOnlyList<IReadOnlyList<int>> Voters,
    IReadOnlyList<ShardNode> Silent)
{
    /// <summary>The survey of a store with empty shards, whose nodes all run and have no limits.</summary>
    public static NodeSurvey Blank(ShardMap map) => new(
        new SortedDictionary<int, NodeRoom>(), new StoreSize[map.Shards.Count],
        [.. map.Shards.Select(_ => Array.Empty<int>())], []);

    public bool IsSilent(int node) => Silent.Any(silent => silent.Id == node);

    /// <summary>How full a node is with the shards of a map; <see langword="null"/> without a known limit.</summary>
    public double? FullnessOf(int node, ShardMap map) =>
        Rooms.TryGetValue(node, out var room) && room.HasLimit ? room.FullnessWith(LoadOf(node, map)) : null;

    /// <summary>The nodes to which the next map sends data. A node that was to give a shard away may keep it.</summary>
    public IEnumerable<int> Receivers(ShardMap map, ShardMap next) => ShardPlacement.Receivers(WithVoters(map), next);

    /// <summary>Refuses a map that gives a node further shards, and more than it has room for.</summary>
    /// <param name="map">The present map.</param>
    /// <param name="next">The next one.</param>
    /// <param name="mayFill">Whether a node may become so full that it refuses writes.</param>
    /// <exception cref="KvRejectedException">A node lacks the room.</exception>
    public void RequireRoom(ShardMap map, ShardMap next, bool mayFill)
    {
        // A move is the remedy for a full store, so it only must not make the store fuller.
        var allowed = Rooms.Keys.Select(node => FullnessOf(node, map) ?? 0).Append(1).Max();
        foreach (var node in Receivers(map, next).Where(Rooms.ContainsKey))
        {
            var room = Rooms[node];
            var load = LoadOf(node, next);
            if (room.WhyTooSmallFor(load) is { } lack)
                throw Refusal(node, lack, "Keep more nodes, give them more memory, or delete keys");
            if (!mayFill && room.FullnessWith(load) > allowed)
            {
                throw Refusal(
                    node, $"with them, {room.Describe(node, load)}",
                    "Keep more nodes, or delete keys. With --force, the shards move, and then refuse to grow");
            }
        }
    }

    private static KvRejectedException Refusal(int node, string lack, string advice) =>
        new($"Node {node} has no room for the shards that it would get: {lack}. Nothing has moved. {advice}.");

    private ShardMap WithVoters(ShardMap map) =>
        map with { Shards = [.. map.Shards.Zip(Voters, (wanted, voters) => wanted.Union(voters).ToArray())] };

    private StoreSize LoadOf(int node, ShardMap map) => Sizes.Where((_, index) => map.Shards[index].Contains(node))
        .Aggregate(default(StoreSize), (sum, size) => sum.Plus(size));
}
