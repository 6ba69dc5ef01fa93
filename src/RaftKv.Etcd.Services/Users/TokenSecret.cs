using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>Replaces the secret that signs the tokens, which ends all of them.</summary>
internal static class TokenSecret
{
    /// <summary>Stores a new secret.</summary>
    /// <param name="clerk">A Clerk of root or of a member. No other reaches the users.</param>
    /// <param name="entropy">Draws the secret.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns><see langword="false"/> if authentication is off, so that there are no tokens.</returns>
    public static async Task<bool> ReplaceAsync(Clerk clerk, IEntropy entropy, CancellationToken cancellationToken)
    {
        while (true)
        {
            var before = await clerk.GetAsync(UserRules.Key, cancellationToken);
            if (StoredUsers.Parse(before.GetValueOrDefault().Span) is not { Enabled: true } users)
                return false;
            users.Secret = ByteString.Empty;
            var value = StoredUsers.NextValue(users, entropy);
            var swap = await clerk.CompareAndSwapAsync(UserRules.Key, before, value, cancellationToken);
            if (swap.Swapped)
                return true;
        }
    }
}
