using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Maintenance;

/// <summary>
/// Decides which nodes of a restored store get which shards. Each node restores by itself, so the result depends only
/// on the backup, the members and the number of copies.
/// </summary>
internal sealed class RestorePlacement
{
    /// <summary>Each copy has this extra weight, so that the shards of a nearly empty store are spread, too.</summary>
    private const long BytesPerCopy = 1 << 20;

    private readonly Configuration _founders;

    /// <param name="parts">The shards of the backup, in order.</param>
    /// <param name="founders">The nodes of the new store.</param>
    /// <param name="copies">The copies of each shard; <see langword="null"/>: as many as it had, if they fit.</param>
    /// <exception cref="ArgumentOutOfRangeException">There are fewer nodes than copies.</exception>
    public RestorePlacement(IReadOnlyList<VerifiedPart> parts, Configuration founders, int? copies = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(copies ?? 1, 1, nameof(copies));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(copies ?? 1, founders.Members.Count, nameof(copies));
        _founders = founders;
        int[] nodes = [.. founders.Members.Select(member => member.Id.Value)];
        int[][] former = [.. parts.Select(FormerNodesOf)];
        int[] counts = [.. former.Select(old => copies ?? Math.Clamp(old.Length, 1, nodes.Length))];
        var keepsCounts = counts.SequenceEqual(former.Select(old => old.Length));
        Shards = keepsCounts && Repeat(former, nodes) is { } same ? same : Spread(parts, counts, nodes);
    }

    /// <summary>The ids of the nodes of each shard, in order. The first one is shard 1.</summary>
    public IReadOnlyList<IReadOnlyList<int>> Shards { get; }

    /// <summary>Whether each node gets all shards.</summary>
    public bool IsEverywhere => Shards.All(nodes => nodes.Count == _founders.Members.Count);

    /// <summary>Whether a node gets a copy of a shard.</summary>
    public bool Has(NodeId node, int shard) => Shards[shard - 1].Contains(node.Value);

    /// <summary>The first map of the new store.</summary>
    public ShardMap ToMap(long version) =>
        new(version, [.. _founders.Members.Select(member => new ShardNode(member.Id.Value, member.Address))], Shards);

    private static int[] FormerNodesOf(VerifiedPart part) =>
        [.. part.Members.Voters.Select(voter => ReplicaId.NodeOf(voter).Value).Distinct()];

    /// <summary>
    /// Gives each node the shards of a former one, if possible of the one with its id. That placement is known to fit
    /// such machines, however full they were.
    /// </summary>
    /// <returns><see langword="null"/> if the store had another number of nodes.</returns>
    private static int[][]? Repeat(int[][] former, int[] nodes)
    {
        int[] formerNodes = [.. former.SelectMany(old => old).Distinct().Order()];
        if (formerNodes.Length != nodes.Length)
            return null;
        var successors = formerNodes.Except(nodes).Zip(nodes.Except(formerNodes)).ToDictionary();
        return [.. former.Select(old => old.Select(id => successors.GetValueOrDefault(id, id)).Order().ToArray())];
    }

    /// <summary>Places the largest shard first, each on the emptiest nodes.</summary>
    private static int[][] Spread(IReadOnlyList<VerifiedPart> parts, int[] counts, int[] nodes)
    {
        var shards = new int[parts.Count][];
        var load = nodes.ToDictionary(node => node, _ => 0L);
        foreach (var (index, part) in parts.Index().OrderByDescending(each => each.Item.Size.QuotaBytes))
        {
            shards[index] = [.. nodes.OrderBy(node => load[node]).Take(counts[index]).Order()];
            foreach (var node in shards[index])
                load[node] += part.Size.QuotaBytes + BytesPerCopy;
        }

        return shards;
    }
}
