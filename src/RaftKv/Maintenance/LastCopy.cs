using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Maintenance;

/// <summary>
/// The newest state of a group that can elect no leader, because members have lost their files. A leader applies a
/// write before it acknowledges it. So this state has every acknowledged write, if all members still run and answer.
/// A member that was restarted knows of no commit, so it gives its whole log, if that would win an election.
/// </summary>
/// <param name="Server">The address of the member with the newest state.</param>
/// <param name="End">The last entry of that state. Without a term, the member has applied it already.</param>
internal sealed record LastCopy(string Server, SnapshotId End)
{
    /// <summary>Asks the endpoints of a group's Clerk, and the members that they name.</summary>
    /// <returns><see langword="null"/> if no member has lost its files, or if the rest is a majority.</returns>
    public static async Task<LastCopy?> FindAsync(Clerk clerk, CancellationToken cancellationToken)
    {
        var answers = await EndpointCluster.AskAsync(clerk, clerk.Group, clerk.Endpoints, cancellationToken);
        var named = answers.SelectMany(answer => answer.Status?.Configuration.Members ?? []);
        string[] others = [.. named.Select(member => member.Address).Except(clerk.Endpoints)];
        if (others.Length > 0)
            answers.AddRange(await EndpointCluster.AskAsync(clerk, clerk.Group, others, cancellationToken));
        if (!answers.Exists(HasLostFiles))
            return null;
        var (server, newest, _) = answers.MaxBy(answer => answer.Status?.Applied)!;
        var hasMajority = newest!.Configuration.Reached(voter => CanVote(voter) ? 1 : 0) > 0;
        if (hasMajority)
            return null;
        var (restarted, longest, _) = answers.MaxBy(answer => RankOf(answer.Status))!;
        var isRanked = newest.LastCopy.Index >= newest.Applied;
        if (isRanked && longest!.LastCopy.Index > LogIndex.Max(longest.Commit, newest.Applied))
            return new LastCopy(restarted, longest.LastCopy);
        return newest.Applied == LogIndex.Zero ? null : new LastCopy(server, new(newest.Applied, Term.Zero));

        bool CanVote(NodeId voter) => answers.Exists(
            answer => answer.Status is { IsStarting: false } status && status.Id == voter && !HasLostFiles(answer));
    }

    public static bool HasLostFiles(ServerAnswer answer) => answer.Status is { HasLostFiles: true };

    private static (long Term, long Index)? RankOf(ServerStatus? server) =>
        server is null ? null : (server.LastCopy.Term.Value, server.LastCopy.Index.Value);
}
