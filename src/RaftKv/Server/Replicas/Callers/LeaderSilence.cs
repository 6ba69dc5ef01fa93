using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Lets callers wait while a replica hears no leader. A client whose leader hangs then learns of the successor at once,
/// and not with its next question.
/// </summary>
/// <param name="raft">The replica's core.</param>
/// <param name="time">The node's clock.</param>
/// <param name="now">The clock of the core.</param>
internal sealed class LeaderSilence(Raft raft, TimeProvider time, Func<long> now)
{
    private readonly LinkedList<TaskCompletionSource> _waiting = [];
    private readonly List<TaskCompletionSource<NodeId>> _waitingForLeader = [];

    /// <summary>Waits until the replica hears a leader or leads, but no longer than an election timeout.</summary>
    /// <param name="longest">A further limit of the wait.</param>
    public async ValueTask WaitForEndAsync(TimeSpan longest)
    {
        if (longest <= TimeSpan.Zero || !raft.MissesLeader(now()))
            return;
        var ended = new TaskCompletionSource();
        var node = _waiting.AddLast(ended);
        var timeout = longest < raft.Options.ElectionTimeout ? longest : raft.Options.ElectionTimeout;
        using var timer = time.CreateTimer(_ => ended.TrySetResult(), null, timeout, Timeout.InfiniteTimeSpan);
        await ended.Task;
        node.List?.Remove(node);
    }

    /// <summary>Returns the first leader that the replica knows from now on, however briefly that one leads.</summary>
    /// <returns>None if the time runs out, or the replica stops.</returns>
    public async Task<NodeId> WaitForLeaderAsync(TimeSpan longest)
    {
        if (raft.Leader != NodeId.None)
            return raft.Leader;
        var found = new TaskCompletionSource<NodeId>();
        _waitingForLeader.Add(found);
        using var timer =
            time.CreateTimer(_ => found.TrySetResult(NodeId.None), null, longest, Timeout.InfiniteTimeSpan);
        var leader = await found.Task;
        _waitingForLeader.Remove(found);
        return leader;
    }

    /// <summary>Ends the waits if the turn has brought a leader.</summary>
    public void TurnEnded()
    {
        if (_waitingForLeader.Count > 0 && raft.Leader != NodeId.None)
            ReportLeader();
        if (_waiting.Count > 0 && !raft.MissesLeader(now()))
            EndSilence();
    }

    /// <summary>Ends all waits.</summary>
    public void Release()
    {
        ReportLeader();
        EndSilence();
    }

    private void ReportLeader()
    {
        foreach (var found in _waitingForLeader.ToArray())
            found.TrySetResult(raft.Leader);
    }

    private void EndSilence()
    {
        while (_waiting.First is { } first)
        {
            _waiting.Remove(first);
            first.Value.TrySetResult();
        }
    }
}
