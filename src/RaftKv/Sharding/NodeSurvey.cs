using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>A command's view of the nodes and their shards. See <see cref="Surveyor"/>.</summary>
/// <param name="Rooms">The limits of the nodes that have answered.</param>
/// <param name="Sizes">The size of each shard. The first one is shard 1.</param>
/// <param name="Voters">The ids of the nodes that have each shard now; none if that is unknown.</param>
/// <param name="Silent">The nodes that have not answered.</param>
internal sealed record NodeSurvey(
    IReadOnlyDictionary<int, NodeCapacity> Rooms, IReadOnlyList<StoreSize> Sizes,
    IReadOnlyList<IReadOnlyList<int>> Voters, IReadOnlyList<ShardNode> Silent)
{
    /// <summary>The disks of the nodes that have reported theirs.</summary>
    public IReadOnlyDictionary<int, DiskSpace> Disks { get; init; } = new SortedDictionary<int, DiskSpace>();

    /// <summary>The first fault or warning of each node that has one.</summary>
    public IReadOnlyDictionary<int, string> Complaints { get; init; } = new SortedDictionary<int, string>();

    /// <summary>The survey of a store with empty shards, whose nodes all run and have no limits.</summary>
    public static NodeSurvey Blank(ShardMap map) => new(
        new SortedDictionary<int, NodeCapacity>(), new StoreSize[map.Shards.Count],
        [.. map.Shards.Select(_ => Array.Empty<int>())], []);

    public bool IsSilent(int node) => Silent.Any(silent => silent.Id == node);

    /// <summary>How full a node is with the shards of a map; <see langword="null"/> without a known limit.</summary>
    public double? FullnessOf(int node, ShardMap map)
    {
        if (!Disks.TryGetValue(node, out var disk))
            return FullnessOfRoom(node, map);
        // Another program may have filled the disk of a node without data.
        var ofDisk = disk.Takes(0) ? (double)LoadOf(node, map).QuotaBytes / DiskCapacityOf(node) : 1;
        return Math.Max(ofDisk, FullnessOfRoom(node, map) ?? 0);
    }

    /// <summary>The size of the shards that would fill a node's disk, in the measure of the quota.</summary>
    /// <remarks>An overfull disk counts as twice full at most, so that a change does not take all its shards.</remarks>
    public long DiskCapacityOf(int node)
    {
        if (!Disks.TryGetValue(node, out var disk))
            return long.MaxValue;
        var presentBytes = Sizes.Where((_, shard) => Voters[shard].Contains(node)).Sum(size => size.QuotaBytes);
        return Math.Max(1, presentBytes + Math.Max(disk.GrowthBytes(), -presentBytes / 2));
    }

    /// <summary>Whether the disk of a node is too small for shards, beside those that it has.</summary>
    /// <param name="node">The node.</param>
    /// <param name="shards">The indexes of the shards that it would have.</param>
    public bool LacksDiskFor(int node, IEnumerable<int> shards)
    {
        int[] arriving = [.. shards.Where(shard => !Voters[shard].Contains(node))];
        return arriving.Length > 0 && Disks.TryGetValue(node, out var disk)
            && !disk.Takes(arriving.Sum(shard => Sizes[shard].QuotaBytes));
    }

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
        var allowed = Rooms.Keys.Select(node => FullnessOfRoom(node, map) ?? 0).Append(1).Max();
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

            // The size of a shard only estimates its files, so this must not keep an equal node from replacing another.
            if (!mayFill && LacksDiskFor(node, ShardsOf(node, next)))
            {
                throw Refusal(
                    node, $"its disk has only {DiskSpace.Text(Disks[node].FreeBytes)} free",
                    "Enlarge the disk, or delete keys. With --force, the shards wait until it has the space");
            }
        }
    }

    private static KvRejectedException Refusal(int node, string lack, string advice) =>
        new($"Node {node} has no room for the shards that it would get: {lack}. Nothing has moved. {advice}.");

    private static IEnumerable<int> ShardsOf(int node, ShardMap map) =>
        Enumerable.Range(0, map.Shards.Count).Where(index => map.Shards[index].Contains(node));

    private double? FullnessOfRoom(int node, ShardMap map) =>
        Rooms.TryGetValue(node, out var room) && room.HasLimit ? room.FullnessWith(LoadOf(node, map)) : null;

    private ShardMap WithVoters(ShardMap map) =>
        map with { Shards = [.. map.Shards.Zip(Voters, (wanted, voters) => wanted.Union(voters).ToArray())] };

    private StoreSize LoadOf(int node, ShardMap map) =>
        ShardsOf(node, map).Aggregate(default(StoreSize), (sum, index) => sum.Plus(Sizes[index]));
}
