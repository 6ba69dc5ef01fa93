using System.CommandLine;
using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Node.Commands;

/// <summary>
/// <c>client member add</c>: adds a node as a learner and gives it a vote when it has caught up. If it cannot get its
/// vote, the command removes it again.
/// </summary>
internal static class AddCommand
{
    public static Command Create(ClientOptions options)
    {
        var id = NodeArgument.Id("A new id, higher than the id of any node before.");
        var address = NodeArgument.Address();
        var learner = new Option<bool>("--learner") { Description = "Let it receive the log without a vote." };
        var command = new AdministrationCommand("add", "Add a node that was started with `serve --join`.")
        {
            id, address, learner,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            var node = new NodeId(parsed.GetValue(id));
            var added = new MemberChange(MemberChangeKind.AddLearner, node, $"{parsed.GetValue(address)}");
            var members = await MemberCommand.MakeAsync(clerk, added, options, parsed, cancellationToken);
            // A repeated command may find that the node has its vote.
            if (!parsed.GetValue(learner) && members.Configuration.Find(node) is not { Role: MemberRole.Voter })
            {
                var error = parsed.InvocationConfiguration.Error;
                if (await PromoteAsync(clerk, node, error, cancellationToken) is not { } promoted)
                    return ExitCode.Failed;
                members = members with { Configuration = promoted };
            }

            await MemberCommand.PrintAsync(members, parsed);
            return ExitCode.Good;
        });
        return command;
    }

    /// <summary>Gives a new learner its vote, or removes it again if it cannot get one.</summary>
    /// <returns>The members; <see langword="null"/>: the node has no vote, and the operator was told why.</returns>
    public static async ValueTask<Configuration?> PromoteAsync(
        Clerk clerk, NodeId node, TextWriter error, CancellationToken cancellationToken)
    {
        try
        {
            return await SettledChange.MakeAsync(
                clerk, new MemberChange(MemberChangeKind.Promote, node), force: false, cancellationToken);
        }
        catch (KvRejectedException refusal)
        {
            await SettledChange.MakeAsync(
                clerk, new MemberChange(MemberChangeKind.Remove, node), force: false, cancellationToken);
            await error.WriteLineAsync(
                $"{refusal.Message} So the command has removed {node.Name} again, and the members are as before. "
                + "To try again, empty the new node's data directory and give it a new id.");
        }
        catch (ClerkException slow)
        {
            await error.WriteLineAsync(
                $"{node.Name} receives the log, but has no vote yet. `member promote {node.Value}` gives it one when "
                + $"it has caught up. {slow.Message}");
        }

        return null;
    }
}
