using System.CommandLine;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Storage;

namespace RaftKv.Node.Commands;

/// <summary><c>client members</c> and <c>client member</c>: lists the members and changes them.</summary>
internal static class MemberCommand
{
    public static Command CreateList(ClientOptions options)
    {
        var ifFounders = new Option<bool>("--if-founders")
        {
            Description = "Print nothing unless 'init' has created the cluster with exactly these members.",
        };
        var command = new Command("members", "List the members of the cluster and mark the leader.") { ifFounders };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            var members = await clerk.GetMembersAsync(cancellationToken);
            if (!parsed.GetValue(ifFounders) || AreFounders(members.Configuration))
                Print(members, parsed);
            return ExitCode.Good;
        });
        return command;
    }

    public static Command Create(ClientOptions options) => new("member", "Change the members of the cluster.")
    {
        options.Force,
        AddCommand.Create(options),
        CreateChange(options, "promote", "Give a learner a vote, once it has caught up.", MemberChangeKind.Promote),
        CreateChange(options, "demote", "Make a voter a learner.", MemberChangeKind.Demote),
        CreateChange(options, "remove", "Remove a member.", MemberChangeKind.Remove),
        CreateMove(options),
    };

    /// <summary>Makes one change. Prints a warning first if the change is forced.</summary>
    /// <returns>The members after the change, and the leader that made it.</returns>
    public static async ValueTask<ClusterMembers> MakeAsync(
        Clerk clerk, MemberChange change, ClientOptions options, ParseResult parsed,
        CancellationToken cancellationToken)
    {
        var force = parsed.GetValue(options.Force);
        if (force)
            await parsed.InvocationConfiguration.Error.WriteLineAsync(
                "Warning: --force does not check whether a majority of the new members answers. Without one the "
                + "cluster stops until enough members run again.");
        // This finds the leader. A change that is lost on its way to the leader would have an unknown outcome.
        var (_, leader) = await clerk.GetMembersAsync(cancellationToken);
        if (change.Kind == MemberChangeKind.Promote)
        {
            var promotion = new Promotion(clerk, change.Id, parsed.InvocationConfiguration.Error)
            {
                HasDeadline = options.HasOwnTimeout(parsed),
                Force = force,
            };
            return new ClusterMembers(await promotion.RunAsync(cancellationToken), leader);
        }

        return new ClusterMembers(await SettledChange.MakeAsync(clerk, change, force, cancellationToken), leader);
    }

    /// <summary>Prints one line per member, with the same words for roles as <c>client status</c>.</summary>
    public static void Print(ClusterMembers members, ParseResult parsed)
    {
        foreach (var (id, address, role) in members.Configuration.Members)
        {
            var name = role == MemberRole.Learner ? "learner" : id == members.Leader ? "leader" : "follower";
            JsonOutput.Print(
                parsed, new() { ["id"] = id.Value, ["address"] = address, ["role"] = name },
                $"{id.Value}  {address}  {name}");
        }
    }

    /// <summary>Whether <c>init</c> would give these ids and addresses the fingerprint of their cluster.</summary>
    private static bool AreFounders(Configuration current)
    {
        var voters = current.Members.Select(member => new Member(member.Id, member.Address, MemberRole.Voter));
        return FirstStart.Founds(new Configuration(voters)).Configuration!.Founding == current.Founding;
    }

    private static AdministrationCommand CreateChange(
        ClientOptions options, string name, string description, MemberChangeKind kind)
    {
        var id = NodeArgument.Id();
        return Create(options, new(name, description) { id }, parsed => new(kind, new NodeId(parsed.GetValue(id))));
    }

    private static AdministrationCommand CreateMove(ClientOptions options)
    {
        var (id, address) = (NodeArgument.Id(), NodeArgument.Address());
        return Create(
            options, new("move", "Change the address of a member.") { id, address },
            parsed => new(MemberChangeKind.Move, new NodeId(parsed.GetValue(id)), $"{parsed.GetValue(address)}"));
    }

    private static AdministrationCommand Create(
        ClientOptions options, AdministrationCommand command, Func<ParseResult, MemberChange> change)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            Print(await MakeAsync(clerk, change(parsed), options, parsed, cancellationToken), parsed);
            return ExitCode.Good;
        });
        return command;
    }
}
