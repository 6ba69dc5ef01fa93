using System.Globalization;

namespace RaftKv.Consensus;

// Checks before a change of membership. If its voters do not respond, or store nothing, the change is never committed
// and no leader can be elected after it.
public sealed partial class Raft
{
    // A voter with an open connection may only have paused, as in a garbage collection.
    private const int TimeoutsUntilVoterIsLost = 3;

    /// <summary>Checks that the voters that respond now are a majority before and after the change.</summary>
    private (ProposalStatus Status, string? Reason) RequireMajorities(Configuration next, NodeId[] disconnected)
    {
        // A joint configuration needs a majority of both the new and the current configuration.
        var after = ConfigurationChange.End(next);
        foreach (var (half, name) in ((Configuration, string)[])[(after, "new"), (Configuration, "current")])
        {
            NodeId[] silent = [.. half.Voters.Where(voter => WhyAbsent(half, voter, disconnected) is not null)];
            if (half.Reached(voter => silent.Contains(voter) ? 0 : 1) == 1)
                continue;
            var reasons = string.Join(
                " and ", silent.Select(voter => $"{voter.Name} {WhyAbsent(half, voter, disconnected)}"));
            var them = silent.Length == 1 ? "it" : "them";
            var mustWait = silent.Any(voter => IsAwaited(voter, isConnected: !disconnected.Contains(voter)));
            var status = mustWait ? ProposalStatus.Busy : ProposalStatus.Refused;
            return (status, $"{reasons}; without {them} the {name} configuration has no majority");
        }

        return (ProposalStatus.Appended, null);
    }

    /// <summary>Why a voter does not count as responsive; <see langword="null"/> if it does.</summary>
    private string? WhyAbsent(Configuration half, NodeId voter, NodeId[] disconnected)
    {
        // The leader's own new address may be wrong, too: then no other voter can reach it.
        if (voter == Id)
            return half.Find(Id)?.Address == Configuration.Find(Id)?.Address || half.Voters.All(each => each == Id)
                ? null
                : "has not answered at its new address";
        if (Follower(voter) is not { } follower)
            return "is unknown to the leader";
        if (follower.IsBlank || follower.HasLostEntries)
            return "has lost its data";
        if (half.Find(voter)?.Address != Configuration.Find(voter)?.Address)
            return "has not answered at its new address";
        var silence = SilenceOf(follower);
        if (follower.Round == 0 || silence >= _options.ElectionTimeout)
            return $"has not answered for {Seconds(silence)}";
        // Heartbeats skip the disk, so an answer does not show that the voter could commit anything.
        if (HasStalled(follower, timeouts: 1))
            return $"has stored nothing for {Seconds(StallOf(follower))}";
        // A crash closes the connection long before the silence is noticed.
        return disconnected.Contains(voter) ? "is not connected" : null;
    }

    /// <summary>Whether an absent voter may work again soon. Then a change must wait, and is not refused.</summary>
    private bool IsAwaited(NodeId voter, bool isConnected)
    {
        if (Follower(voter) is not { IsBlank: false, HasLostEntries: false } follower)
            return false;
        var silence = SilenceOf(follower);
        var hasSlowFlush = HasStalled(follower, timeouts: 1) && ConditionOf(follower) != MemberCondition.Stuck;
        // Soon after an election, a voter may not have had time to respond.
        if (silence < _options.ElectionTimeout)
            return follower.Round == 0 || hasSlowFlush;
        return isConnected && silence < _options.ElectionTimeout * TimeoutsUntilVoterIsLost;
    }

    private static string Seconds(TimeSpan time) =>
        time.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture) + " s";
}
