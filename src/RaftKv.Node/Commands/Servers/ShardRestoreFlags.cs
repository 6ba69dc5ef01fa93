using System.CommandLine;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Server;
using RaftKv.Sharding;

namespace RaftKv.Node.Commands;

/// <summary>The part of <c>snapshot restore</c> that places shards.</summary>
internal sealed class ShardRestoreFlags
{
    private const int SafeCopies = ShardReports.SafeCopies;

    private readonly Option<int?> _copies = NumberOption.CreateOptional(
        "--copies", "The copies of each shard, the same on all nodes. By default, as many as it had.", 1,
        Configuration.MaxMembers);

    private readonly Option<bool> _force = new("--force")
    {
        Description = "Restore shards that exceed the memory of this command, because the node has more.",
    };

    public IEnumerable<Option> All => [_copies, _force];

    /// <summary>Refuses the number of copies for a backup without shards.</summary>
    public void RequireNoCopies(ParseResult parsed)
    {
        if (parsed.GetValue(_copies) is not null)
            throw new UsageException("The backup has no shards, so each member gets a copy. Leave out --copies.");
    }

    /// <summary>Places the shards, and says what this node gets.</summary>
    /// <returns><see langword="null"/> if the backup has no shards.</returns>
    /// <exception cref="UsageException">There are too few nodes, or this one is too small.</exception>
    public RestorePlacement? Place(
        ParseResult parsed, IReadOnlyList<VerifiedPart> parts, NodeOptions options, Configuration founders)
    {
        if (parts is [{ Shard: 0 }])
        {
            RequireNoCopies(parsed);
            return null;
        }

        var copies = parsed.GetValue(_copies);
        if (copies > founders.Members.Count)
            throw new UsageException(
                $"--copies {copies} needs as many nodes, but Members names {founders.Members.Count}.");
        var placement = new RestorePlacement(parts, founders, copies);
        VerifiedPart[] own = [.. parts.Where(part => placement.Has(new NodeId(options.Id), part.Shard))];
        CheckShare(parsed, own, options);
        var names = ShardNames.Of(own.Select(part => part.Shard));
        JsonOutput.TextStream(parsed).WriteLine($"Node {options.Id} gets {names}.");
        WarnOfFewCopies(placement, parsed.InvocationConfiguration.Error);
        return placement;
    }

    private static void WarnOfFewCopies(RestorePlacement placement, TextWriter errors)
    {
        var shards = Enumerable.Range(1, placement.Shards.Count);
        if (shards.Where(shard => placement.Shards[shard - 1].Count < SafeCopies).ToArray() is [_, ..] weak)
            errors.WriteLine(
                $"WARNING: With fewer than {SafeCopies} copies, the failure of one node can stop "
                + $"{ShardNames.Of(weak)}. When {SafeCopies} nodes run, use "
                + $"`raftkv client shards balance --copies {SafeCopies}`.");
    }

    private void CheckShare(ParseResult parsed, VerifiedPart[] own, NodeOptions options)
    {
        var size = own.Aggregate(default(StoreSize), (sum, part) => sum.Plus(part.Size));
        var node = NodeCapacity.Of(options.ToServerOptions().KeyValue);
        if (node.WhyTooSmallFor(size) is { } lack && !parsed.GetValue(_force))
            throw new UsageException(
                $"Node {options.Id} cannot hold its shards: {lack}. Nothing was written. Restore onto more nodes or "
                + "larger ones. If the node has more memory than this command, add --force.");
        if (node.FullnessWith(size) >= 1)
            parsed.InvocationConfiguration.Error.WriteLine(
                $"WARNING: The shards of node {options.Id} take {size.QuotaBytes >> 20} MiB, and fill its quota or its "
                + "memory. They refuse writes until you delete keys, or add nodes.");
    }
}
