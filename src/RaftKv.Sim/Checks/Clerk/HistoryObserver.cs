using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Records the operations of one Clerk in virtual time.</summary>
internal sealed class HistoryObserver(
    HistoryRecorder<KvInput, KvOutput> history, HistoryClock clock, RevisionOrder revisions, Scheduler scheduler,
    int client)
    : IClerkObserver
{
    private readonly Dictionary<long, OpenOperation> _open = [];

    /// <summary>Compares the answers with the model; null: the history has all of them.</summary>
    public CheckedCalls? Model { get; init; }

    /// <summary>Gets the input, the time and the Clerk's number of each call in the history.</summary>
    public Action<KvInput, long, long>? Called { get; init; }

    /// <summary>The number of operations that ended without an answer.</summary>
    public int UnknownOutcomes { get; private set; }

    public void Invoked(ClerkOperation operation)
    {
        scheduler.Record(
            scheduler.Current, TraceKind.Client, client, (long)operation.Kind,
            $"calls {Words(operation)}{How(operation)}");
        Model?.Invoked(operation);
        var call = IsInHistory(operation) ? RecordCall(operation) : 0;
        _open.Add(operation.Number, new OpenOperation(call, scheduler.NowTicks, revisions.Begin()));
    }

    public void Retrying(ClerkOperation operation, string problems) => Model?.Retrying(operation, problems);

    public void Completed(ClerkOperation operation, in KvResult result)
    {
        var open = _open[operation.Number];
        _open.Remove(operation.Number);
        scheduler.Record(
            scheduler.Current, TraceKind.Client, client, result.Revision,
            $"done  {Words(operation, result)}{How(operation)}, called at {Seconds.Moment(open.CalledTicks)}");
        Model?.Completed(operation, result);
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
        !IsStale(operation) && operation.Request is { NeedsHistory: false, Range: not { KeysOnly: true } };

    /// <summary>The model has no leases, so it knows neither these keys nor their end.</summary>
    private static bool HasLeases(in KvResult result) => result.Page?.Items.Any(item => item.Lease != 0) ?? false;

    private static string How(ClerkOperation operation) =>
        operation.Request.IsReadOnly ? $" {HistoryText.Of(operation.Consistency)}" : "";

    private int RecordCall(ClerkOperation operation)
    {
        var (input, time) = (HistoryNotation.Input(operation.Request), clock.Call());
        Called?.Invoke(input, time, operation.Number);
        return history.Call(client, input, time);
    }

    private string Words(ClerkOperation operation) =>
        $"c{client}.{operation.Number} {HistoryText.Of(operation.Request)}";

    private string Words(ClerkOperation operation, in KvResult result) =>
        $"c{client}.{operation.Number} {HistoryText.Of(operation.Request, result)}";

    /// <param name="Call">Its number in the history.</param>
    /// <param name="CalledTicks">When it began.</param>
    /// <param name="Revision">The highest revision that any client had seen by then.</param>
    private readonly record struct OpenOperation(int Call, long CalledTicks, long Revision);
}
