using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>The snapshot with which a damaged member can start again; see <see cref="Server.NodeRepair"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RepairSnapshot
{
    /// <summary>A cluster that loses so many leaders during one repair needs an operator.</summary>
    private const int MostLeaders = 10;

    /// <summary>
    /// Lets the other members commit a new entry, and reads a snapshot from the leader that contains it. The damaged
    /// member must not run. If that leader goes, the pieces begin again at offset 0, from the next one.
    /// </summary>
    /// <param name="platform">What the Clerk runs on.</param>
    /// <param name="options">Options of the Clerk. The endpoints are other members.</param>
    /// <param name="self">The damaged member.</param>
    /// <param name="founding">
    /// The <see cref="Configuration.Founding"/> of its cluster; 0 if it is lost. A client cannot tell clusters of the
    /// same name apart.
    /// </param>
    /// <exception cref="ClerkException">No majority answers, or the node is not a member of this cluster.</exception>
    public static async IAsyncEnumerable<InstallSnapshot> ReadAsync(
        NodePlatform platform, ClerkOptions options, Member self, ulong founding)
    {
        // The address of a member may have gone to another cluster of the same name.
        options = options with { Founding = () => founding, IsInMember = true };
        await using var clerk = new Clerk(platform, options);
        var now = (await clerk.GetMembersAsync()).Configuration;
        if ((founding != 0 && founding != now.Founding) || now.Find(self.Id)?.Address != self.Address)
            throw new ClerkRefusedException($"{self.Id.Name} at {self.Address} is not a member of this cluster: {now}");
        founding = now.Founding;
        // The member is there already. But this is an entry that a cluster accepts whatever it replicates.
        await clerk.ChangeMembersAsync([new MemberChange(MemberChangeKind.Move, self.Id, self.Address)]);
        // The endpoints may name only the leader that is about to go.
        var others = now.Members.Where(member => member.Id != self.Id).Select(member => member.Address);
        string[] endpoints = [.. options.Endpoints.Union(others)];
        await using var members = new Clerk(platform, options with { Endpoints = endpoints });
        var leader = await FindLeaderAsync(clerk, CancellationToken.None);
        for (var leaders = 1; ; leaders++)
        {
            var source = leader;
            await using var reader = new Clerk(platform, options with { Endpoints = [source] });
            await using var pieces = reader.Administration
                .ReadPiecesAsync(source, isBackup: false, CancellationToken.None, HasSuccessorAsync)
                .GetAsyncEnumerator();
            while (await MoveNextAsync())
                yield return pieces.Current;
            if (leader == source)
                yield break;

            async Task<bool> MoveNextAsync()
            {
                try
                {
                    return await pieces.MoveNextAsync();
                }
                catch (ClerkException failure) when (failure is not KvRejectedException)
                {
                    if (!await HasSuccessorAsync())
                        throw;
                    return false;
                }
            }

            async Task<bool> HasSuccessorAsync()
            {
                if (leader == source && leaders < MostLeaders)
                    leader = await TryFindLeaderAsync(members) ?? source;
                return leader != source;
            }
        }
    }

    /// <summary>Asks only briefly, because the former leader may return, and then its pieces still count.</summary>
    private static async Task<string?> TryFindLeaderAsync(Clerk clerk)
    {
        using var deadline = new CancellationTokenSource(clerk.ShortTimeout, clerk.Time);
        try
        {
            return await FindLeaderAsync(clerk, deadline.Token);
        }
        catch (Exception failure) when (failure is ClerkException or OperationCanceledException)
        {
            return null;
        }
    }

    private static async Task<string> FindLeaderAsync(Clerk clerk, CancellationToken cancellationToken)
    {
        // A leader that is leaving, or has just stepped down, names no leader. The next call waits for its successor.
        while (true)
        {
            var (members, leader) = await clerk.GetMembersAsync(cancellationToken);
            if (members.Find(leader) is { } member)
                return member.Address;
        }
    }
}
