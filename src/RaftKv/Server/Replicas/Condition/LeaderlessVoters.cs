using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Tells an outage of the whole group from a lost link of this replica. In an outage, clients would gain nothing
/// elsewhere. All times are in ticks.
/// </summary>
internal sealed class LeaderlessVoters(Raft raft, IOtherMembers? others)
{
    /// <summary>When each voter last asked for a vote.</summary>
    private readonly Dictionary<NodeId, long> _stoodAt = [];

    private TimeSpan Patience => raft.Options.ElectionTimeout * Raft.TimeoutsOfCondition;

    /// <summary>Notes a request for a vote or a pre-vote.</summary>
    public void Note(in Message message, long now)
    {
        // A follower that only tries a candidate still has its leader.
        var isTrial = message is { Kind: MessageKind.PreVote, Number: Raft.TrialNumber };
        if (isTrial || !raft.Configuration.IsVoter(message.From))
            return;
        // Former members must not pile up.
        if (_stoodAt.Count > raft.Configuration.Members.Count)
            _stoodAt.Clear();
        _stoodAt[message.From] = now;
    }

    /// <summary>Whether so many voters are down or look for a leader that the rest are no majority.</summary>
    public bool RuleOutLeader(long now) =>
        raft is { IsBlank: false, IsRemoved: false, IsWithdrawn: false } && raft.Leader == NodeId.None
        && !MayBeMajority(now);

    private bool MayBeMajority(long now) => raft.Configuration.Reached(voter => IsLeaderless(voter, now) ? 0 : 1) > 0;

    private bool IsLeaderless(NodeId voter, long now) => voter == raft.Id
        || (_stoodAt.TryGetValue(voter, out var at) && now - at < Patience.Ticks)
        || others?.HasRefusedConnection(voter, Patience) == true;
}
