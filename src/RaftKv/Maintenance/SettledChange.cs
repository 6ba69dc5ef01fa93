using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Maintenance;

/// <summary>
/// Makes one change of the members. If the response is lost, for example because the leader changed, it reads the
/// members to find out whether the change was made.
/// </summary>
internal static class SettledChange
{
    /// <returns>The members after the change.</returns>
    /// <exception cref="ClerkException">The change was not made, or not yet.</exception>
    public static async ValueTask<Configuration> MakeAsync(
        Clerk clerk, MemberChange change, bool force, CancellationToken cancellationToken,
        Action<KvReply>? busy = null)
    {
        try
        {
            var request = new MembershipRequest([change], WhenSettled: false) { Force = force };
            await clerk.Administration.AskMembersAsync(request, cancellationToken, busy);
            return await clerk.GetSettledMembersAsync(cancellationToken);
        }
        catch (ClerkOutcomeUnknownException unknown) when (!cancellationToken.IsCancellationRequested)
        {
            // Without changes, this call returns the members as soon as no change is in progress.
            var members = await clerk.ChangeMembersAsync([], cancellationToken: cancellationToken);
            if (IsMade(change, members))
                return members;
            throw new ClerkOutcomeUnknownException(
                $"{unknown.Message} The members do not show the change yet.", unknown);
        }
    }

    /// <summary>Gives a new learner its vote, or removes it again if it cannot get one.</summary>
    /// <returns>The members; <see langword="null"/>: the node has no vote, and the operator was told why.</returns>
    public static async ValueTask<Configuration?> PromoteAsync(
        Clerk clerk, NodeId node, TextWriter error, CancellationToken cancellationToken, bool hasDeadline = false)
    {
        try
        {
            return await new Promotion(clerk, node, error) { HasDeadline = hasDeadline }.RunAsync(cancellationToken);
        }
        catch (KvRejectedException refusal)
        {
            await MakeAsync(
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

    private static bool IsMade(MemberChange change, Configuration configuration)
    {
        var now = configuration.Members.Where(member => member.Id == change.Id).ToArray();
        return change.Kind switch
        {
            MemberChangeKind.AddLearner or MemberChangeKind.Move =>
                now is [{ Address: var address }] && address == change.Address,
            MemberChangeKind.Promote => now is [{ Role: MemberRole.Voter }],
            MemberChangeKind.Demote => now is [{ Role: MemberRole.Learner }],
            MemberChangeKind.Remove => now is [],
            _ => false,
        };
    }
}
