using System.Text.Json.Nodes;
using RaftKv.Client;
using RaftKv.Sharding;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>The table of <c>client shards</c>: the nodes, how full they are, and their shards.</summary>
/// <param name="map">The map.</param>
/// <param name="survey">The answers of its nodes.</param>
/// <param name="problems">For each shard, why it is not in its place; <see langword="null"/> if it is.</param>
internal sealed class ShardTable(ShardMap map, NodeSurvey survey, IReadOnlyList<string?> problems)
{
    /// <summary>The problems of the shards, with the way out of a move that cannot end.</summary>
    public IReadOnlyList<string> Problems { get; } =
    [
        .. from each in problems.Index()
           where each.Item is not null
           let stall = ShardReports.Stall(map, survey, each.Index + 1)
           select stall is null ? each.Item! : $"{each.Item}. {stall}",
    ];

    public string[] ToLines() =>
    [
        $"{"NODE",-6}{"ADDRESS",-23}{"FULL",-7}SHARDS",
        .. map.Nodes.Select(RowOf),
        .. survey.Silent.Where(node => !node.IsLeaving).Select(ShardReports.Silence),
        .. Problems,
    ];

    public JsonObject ToJson() => new()
    {
        ["nodes"] = JsonLine.ArrayOf(map.Nodes, node => new JsonObject
        {
            ["id"] = node.Id,
            ["address"] = node.Address,
            ["shards"] = JsonLine.ArrayOf(ShardsOf(node), shard => shard),
            ["leaving"] = node.IsLeaving,
            ["answers"] = !survey.IsSilent(node.Id),
            ["fullPercent"] = PercentOf(node),
        }),
        ["problems"] = JsonLine.ArrayOf(Problems, problem => problem),
    };

    private string RowOf(ShardNode node)
    {
        var fullness = survey.IsSilent(node.Id) ? "down" : PercentOf(node) is { } percent ? $"{percent}%" : "-";
        var shards = string.Join(' ', ShardsOf(node));
        return $"{node.Id,-6}{node.Address,-23}{fullness,-7}{shards}{(node.IsLeaving ? " (leaving)" : "")}";
    }

    private long? PercentOf(ShardNode node) =>
        survey.FullnessOf(node.Id, map) is { } fullness ? (long)Math.Round(100 * fullness) : null;

    private IEnumerable<int> ShardsOf(ShardNode node) =>
        Enumerable.Range(1, map.Shards.Count).Where(shard => map.Shards[shard - 1].Contains(node.Id));
}
