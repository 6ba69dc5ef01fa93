using System.ComponentModel;
using RaftKv.Consensus;

namespace RaftKv.Client;

/// <summary>Changes members with a cancellation token as the second argument.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClerkMemberExtensions
{
    /// <summary>Calls <see cref="Clerk.ChangeMembersAsync"/> without force.</summary>
    [Obsolete("Name the argument: cancellationToken: token."), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<Configuration> ChangeMembersAsync(
        this Clerk clerk, IReadOnlyList<MemberChange> changes, CancellationToken cancellationToken) =>
        clerk.ChangeMembersAsync(changes, force: false, cancellationToken);
}
