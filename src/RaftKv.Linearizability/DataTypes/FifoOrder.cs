using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>
/// Orders the operations of a FIFO queue with unique elements in one pass. A search would try every order of concurrent
/// enqueues, and learn only at their dequeues which was right. This pass looks ahead at the dequeues instead. It lets
/// each enqueue take effect as late as possible, and each dequeue as early as possible.
/// </summary>
internal sealed class FifoOrder(Operation<KvInput, KvOutput>[] operations, Part part)
{
    private readonly Dictionary<string, int> _enqueues = [];
    private readonly Dictionary<string, int> _dequeues = [];
    private readonly Queue<string> _queue = new();
    private readonly List<int> _order = [];

    // The operations that were called, and have neither taken effect nor returned.
    private readonly SortedSet<int> _open = [];

    /// <summary>Finds an order or a contradiction. If it finds neither, the searches decide.</summary>
    public Decision Decide()
    {
        foreach (var (index, operation) in operations.Index())
        {
            if (operation.Input.Value is { } enqueued && !_enqueues.TryAdd(enqueued, index))
                return default;
            if (operation.Outcome.Value.Value is { } dequeued && !_dequeues.TryAdd(dequeued, index))
                return default;
        }

        foreach (var at in part.Events)
        {
            if (at >= 0)
                _open.Add(at);
            else if (_open.Contains(~at) && !TryFinish(~at))
                return Refute(~at);
            DequeueWhatIsPossible();
        }

        return new(Verdict.Linearizable, _order);
    }

    /// <summary>Lets an operation take effect at its return. One of unknown outcome may do nothing instead.</summary>
    private bool TryFinish(int index)
    {
        var operation = operations[index];
        if (operation.Input.Value is { } element && (operation.Outcome.IsKnown || _dequeues.ContainsKey(element)))
        {
            var leavesFrom = DequeueOf(element) is { } dequeue ? part.CallAt[dequeue] : int.MaxValue;
            foreach (var earlier in _open.Where(other => LeavesBy(other) < leavesFrom).OrderBy(LeavesBy).ToList())
                Enqueue(earlier);
            if (_open.Contains(index))
                Enqueue(index);
        }
        else if (operation.Outcome.Value.Value is { } found && _enqueues.TryGetValue(found, out var enqueue))
        {
            if (_open.Contains(enqueue))
                Enqueue(enqueue);
            DequeueWhatIsPossible();
        }

        var hadNoEffect = _open.Remove(index);
        return !hadNoEffect || !operation.Outcome.IsKnown;
    }

    private void DequeueWhatIsPossible()
    {
        while (_queue.TryPeek(out var head))
        {
            var dequeue = DequeueOf(head)
                ?? _open.Where(IsUnknownDequeue).Cast<int?>().MinBy(index => part.ReturnAt[index!.Value]);
            if (dequeue is not { } next || !_open.Contains(next))
                return;
            TakeEffect(next);
            _queue.Dequeue();
        }

        foreach (var index in _open.Where(FoundNothing).ToList())
            TakeEffect(index);
    }

    /// <summary>
    /// Refutes a dequeue if elements that were certainly ahead of its answer cannot have left before it returned.
    /// </summary>
    private Decision Refute(int dequeue)
    {
        // A dequeue that found nothing has no enqueue. All elements from before its own call are ahead.
        var found = operations[dequeue].Outcome.Value.Value;
        var own = found is null ? dequeue : _enqueues[found];
        var end = part.ReturnAt[dequeue];
        var all = Enumerable.Range(0, operations.Length);
        var takers = all.Count(index => IsUnknownDequeue(index) && part.CallAt[index] < end);
        var untaken = new List<int>();
        foreach (var (element, enqueue) in _enqueues)
        {
            if (part.IsUnknown(enqueue) || part.ReturnAt[enqueue] > part.CallAt[own])
                continue;
            if (DequeueOf(element) is not { } other)
                untaken.Add(enqueue);
            else if (part.CallAt[other] > end)
                return Decision.Illegal(enqueue, own, dequeue, other);
        }

        return untaken.Count > takers ? Decision.Illegal([own, dequeue, .. untaken.Take(takers + 1)]) : default;
    }

    private int? DequeueOf(string element) => _dequeues.TryGetValue(element, out var index) ? index : null;

    /// <summary>For an enqueue, the return of its element's dequeue; the maximum if there is none.</summary>
    private int LeavesBy(int index) => operations[index].Input.Value is { } element && DequeueOf(element) is { } dequeue
        ? part.ReturnAt[dequeue]
        : int.MaxValue;

    private bool IsUnknownDequeue(int index) =>
        operations[index] is { Input.Kind: KvKind.Delete, Outcome.IsKnown: false };

    private bool FoundNothing(int index) =>
        operations[index] is { Input.Kind: KvKind.Delete, Outcome: { IsKnown: true, Value.Value: null } };

    private void Enqueue(int index)
    {
        TakeEffect(index);
        _queue.Enqueue(operations[index].Input.Value!);
    }

    private void TakeEffect(int index)
    {
        _open.Remove(index);
        _order.Add(index);
    }
}
