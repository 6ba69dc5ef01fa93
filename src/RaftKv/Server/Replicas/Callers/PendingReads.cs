using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The outcome of <see cref="Replica{TResult}.ReadAsync"/>; the leader, if known.</summary>
public readonly record struct ReadOutcome(ReadStatus Status, NodeId Leader);

/// <summary>
/// Callers that wait to read. They wait first for the read index from the core, then until the state machine has
/// applied it.
/// </summary>
internal sealed class PendingReads
{
    private readonly Dictionary<long, TaskCompletionSource<ReadOutcome>> _undecided = [];
    private readonly PriorityQueue<TaskCompletionSource<ReadOutcome>, (LogIndex Index, long Number)> _waiting = new();
    private long _lastNumber;
    private LogIndex _highestIndex;

    /// <summary>The number of waiting callers.</summary>
    public int Count => _undecided.Count + _waiting.Count;

    /// <summary>The first entry for which a caller waits.</summary>
    public LogIndex? FirstIndex => _waiting.TryPeek(out _, out var read) ? read.Index : null;

    /// <summary>Registers a caller before the core gets its read.</summary>
    /// <returns>The number for the read.</returns>
    public long Register(out Task<ReadOutcome> outcome)
    {
        var completion = new TaskCompletionSource<ReadOutcome>();
        _undecided.Add(++_lastNumber, completion);
        outcome = completion.Task;
        return _lastNumber;
    }

    /// <summary>Registers a caller that accepts any state, as soon as there is one.</summary>
    public Task<ReadOutcome> Wait()
    {
        var number = Register(out var outcome);
        Decide(new ReadResult(number, ReadStatus.Ready, LogIndex.Zero), NodeId.None);
        return outcome;
    }

    /// <summary>
    /// Lets a caller wait for the read index that the core has found, or answers it if there is none.
    /// </summary>
    public void Decide(in ReadResult decision, NodeId leader)
    {
        if (!_undecided.Remove(decision.ReadNumber, out var completion))
            return;
        _highestIndex = LogIndex.Max(_highestIndex, decision.Index);
        if (decision.Status == ReadStatus.Ready)
            _waiting.Enqueue(completion, (decision.Index, decision.ReadNumber));
        else
            completion.SetResult(new(decision.Status, leader));
    }

    /// <summary>Answers the callers whose read index the state machine has reached.</summary>
    public void Applied(LogIndex index)
    {
        while (_waiting.TryPeek(out var completion, out var read) && read.Index <= index)
        {
            _waiting.Dequeue();
            completion.SetResult(new(ReadStatus.Ready, NodeId.None));
        }
    }

    /// <summary>
    /// Answers "no leader" to the callers that need entries after the commit index. Without a leader, the replica may
    /// never get those.
    /// </summary>
    public void LeaderLost(LogIndex committed) => EndAfter(committed, new(ReadStatus.NoLeader, NodeId.None));

    /// <summary>Gives an outcome to the callers that need entries after the commit index.</summary>
    public void EndAfter(LogIndex committed, ReadOutcome outcome)
    {
        if (_highestIndex <= committed)
            return;
        _highestIndex = committed;
        var reads = _waiting.UnorderedItems.OrderBy(read => read.Priority).ToArray();
        _waiting.Clear();
        _waiting.EnqueueRange(reads.Where(read => read.Priority.Index <= committed));
        foreach (var (completion, _) in reads.Where(read => read.Priority.Index > committed))
            completion.SetResult(outcome);
    }

    /// <summary>Answers "no leader" to all remaining callers, because the replica stops.</summary>
    public void Stop()
    {
        while (_waiting.TryDequeue(out var completion, out _))
            completion.SetResult(new(ReadStatus.NoLeader, NodeId.None));
        foreach (var number in _undecided.Keys.Order().ToArray())
        {
            _undecided.Remove(number, out var completion);
            completion!.SetResult(new(ReadStatus.NoLeader, NodeId.None));
        }
    }
}
