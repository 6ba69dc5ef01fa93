using System.CommandLine;
using System.Text.Json.Nodes;
using RaftKv.Client;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary><c>client shards</c>: shows and changes which nodes have which shards.</summary>
internal static class ShardsCommand
{
    public static Command Create(ClientOptions options)
    {
        var (id, address) = (NodeArgument.Id(), NodeArgument.Address());
        var leaving = new Argument<int[]>("ID") { Description = "The nodes.", Arity = ArgumentArity.OneOrMore };
        var shard = new Argument<int>("SHARD") { Description = "The shard." };
        var nodes = new Argument<int[]>("ID")
        {
            Description = "All nodes that should have the shard.",
            Arity = ArgumentArity.OneOrMore,
        };
        return new Command("shards", "Show and change which nodes have which shards.")
        {
            Create(
                options, new("status", "Print the shards of each node. Exit with 1 unless all are as assigned."),
                (shards, _, cancellationToken) => shards.ReadAsync(cancellationToken)),
            Create(
                options, new("join", "Give a new node its part of the shards.") { id, address },
                async (shards, parsed, cancellationToken) =>
                {
                    var node = new ShardNode(parsed.GetValue(id), $"{parsed.GetValue(address)}");
                    await RequireAnswerAsync(options, parsed, node, cancellationToken);
                    return await shards.JoinAsync([node], cancellationToken);
                }),
            Create(
                options, new("leave", "Move all shards away from nodes, so that they can be stopped.") { leaving },
                (shards, parsed, cancellationToken) => shards.LeaveAsync(parsed.GetValue(leaving)!, cancellationToken)),
            Create(
                options, new("move", "Move a shard to other nodes.") { shard, nodes },
                (shards, parsed, cancellationToken) => shards.MoveAsync(
                    parsed.GetValue(shard), parsed.GetValue(nodes)!, cancellationToken)),
            Create(
                options, new("balance", "Spread the shards evenly over the nodes."),
                (shards, _, cancellationToken) => shards.BalanceAsync(cancellationToken)),
        };
    }

    private static AdministrationCommand Create(
        ClientOptions options, AdministrationCommand command,
        Func<ShardAdministrator, ParseResult, CancellationToken, Task<ShardMap>> run)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            await using var shards = new ShardAdministrator(clerk);
            return await PrintAsync(shards, await run(shards, parsed, cancellationToken), parsed, cancellationToken)
                ? ExitCode.Good
                : ExitCode.Failed;
        });
        return command;
    }

    /// <summary>Checks the address of a new node. With a wrong one, its shards would wait for it for ever.</summary>
    private static async Task RequireAnswerAsync(
        ClientOptions options, ParseResult parsed, ShardNode node, CancellationToken cancellationToken)
    {
        await using var clerk = options.ConnectOnce(parsed, [node.Address]);
        var (_, status, failure) = await ServerAnswer.AskAsync(clerk, node.Address, cancellationToken);
        if (status is null)
            throw new ClerkUnavailableException(
                $"Node {node.Id} does not answer at {node.Address} ({failure!.Message}); "
                + $"{NewMemberCheck.Advice(failure.TlsFault)}.");
        if (status.Id.Value != node.Id)
            throw new KvRejectedException($"{status.Id.Name} is at {node.Address}, not node {node.Id}.");
    }

    /// <summary>Prints the nodes with their shards, and the shards that are not in their place.</summary>
    /// <returns>Whether there are none of these.</returns>
    private static async Task<bool> PrintAsync(
        ShardAdministrator shards, ShardMap map, ParseResult parsed, CancellationToken cancellationToken)
    {
        List<string> lines = [$"{"NODE",-6}{"ADDRESS",-23}SHARDS"];
        foreach (var node in map.Nodes)
        {
            var own = string.Join(' ', ShardsOf(node));
            lines.Add($"{node.Id,-6}{node.Address,-23}{own}{(node.IsLeaving ? " (leaving)" : "")}");
        }

        var problems = (await Task.WhenAll(Enumerable.Range(1, map.Shards.Count)
            .Select(shard => shards.ProblemAsync(map, shard, cancellationToken)))).OfType<string>().ToArray();
        var json = new JsonObject
        {
            ["nodes"] = JsonLine.ArrayOf(map.Nodes, node => new JsonObject
            {
                ["id"] = node.Id,
                ["address"] = node.Address,
                ["shards"] = JsonLine.ArrayOf(ShardsOf(node), shard => shard),
                ["leaving"] = node.IsLeaving,
            }),
            ["problems"] = JsonLine.ArrayOf(problems, problem => problem),
        };
        JsonOutput.Print(parsed, json, [.. lines, .. problems]);
        return problems.Length == 0;

        IEnumerable<int> ShardsOf(ShardNode node) =>
            Enumerable.Range(1, map.Shards.Count).Where(shard => map.Shards[shard - 1].Contains(node.Id));
    }
}
