using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Sharding;

/// <summary>Words the warnings and the progress of a change of the map.</summary>
internal static class ShardReports
{
    /// <summary>With fewer copies, a shard has no majority after the loss of one node.</summary>
    public const int SafeCopies = 3;

    /// <summary>The warnings about the numbers of copies in the next map.</summary>
    public static IEnumerable<string> CopyWarnings(ShardMap map, ShardMap next)
    {
        var changes = Enumerable.Range(1, map.Shards.Count)
            .GroupBy(shard => (Before: map.Shards[shard - 1].Count, After: next.Shards[shard - 1].Count));
        foreach (var shards in changes)
        {
            var (before, after) = shards.Key;
            var named = Name("shard", [.. shards]);
            if (after < before)
                yield return $"Warning: this deletes {before - after} of the {before} copies of {named}.";
            if (after < SafeCopies)
            {
                yield return $"Warning: with {after} {(after == 1 ? "copy" : "copies")}, {named} cannot survive the "
                    + $"loss of a node. `shards balance --copies {SafeCopies}` adds copies.";
            }
        }
    }

    /// <summary>The nodes that must still get a shard, or else those that must agree to a removal.</summary>
    public static IEnumerable<int> AwaitedNodes(IReadOnlyList<int> wanted, Configuration members)
    {
        int[] voters = [.. members.Voters.Select(voter => ReplicaId.NodeOf(voter).Value)];
        return wanted.Except(voters).Any() ? wanted.Except(voters) : wanted;
    }

    /// <summary>Says how far the shards are.</summary>
    public static string Progress(
        ShardMap map, int moving, IReadOnlyList<int> awaited, IReadOnlyList<ShardNode> silent,
        IReadOnlyDictionary<int, string> complaints)
    {
        var all = map.Shards.Count;
        var progress = $"{all - moving} of {all} shards are in place; waiting for {Name("node", awaited)}.";
        var advice = silent.Select(node => $"{Silence(node)} `shards leave {node.Id}` undoes the moves to it.");
        var causes = complaints.Select(node => $"Node {node.Key} says: {node.Value}.");
        return string.Join(' ', advice.Concat(causes).Prepend(progress));
    }

    /// <summary>Says that a shard waits for a node that is silent or has a fault, and how to undo that.</summary>
    /// <returns><see langword="null"/> if it waits for no such node.</returns>
    public static string? Stall(ShardMap map, NodeSurvey survey, int shard)
    {
        var voters = survey.Voters[shard - 1];
        if (voters.Count == 0 || NameObstacle([.. map.Shards[shard - 1].Except(voters)], survey) is not { } obstacle)
            return null;
        var undo = map.Nodes.FirstOrDefault(node => node.IsLeaving && voters.Contains(node.Id)) is { } leaver
            ? $"shards join {leaver.Id} {leaver.Address}"
            : $"shards move {shard} {string.Join(' ', voters)}";
        return $"It waits for {obstacle}. `{undo}` undoes the move.";
    }

    /// <summary>Says that a change needs a node that does not answer.</summary>
    public static string Silence(ShardNode node) =>
        $"Node {node.Id} does not answer at {node.Address}; start it, or use `shards replace` or `shards leave` on it.";

    private static string? NameObstacle(int[] receivers, NodeSurvey survey)
    {
        int[] dead = [.. receivers.Where(survey.IsSilent)];
        if (dead.Length > 0)
            return $"{Name("node", dead)}, from which there is no answer";
        return receivers.Where(survey.Complaints.ContainsKey)
            .Select(node => $"node {node}, which says: {survey.Complaints[node]}").FirstOrDefault();
    }

    private static string Name(string noun, IReadOnlyList<int> numbers) =>
        $"{noun}{(numbers.Count == 1 ? "" : "s")} {string.Join(' ', numbers)}";
}
