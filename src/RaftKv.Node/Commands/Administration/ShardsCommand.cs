using System.CommandLine;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sharding;

namespace RaftKv.Node.Commands;

/// <summary><c>client shards</c>: shows and changes which nodes have which shards.</summary>
internal static class ShardsCommand
{
    private const string Description = "Show and change which nodes have which shards.";

    private delegate Task<ShardMap> Run(ShardAdministrator shards, ParseResult parsed, CancellationToken cancellation);

    public static Command Create(ClientOptions options) => new("shards", Description)
    {
        Create(
            options, new("status", "Print each node's fullness and shards. Exit with 1 unless all are as assigned."),
            (shards, _, cancellationToken) => shards.ReadAsync(cancellationToken)),
        CreateJoin(options),
        CreateLeave(options),
        CreateReplace(options),
        CreateMove(options),
        CreateBalance(options),
    };

    private static AdministrationCommand CreateJoin(ClientOptions options)
    {
        var (id, address) = (NodeArgument.Id(), NodeArgument.Address());
        return CreateChange(
            options, new("join", "Give a new node shards of the fullest nodes.") { id, address },
            async (shards, parsed, cancellationToken) =>
            {
                var node = new ShardNode(parsed.GetValue(id), $"{parsed.GetValue(address)}");
                await RequireAnswerAsync(options, parsed, node, cancellationToken);
                return await shards.JoinAsync([node], cancellationToken);
            });
    }

    private static AdministrationCommand CreateLeave(ClientOptions options)
    {
        var leaving = new Argument<int[]>("ID") { Description = "The nodes.", Arity = ArgumentArity.OneOrMore };
        return CreateChange(
            options, new("leave", "Move all shards away from nodes, so that they can be stopped.") { leaving },
            async (shards, parsed, cancellationToken) =>
            {
                var ids = parsed.GetValue(leaving)!;
                var error = parsed.InvocationConfiguration.Error;
                var before = await shards.ReadAsync(cancellationToken);
                var controller = await shards.ReadControllerAsync(cancellationToken);
                foreach (var id in ids.Except(before.Nodes.Select(node => node.Id)))
                    await error.WriteLineAsync($"Warning: node {id} has left already, or has never joined.");
                var after = await shards.LeaveAsync(ids, cancellationToken);
                foreach (var id in ids.Intersect(controller.Members.Select(member => member.Id.Value)))
                {
                    await error.WriteLineAsync(
                        $"Warning: node {id} is still in the controller. Before you stop it, give its place to "
                        + $"another node with `shards replace {id} ID ADDRESS`.");
                }

                return after;
            });
    }

    private static AdministrationCommand CreateReplace(ClientOptions options)
    {
        var old = new Argument<int>("OLD")
        {
            Description = "The id of the node to replace. It may be down.",
            CustomParser = NumberOption.Parser("OLD", 1, int.MaxValue),
        };
        var id = NodeArgument.Id("The id of the node that takes its place.");
        var address = NodeArgument.Address();
        return CreateChange(
            options,
            new("replace", "Give a node the shards of another, and its place in the controller.") { old, id, address },
            async (shards, parsed, cancellationToken) =>
            {
                var node = new ShardNode(parsed.GetValue(id), $"{parsed.GetValue(address)}");
                await RequireAnswerAsync(options, parsed, node, cancellationToken);
                return await shards.ReplaceAsync(parsed.GetValue(old), node, cancellationToken);
            });
    }

    private static AdministrationCommand CreateMove(ClientOptions options)
    {
        var shard = new Argument<int>("SHARD") { Description = "The shard." };
        var nodes = new Argument<int[]>("ID")
        {
            Description = "All nodes that should have the shard. The other nodes delete their copies.",
            Arity = ArgumentArity.OneOrMore,
        };
        return CreateChange(
            options, new("move", "Move a shard to other nodes.") { shard, nodes },
            (shards, parsed, cancellationToken) => shards.MoveAsync(
                parsed.GetValue(shard), parsed.GetValue(nodes)!, cancellationToken));
    }

    private static AdministrationCommand CreateBalance(ClientOptions options)
    {
        var copies = NumberOption.CreateOptional(
            "--copies", "Give each shard this many copies. Without it, each keeps its number.", 1,
            Configuration.MaxMembers);
        return CreateChange(
            options, new("balance", "Make all nodes about equally full.") { copies },
            (shards, parsed, cancellationToken) => shards.SpreadAsync(parsed.GetValue(copies), cancellationToken));
    }

    private static AdministrationCommand CreateChange(ClientOptions options, AdministrationCommand command, Run run)
    {
        var force = new Option<bool>("--force")
        {
            Description = "Move the shards even if nodes become too full for further writes.",
        };
        command.Add(force);
        return Create(options, command, run, force);
    }

    private static AdministrationCommand Create(
        ClientOptions options, AdministrationCommand command, Run run, Option<bool>? force = null)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            await using var shards = new ShardAdministrator(clerk)
            {
                Force = force is not null && parsed.GetValue(force),
                Reported = parsed.InvocationConfiguration.Error.WriteLine,
            };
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
        if (clerk.Group == GroupId.First && await clerk.OnLoopAsync(StaysPlainAsync))
        {
            throw new KvRejectedException(
                $"Node {node.Id} runs without shards, so nothing has moved. Start it with --join and --shards.");
        }

        // A node starts its shards just after its first group.
        async Task<bool> StaysPlainAsync()
        {
            using var calls = clerk.CallNodes();
            if (!await calls.IsPlainAsync(node.Address, cancellationToken))
                return false;
            await clerk.PauseAsync(cancellationToken);
            return await calls.IsPlainAsync(node.Address, cancellationToken);
        }
    }

    /// <summary>Prints the nodes with their shards, and the shards that are not in their place.</summary>
    /// <returns>Whether there are none of these.</returns>
    private static async Task<bool> PrintAsync(
        ShardAdministrator shards, ShardMap map, ParseResult parsed, CancellationToken cancellationToken)
    {
        var survey = shards.SurveyAsync(map, cancellationToken);
        var problems = Task.WhenAll(
            Enumerable.Range(1, map.Shards.Count).Select(shard => shards.ProblemAsync(map, shard, cancellationToken)));
        var table = new ShardTable(map, await survey, await problems);
        JsonOutput.Print(parsed, table.ToJson(), table.ToLines());
        return table.Problems.Count == 0;
    }
}
