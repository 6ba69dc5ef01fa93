using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Spreads the leaders of many groups over their nodes. If this node leads at least two groups more than another node,
/// it lets that one lead one of them. It looks again after ten election time-outs, so that load moves slowly.
/// </summary>
/// <remarks>
/// A successor may reach the leader but no majority. Then each hand-over costs the group an election, and the
/// leadership comes back. So the wait doubles when the same hand-over is needed again and again.
/// </remarks>
internal sealed class LeaderBalance : IDisposable
{
    private const int IntervalInElectionTimeouts = 10;
    private const int TriesWithoutBackoff = 2;
    private const int DoublingsMost = 6;

    private readonly IReadOnlyDictionary<GroupId, IReplica> _groups;
    private readonly TimeSpan _interval;
    private readonly Func<NodeId, NodeId> _nodeOf;
    private readonly ITimer _timer;
    private (IReplica Replica, NodeId Successor)? _last;
    private int _tries;

    public LeaderBalance(
        IReadOnlyDictionary<GroupId, IReplica> groups, TimeProvider time, Func<NodeId, NodeId> nodeOf)
    {
        (_groups, _nodeOf) = (groups, nodeOf);
        _interval = IntervalInElectionTimeouts * groups.Values.Max(replica => replica.ElectionTimeout);
        _timer = time.CreateTimer(_ => OnTimer(), null, _interval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Finds the group to hand over, and its next leader.</summary>
    /// <param name="groups">The groups of this node.</param>
    /// <param name="nodeOf">Returns the node of a replica.</param>
    /// <returns>The replica and the next leader; <see langword="null"/> if the leaders are spread evenly.</returns>
    public static (IReplica Replica, NodeId Successor)? Find(
        IReadOnlyCollection<IReplica> groups, Func<NodeId, NodeId> nodeOf)
    {
        var leaders = new Dictionary<NodeId, int>();
        foreach (var replica in groups)
        {
            var leader = nodeOf(replica.Raft.Leader);
            leaders[leader] = leaders.GetValueOrDefault(leader) + 1;
        }

        (IReplica Replica, NodeId Successor)? best = null;
        var fewest = int.MaxValue;
        foreach (var replica in groups)
        {
            if (replica.Raft is not { Role: Role.Leader } raft)
                continue;
            foreach (var follower in raft.Followers)
            {
                var count = leaders.GetValueOrDefault(nodeOf(follower.Id));
                // A successor that is slow to take over would stop the group for as long.
                if (count < fewest && count <= leaders[nodeOf(raft.Id)] - 2 && raft.Configuration.IsVoter(follower.Id)
                    && follower.Condition == NoticeKind.FollowerReplicates && follower.Match >= raft.CommitIndex)
                    (best, fewest) = ((replica, follower.Id), count);
            }
        }

        return best;
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void OnTimer()
    {
        IReplica[] groups = [.. _groups.OrderBy(group => group.Key).Select(group => group.Value)];
        var next = Find(groups, _nodeOf);
        _tries = next is not null && next == _last ? _tries + 1 : 1;
        _last = next;
        if (next is var (replica, successor))
            _ = replica.TransferAsync(successor);
        var doublings = Math.Clamp(_tries - TriesWithoutBackoff, 0, DoublingsMost);
        _timer.Change(_interval * (1 << doublings), Timeout.InfiniteTimeSpan);
    }
}
