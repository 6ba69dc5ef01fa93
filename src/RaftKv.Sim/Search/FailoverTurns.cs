using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>In a fast failover, the voters stand by priority and then by id, so that they split no vote.</summary>
internal sealed class FailoverTurns
{
    /// <summary>How long a candidate of the highest priority waits, by the number of voters before it.</summary>
    private readonly Dictionary<int, long> _delays = [];

    /// <summary>Call this when a server has moved its election forward, because another one is gone.</summary>
    public bool IsInTurn(Raft raft, NodeId gone)
    {
        var rank = raft.Configuration.Voters.Count(voter => voter != gone && voter < raft.Id);
        var delay = raft.ElectionDeadline - raft.Now;
        var isPreferred = raft.Options.ElectionPriority == RaftOptions.HighestPriority;
        if (isPreferred)
            _delays[rank] = delay;
        var mayHurry = !Standing.Of(raft).IsNonVoter && raft.Options is { PreVote: true, CheckQuorum: true };
        // A server whose demotion is not committed yet may have no voter to wait for.
        var hasNoRival = raft.Configuration.Voters.All(voter => voter == gone);
        var isInTurn = isPreferred
            ? _delays.All(other => other.Key.CompareTo(rank) == other.Value.CompareTo(delay))
            : hasNoRival || _delays.All(other => other.Key > rank || other.Value < delay);
        return mayHurry && raft.IsReplacingLeader && delay >= 0 && isInTurn;
    }
}
