using RaftKv.Linearizability;
using RaftKv.Linearizability.Models;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// The calls of all clients in one run, which must be linearizable. <see cref="ScenarioRun.History"/> creates it. The
/// run orders the calls and the returns, so nobody passes a time.
/// </summary>
/// <typeparam name="TInput">A request.</typeparam>
/// <typeparam name="TOutput">An answer.</typeparam>
public sealed class ScenarioHistory<TInput, TOutput> : IScenarioHistory
    where TInput : notnull
{
    private readonly ScenarioRun _run;
    private readonly HistoryClock _clock;
    private readonly Func<TInput, Outcome<TOutput>, string> _describe;
    private readonly Func<IReadOnlyList<Operation<TInput, TOutput>>, HistoryViolation?> _findViolation;
    private readonly List<HistoryCall<TInput, TOutput>> _calls = [];
    private string _property = LinearizabilityCheck.Property;
    private Func<IReadOnlyList<HistoryCall<TInput, TOutput>>, string>? _explain;

    internal ScenarioHistory(
        ScenarioRun run, Func<TInput, Outcome<TOutput>, string> describe,
        Func<IReadOnlyList<Operation<TInput, TOutput>>, HistoryViolation?> findViolation) =>
        (_run, _clock, _describe, _findViolation) = (run, new(run.World.Scheduler), describe, findViolation);

    int IScenarioHistory.Calls => _calls.Count;

    int IScenarioHistory.Returned => _calls.Count(call => call.Operation.Outcome.IsKnown);

    int IScenarioHistory.Unknown => _calls.Count(call => call.IsOpen);

    bool IScenarioHistory.HasOnlyWrites =>
        _calls.TrueForAll(call => call.Input is KvInput { Kind: KvKind.Put or KvKind.Append });

    IEnumerable<CallKind> IScenarioHistory.Kinds => _calls.Select(
        call => new CallKind(call.Origin?.Name, CallKind.Of(call.Input), call.Operation.Outcome.IsKnown));

    /// <summary>
    /// Records that the calling node begins an operation. Call it before the node sends anything, and only once for
    /// all retries. Until <see cref="HistoryCall{TInput, TOutput}.Return"/>, its outcome is unknown: it may take
    /// effect at any later time, or never. So a timeout or a crash needs no further code.
    /// </summary>
    public HistoryCall<TInput, TOutput> Call(TInput input)
    {
        ArgumentNullException.ThrowIfNull(input);
        var host = _run.World.Scheduler.Current?.Index;
        var operation = new Operation<TInput, TOutput>(HostNames.ClientOf(host), input, _clock.Call());
        var call = new HistoryCall<TInput, TOutput>(
            this, operation, _run.Demands.NameNextCall(), RepeatedOperation.Claim());
        _calls.Add(call);
        Remark("calls", call);
        return call;
    }

    /// <summary>Replaces the checker's words in the failure, for example with those of your domain.</summary>
    /// <param name="property">The name of the violated property, in place of "linearizability".</param>
    /// <param name="details">Gets the calls that contradict each other, oldest first, and says what is wrong.</param>
    public void ExplainWith(string property, Func<IReadOnlyList<HistoryCall<TInput, TOutput>>, string> details)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(property);
        ArgumentNullException.ThrowIfNull(details);
        (_property, _explain) = (property, details);
    }

    void IScenarioHistory.Judge()
    {
        var calls = _calls.FindAll(call => !call.IsDiscarded);
        if (_findViolation(calls.ConvertAll(call => call.Operation)) is not { } violation)
            return;
        var details = _explain?.Invoke([.. violation.Core.Select(index => calls[index])])
            ?? HostNames.In(violation.Sentence, _run.World);
        var marked =
            from call in violation.Excerpt.Select(index => calls[index])
            select new WrongCall(call.Name, call.Operation.Client, call.Input is KvInput input ? input.Key : null);
        _run.Demands.FailAtAnswer(violation.At, new(_property, details), marked);
    }

    internal long TimeOfReturn() => _clock.Return();

    /// <summary>Shows the beginning or the end of a call in the trace.</summary>
    internal void Remark(string verb, HistoryCall<TInput, TOutput> call)
    {
        var (scheduler, trace) = (_run.World.Scheduler, _run.World.Trace);
        if (!trace.IsRecording)
            return;
        var outer = trace.Incident;
        trace.Incident = call.Origin?.Incident;
        var text = _describe(call.Input, call.Operation.Outcome);
        scheduler.Remark(scheduler.Current, TraceKind.Client, $"{verb,-5} {call.Name} {text}");
        trace.Incident = outer;
    }
}

/// <summary>A run uses its histories through this, whatever their types are.</summary>
internal interface IScenarioHistory
{
    int Calls { get; }

    int Returned { get; }

    int Unknown { get; }

    /// <summary>Whether no call has an answer that says anything about the state.</summary>
    bool HasOnlyWrites { get; }

    IEnumerable<CallKind> Kinds { get; }

    /// <summary>Fails the run at the first impossible answer, if there is one.</summary>
    void Judge();
}
