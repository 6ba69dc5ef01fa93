using System.Diagnostics.Metrics;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Callers that wait for their entry to be applied. When an entry is applied at the caller's index and has the caller's
/// term, the caller gets its result. If the term differs, the caller's entry was replaced and gets "not applied".
/// </summary>
/// <param name="now">The time in ticks.</param>
internal sealed class PendingProposals<TResult>(Func<long> now)
{
    private readonly Dictionary<long, Caller> _undecided = [];
    private readonly Dictionary<LogIndex, Waiter> _waiting = [];
    private long _lastNumber;

    /// <summary>The number of waiting callers.</summary>
    public int Count { get; private set; }

    /// <summary>Whether a caller waits for an entry that the core has appended.</summary>
    public bool WaitsForEntries => _waiting.Count > 0;

    /// <summary>The number of callers that got no result.</summary>
    public long Failed { get; private set; }

    /// <summary>Records the time from a proposal to its result; <see langword="null"/>: nobody wants to know.</summary>
    public Histogram<double>? Seconds { get; set; }

    /// <summary>Counts a write that got no result, although it did not wait here.</summary>
    public void CountFailed() => Failed++;

    /// <summary>The number for a proposal whose caller waits elsewhere.</summary>
    public long NextNumber() => ++_lastNumber;

    /// <summary>
    /// Registers a caller before the core gets its command, so that even an immediate decision reaches it.
    /// </summary>
    /// <returns>The number for the proposal.</returns>
    public long Register(out Task<ProposalOutcome<TResult>> outcome)
    {
        var completion = new TaskCompletionSource<ProposalOutcome<TResult>>();
        _undecided.Add(++_lastNumber, new Caller(completion, Seconds is null ? 0 : now()));
        Count++;
        outcome = completion.Task;
        return _lastNumber;
    }

    /// <summary>
    /// Lets a caller wait for the entry that the core has appended, or answers it if the core has refused.
    /// </summary>
    public void Decide(in ProposalResult decision, NodeId leader)
    {
        if (!_undecided.Remove(decision.ProposalNumber, out var caller))
            return;
        if (decision.Status == ProposalStatus.Appended)
        {
            _waiting.Add(decision.Index, new Waiter(decision.Term, caller));
            return;
        }

        Complete(caller, new(decision.Status, default, leader, decision.Reason));
    }

    /// <summary>Answers the caller that waits for an entry which was just applied.</summary>
    public void Applied(LogIndex index, Term term, TResult? result)
    {
        if (!_waiting.Remove(index, out var waiter))
            return;
        Complete(waiter.Caller, waiter.Term == term
            ? new(ProposalStatus.Applied, result, NodeId.None)
            : new(ProposalStatus.NotApplied, default, NodeId.None));
    }

    /// <summary>
    /// Answers "unknown" to the callers up to <paramref name="index"/>, because a snapshot has replaced their entries.
    /// </summary>
    public void Skipped(LogIndex index)
    {
        foreach (var skipped in _waiting.Keys.Where(waiting => waiting <= index).Order().ToArray())
        {
            // A callback may dispose this replica, which completes the remaining callers.
            if (_waiting.Remove(skipped, out var waiter))
                Complete(waiter.Caller, new(ProposalStatus.Unknown, default, NodeId.None));
        }
    }

    /// <summary>
    /// Answers "unknown" to all waiting callers, because this replica no longer leads. Even an entry that is truncated
    /// here may be committed by another leader (paper, figure 8).
    /// </summary>
    public void Deposed()
    {
        // This is called after every turn.
        if (_waiting.Count > 0)
            Skipped(new LogIndex(long.MaxValue));
    }

    /// <summary>Answers "unknown" to all remaining callers, because the replica stops.</summary>
    public void Stop()
    {
        Deposed();
        foreach (var number in _undecided.Keys.Order().ToArray())
        {
            _undecided.Remove(number, out var caller);
            Complete(caller, new(ProposalStatus.Unknown, default, NodeId.None));
        }
    }

    private void Complete(in Caller caller, ProposalOutcome<TResult> outcome)
    {
        Count--;
        if (outcome.Status != ProposalStatus.Applied)
            Failed++;
        else if (caller.Since > 0)
            Seconds?.Record(TimeSpan.FromTicks(now() - caller.Since).TotalSeconds);
        caller.Completion.SetResult(outcome);
    }

    private readonly record struct Caller(TaskCompletionSource<ProposalOutcome<TResult>> Completion, long Since);

    private readonly record struct Waiter(Term Term, Caller Caller);
}
