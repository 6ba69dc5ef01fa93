using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Node.Commands;

/// <summary>
/// Makes one change of the members. If the response is lost, for example because the leader changed, it reads the
/// members to find out whether the change was made.
/// </summary>
internal static class SettledChange
{
    /// <returns>The members after the change.</returns>
    /// <exception cref="ClerkException">The change was not made, or not yet.</exception>
    public static async ValueTask<Configuration> MakeAsync(
        Clerk clerk, MemberChange change, bool force, CancellationToken cancellationToken)
    {
        try
        {
            return await clerk.ChangeMembersAsync([change], force, cancellationToken);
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
