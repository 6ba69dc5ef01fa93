using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Spreads the leaders of many groups over their nodes. While this node leads at least two groups more than another
/// node, it hands them over, one at a time. It looks again after ten election timeouts. No group goes to a replica
/// with a lower election priority.
/// </summary>
internal sealed class LeaderBalance : IDisposable
{
    private const int IntervalInElectionTimeouts = 10;
    private const int PollsInElectionTimeout = 10;

    private readonly IReadOnlyDictionary<GroupId, IReplica> _groups;
    private readonly TimeProvider _time;
    private readonly TimeSpan _interval;
    private readonly Func<NodeId, NodeId> _nodeOf;
    private readonly Func<GroupId, MemberChannels> _channelsOf;
    private readonly ITimer _timer;
    private bool _isDisposed;

    public LeaderBalance(
        IReadOnlyDictionary<GroupId, IReplica> groups, TimeProvider time, Func<NodeId, NodeId> nodeOf,
        Func<GroupId, MemberChannels> channelsOf)
    {
        _groups = groups;
        _time = time;
        _nodeOf = nodeOf;
        _channelsOf = channelsOf;
        _interval = IntervalInElectionTimeouts * groups.Values.Max(replica => replica.ElectionTimeout);
        _timer = time.CreateTimer(_ => OnTimer(), null, _interval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The most groups that a node may lead if it shall get another one from this node.</summary>
    private int MostOfSuccessor => _groups.Values.Count(replica => replica.Raft.Role == Role.Leader) - 2;

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _timer.Dispose();
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void OnTimer()
    {
        var next = await ChooseAsync();
        // A successor may hand a group back at once, so each group moves at most once in a round.
        var moved = new HashSet<GroupId>();
        while (next is not null && moved.Add(next.Group) && await TryAsync(next))
            next = await ChooseAsync();
        if (!_isDisposed)
            _timer.Change(_interval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Asks the possible successors how many groups they lead. This node sees only the groups that it shares with
    /// them. By that count, every node of a large store would lead too many, and the leaders would never rest.
    /// </summary>
    /// <returns><see langword="null"/> if the leaders are spread evenly.</returns>
    private async Task<HandOver?> ChooseAsync()
    {
        foreach (var replica in _groups.Values.Where(replica => replica.Raft.Role != Role.Leader))
            replica.Members.LowPriority.Clear();
        var questions = Candidates().Select(each => (Candidate: each, Answer: AskAsync(each))).ToArray();
        var counts = new Dictionary<HandOver, (int All, int Led)>();
        foreach (var (candidate, answer) in questions)
        {
            if (await answer is { IsStarting: false } status && HasPriority(candidate, status)
                && status.Groups.Led <= MostOfSuccessor)
                counts[candidate] = status.Groups;
        }

        // The groups have gone on meanwhile.
        return Possible().Where(each => counts.ContainsKey(each) && MayLeadTooFew(each.Node))
            .MinBy(each => Math.Max(counts[each].Led, SharedGroupsLedBy(each.Node)));
    }

    private static bool HasPriority(HandOver candidate, ServerStatus successor)
    {
        var hasPriority = successor.ElectionPriority >= candidate.Replica.Raft.Options.ElectionPriority;
        candidate.Replica.Members.LowPriority.Note(candidate.Successor, !hasPriority);
        return hasPriority;
    }

    /// <summary>One possible hand-over for each node that may lead too few groups.</summary>
    /// <remarks>A node may have another priority in each group, so the next round asks about the next group.</remarks>
    private IEnumerable<HandOver> Candidates() => Possible()
        .OrderBy(each => each.Replica.Members.LowPriority[each.Successor] is { Value: true })
        .DistinctBy(each => each.Node)
        .Where(each => MayLeadTooFew(each.Node));

    private bool MayLeadTooFew(NodeId node) => SharedGroupsLedBy(node) <= MostOfSuccessor;

    private IEnumerable<HandOver> Possible() =>
        from entry in _groups.OrderBy(entry => entry.Key)
        from follower in entry.Value.Leadership.Candidates(HandOverCause.Imbalance)
        where follower.Condition == NoticeKind.FollowerReplicates && !entry.Value.KeepsEntriesForFollower
        select new HandOver(entry.Key, entry.Value, follower.Id, _nodeOf(follower.Id));

    private int SharedGroupsLedBy(NodeId node) => _groups.Values.Count(replica => _nodeOf(replica.Raft.Leader) == node);

    private Task<ServerStatus?> AskAsync(HandOver candidate)
    {
        var raft = candidate.Replica.Raft;
        var successor = raft.Configuration.Find(candidate.Successor)!.Value;
        return _channelsOf(candidate.Group).AskStatusAsync(successor, raft.Options.MemberCallTimeout);
    }

    /// <returns>Whether the successor has won its election.</returns>
    private async Task<bool> TryAsync(HandOver handOver)
    {
        var replica = handOver.Replica;
        if (replica.Leadership.TryHandOver(HandOverCause.Imbalance, voter => voter == handOver.Successor) is null
            || await replica.Leadership.LastTransfer != TransferStatus.Done)
            return false;
        for (var poll = 0; poll < PollsInElectionTimeout && !replica.IsStopped; poll++)
        {
            await Task.Delay(replica.ElectionTimeout / PollsInElectionTimeout, _time);
            if (replica.Raft.Leader != NodeId.None)
                break;
        }

        return replica.Raft.Leader == handOver.Successor;
    }

    private sealed record HandOver(GroupId Group, IReplica Replica, NodeId Successor, NodeId Node);
}
