using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>
/// The queues of Knossos. An append enqueues an element. A delete dequeues one and returns it; null: it found none.
/// </summary>
/// <param name="model"><see cref="Workloads.FifoQueue"/> or <see cref="Workloads.UnorderedQueue"/>.</param>
internal sealed class ElementQueue(string model) : DataType
{
    private readonly bool _isFifo = model == Workloads.FifoQueue;

    public override bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next)
    {
        var elements = Elements.In(state[input.Key]).ToList();
        var isPossible = true;
        if (input.Kind == KvKind.Append)
            elements.Add(input.Value!);
        else
            isPossible = TryDequeue(elements, outcome);

        // States that differ only in an order that does not matter must be equal, or the search tries each of them.
        if (!_isFifo)
            elements.Sort(StringComparer.Ordinal);
        next = state.With(input.Key, elements.Count == 0 ? null : string.Concat(elements));
        return isPossible;
    }

    public override KvOutput Answer(KvModelState state, KvInput input) =>
        KvOutput.Read(Elements.In(state[input.Key]).FirstOrDefault());

    public override string Describe(KvInput input, Outcome<KvOutput> outcome)
    {
        var isAlone = Workloads.IsQueue(input.Key);
        if (input.Kind == KvKind.Append)
            return $"enqueued {Elements.Describe(input.Value)}{(isAlone ? "" : $" in {input.Key}")}";
        var element = !outcome.IsKnown ? "an element"
            : outcome.Value.Value is { } found ? Elements.Describe(found)
            : "nothing";
        return $"dequeued {element}{(isAlone ? "" : $" from {input.Key}")}";
    }

    /// <summary>
    /// Refutes an element that leaves the queue more often than it can have entered. A FIFO queue then goes to
    /// <see cref="FifoOrder"/>, and an unordered one to the searches.
    /// </summary>
    public override Decision Decide(Operation<KvInput, KvOutput>[] operations, Part part)
    {
        var available = new Dictionary<string, int>();
        foreach (var at in part.Events)
        {
            var operation = operations[at < 0 ? ~at : at];
            if (at >= 0 && operation.Input.Value is { } enqueued)
                available[enqueued] = available.GetValueOrDefault(enqueued) + 1;
            if (at >= 0 || operation.Outcome.Value.Value is not { } dequeued)
                continue;
            available[dequeued] = available.GetValueOrDefault(dequeued) - 1;
            if (available[dequeued] < 0)
                return Decision.Illegal(DequeuesOf(dequeued, until: part.ReturnAt[~at]));
        }

        return _isFifo ? new FifoOrder(operations, part).Decide() : default;

        IEnumerable<int> DequeuesOf(string element, int until) => Enumerable.Range(0, operations.Length)
            .Where(index => operations[index].Outcome.Value.Value == element && part.ReturnAt[index] <= until);
    }

    private bool TryDequeue(List<string> elements, Outcome<KvOutput> outcome)
    {
        // An unordered queue may miss elements. So a dequeue without an element says nothing, and an element that one
        // of unknown outcome has taken can as well stay.
        if (!_isFifo)
            return outcome.Value.Value is not { } element || elements.Remove(element);
        var head = elements.FirstOrDefault();
        if (head is not null)
            elements.RemoveAt(0);
        return !outcome.IsKnown || outcome.Value.Value == head;
    }
}
