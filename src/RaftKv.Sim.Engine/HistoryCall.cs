using RaftKv.Linearizability;
using RaftKv.Sim.Faults;

namespace RaftKv.Sim;

/// <summary>One operation of a <see cref="ScenarioHistory{TInput, TOutput}"/>.</summary>
/// <typeparam name="TInput">A request.</typeparam>
/// <typeparam name="TOutput">An answer.</typeparam>
public sealed class HistoryCall<TInput, TOutput>
    where TInput : notnull
{
    private readonly ScenarioHistory<TInput, TOutput> _history;

    internal HistoryCall(
        ScenarioHistory<TInput, TOutput> history, Operation<TInput, TOutput> operation, string name,
        RepeatedOperation.Running? origin) =>
        (_history, Operation, Name, Origin) = (history, operation, name, origin);

    /// <summary>The request.</summary>
    public TInput Input => Operation.Input;

    internal Operation<TInput, TOutput> Operation { get; private set; }

    /// <summary>The word that pairs the two lines of this call in the trace.</summary>
    internal string Name { get; }

    /// <summary>The repeated operation that has made the call; null: none has.</summary>
    internal RepeatedOperation.Running? Origin { get; }

    internal bool IsDiscarded { get; private set; }

    internal bool IsOpen => !IsDiscarded && !Operation.Outcome.IsKnown;

    /// <summary>Records the answer, at the moment when the client has it.</summary>
    /// <exception cref="InvalidOperationException">The call has returned or was discarded.</exception>
    public void Return(TOutput output)
    {
        RequireOpen();
        Operation = new(Operation.Client, Input, output, Operation.Call, _history.TimeOfReturn());
        _history.Remark("done", this);
    }

    /// <summary>
    /// Records that the operation has not taken effect and never will. A timeout does not prove that, and neither does
    /// a refusal if the network may repeat the request.
    /// </summary>
    /// <exception cref="InvalidOperationException">The call has returned or was discarded.</exception>
    public void Discard()
    {
        RequireOpen();
        IsDiscarded = true;
        _history.Remark("fails", this);
    }

    private void RequireOpen()
    {
        if (!IsOpen)
            throw new InvalidOperationException(
                $"The call of {Input} has ended already. If a reply can arrive twice, record only the first.");
    }
}
