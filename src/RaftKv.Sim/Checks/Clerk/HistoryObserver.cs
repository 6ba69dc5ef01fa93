using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>Records the operations of one Clerk in virtual time.</summary>
internal sealed class HistoryObserver(
    HistoryRecorder<KvInput, KvOutput> history, HistoryClock clock, RevisionOrder revisions, Scheduler scheduler,
    Situations situations, int client)
    : IClerkObserver
{
    private readonly SortedDictionary<long, OpenOperation> _open = [];

    /// <summary>Compares the answers with the model; null: the history has all of them.</summary>
    public CheckedCalls? Model { get; init; }

    /// <summary>The number of operations that ended without an answer.</summary>
    public int UnknownOutcomes { get; private set; }

    /// <summary>Describes the operations that still wait for an answer, and the last problem of each.</summary>
    public IEnumerable<string> Waiting => _open.Values.Select(open =>
        $"{Words(open.Operation)} (called at {Seconds.Moment(open.CalledTicks)}; last problem: {open.Problem})");

    public void Invoked(ClerkOperation operation)
    {
        scheduler.Record(
            scheduler.Current, TraceKind.Client, client, (long)operation.Kind,
            $"calls {Words(operation)}{How(operation)}");
        Model?.Invoked(operation);
        var open = new OpenOperation(operation, scheduler.NowTicks);
        _open.Add(operation.Number, open);
        open.Revision = revisions.Begin();
        if (IsInHistory(operation))
            open.Call = history.Call(client, HistoryNotation.Input(operation.Request), clock.Call());
    }

    public void Retrying(ClerkOperation operation, string problems)
    {
        if (_open.TryGetValue(operation.Number, out var open))
            open.Problem = problems;
    }

    public void Completed(ClerkOperation operation, in KvResult result)
    {
        var open = _open[operation.Number];
        _open.Remove(operation.Number);
        scheduler.Record(
            scheduler.Current, TraceKind.Client, client, result.Revision,
            $"done  {Words(operation, result)}{How(operation)}, called at {Seconds.Moment(open.CalledTicks)}");
        Model?.Completed(operation, result);
        if (result.Page is { Next: not null } page && page.Items.Count != operation.Request.Range!.Limit)
            situations.Reach(Situation.PageCutShort);
        if (IsStale(operation))
            return;
        if (IsInHistory(operation) && HasLeases(result))
            history.Discard(open.Call);
        else if (IsInHistory(operation))
            history.Return(open.Call, HistoryNotation.Output(operation.Request, result), clock.Return());
        try
        {
            revisions.End(open.Revision, result, new RevisionOrder.Change(client, operation));
        }
        catch (InvariantViolationException violation)
        {
            scheduler.Fail(null, violation);
        }
    }

    public void Failed(ClerkOperation operation, string reason)
    {
        scheduler.Record(scheduler.Current, TraceKind.Client, client, -2, $"fails {Words(operation)}: {reason}");
        Model?.Failed(operation, reason);
        if (!operation.Request.IsReadOnly)
            situations.Reach(Situation.WriteGivenUpInTime);
        if (_open.Remove(operation.Number, out var open) && IsInHistory(operation))
            history.Discard(open.Call);
    }

    public void Unknown(ClerkOperation operation, string reason)
    {
        scheduler.Record(scheduler.Current, TraceKind.Client, client, -3, $"lost  {Words(operation)}: {reason}");
        if (_open.Remove(operation.Number, out var open) && IsInHistory(operation))
            history.Lose(open.Call);
        Model?.Unknown(operation, reason);
        UnknownOutcomes++;
    }

    /// <summary>Any server answers a watch, or a stale read.</summary>
    private static bool IsStale(ClerkOperation operation) =>
        operation.Consistency == ReadConsistency.Stale || operation.Kind == KvOperation.Watch;

    /// <summary>
    /// The checker's model knows present values only. <see cref="Model"/> checks all other answers.
    /// </summary>
    private static bool IsInHistory(ClerkOperation operation) =>
        !IsStale(operation) && !operation.Request.NeedsHistory;

    /// <summary>The model has no leases, so it knows neither these keys nor their end.</summary>
    private static bool HasLeases(in KvResult result) => result.Page?.Items.Any(item => item.Lease != 0) ?? false;

    private static string How(ClerkOperation operation) =>
        operation.Request.IsReadOnly ? $" {HistoryText.Of(operation.Consistency)}" : "";

    private string Words(ClerkOperation operation) =>
        $"c{client}.{operation.Number} {HistoryText.Of(operation.Request)}";

    private string Words(ClerkOperation operation, in KvResult result) =>
        $"c{client}.{operation.Number} {HistoryText.Of(operation.Request, result)}";

    private sealed class OpenOperation(ClerkOperation operation, long calledTicks)
    {
        public ClerkOperation Operation { get; } = operation;

        public long CalledTicks { get; } = calledTicks;

        public string Problem { get; set; } = "none, the first attempt is under way";

        /// <summary>Its number in the history.</summary>
        public int Call { get; set; }

        /// <summary>The highest revision that any client had seen when the operation began.</summary>
        public long Revision { get; set; }
    }
}
