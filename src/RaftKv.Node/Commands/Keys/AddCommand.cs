using System.CommandLine;
using RaftKv.Consensus;
using RaftKv.Maintenance;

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
                var hasDeadline = options.HasOwnTimeout(parsed);
                var promoted = await SettledChange.PromoteAsync(clerk, node, error, cancellationToken, hasDeadline);
                if (promoted is null)
                    return ExitCode.Failed;
                members = members with { Configuration = promoted };
            }

            MemberCommand.Print(members, parsed);
            return ExitCode.Good;
        });
        return command;
    }
}
