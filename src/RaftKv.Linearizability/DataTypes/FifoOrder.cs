using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>
/// Orders the operations of a FIFO queue with unique elements in one pass. A search would try every order of concurrent
/// enqueues, and learn only at their dequeues which was right. This pass looks ahead at the dequeues instead. It lets
/// each enqueue take effect as late as possible, and each dequeue as early as possible.
/// </summary>
/// <remarks>
/// An <i>orphan</i> is an element whose enqueue has returned, and that no answer shows. Only a <i>taker</i> can remove
/// it: a dequeue of unknown outcome. When n orphans have entered, one of them stays until the nth taker is called. So
/// the pass enqueues an element only when every order has done so, and dequeues it no later than any order can. If the
/// pass fails, there is no order.
/// </remarks>
internal sealed class FifoOrder(Operation<KvInput, KvOutput>[] operations, Part part)
{
    private const int None = -1;

    // For an enqueue, the dequeue that shows its element, and the reverse.
    private readonly int[] _partners = new int[operations.Length];
    private readonly bool[] _isOpen = new bool[operations.Length];
    private readonly List<int> _order = [];

    // The enqueues of the elements in the queue.
    private readonly Queue<int> _queue = new();
    private int _queuedOrphans;

    // These three hold called operations. One that has taken effect or returned since then is skipped.
    private readonly PriorityQueue<int, int> _enqueuesByLastExit = new();
    private readonly PriorityQueue<int, int> _takersByReturn = new();
    private readonly List<int> _findingNothing = [];

    private readonly List<int> _takers = [];
    private int _calledTakers;
    private int _openTakers;

    /// <summary>Finds an order or a contradiction. If it finds neither, the searches decide.</summary>
    public Decision Decide()
    {
        if (!TryMatchElements())
            return default;
        foreach (var at in part.Events)
        {
            if (at >= 0)
                Begin(at);
            else if (_isOpen[~at] && !TryFinish(~at))
                return Refute(~at);
            DequeueWhatIsPossible();
        }

        return new(Verdict.Linearizable, _order);
    }

    /// <summary>Finds the partners and the takers. Returns false if an element is not unique.</summary>
    private bool TryMatchElements()
    {
        Array.Fill(_partners, None);
        var enqueues = new Dictionary<string, int>();
        foreach (var (index, operation) in operations.Index())
        {
            if (operation.Input.Value is { } enqueued && !enqueues.TryAdd(enqueued, index))
                return false;
            if (IsTaker(index))
                _takers.Add(index);
        }

        foreach (var (index, operation) in operations.Index())
        {
            if (operation.Outcome.Value.Value is not { } dequeued)
                continue;
            if (!enqueues.TryGetValue(dequeued, out var enqueue) || _partners[enqueue] != None)
                return false;
            (_partners[enqueue], _partners[index]) = (index, enqueue);
        }

        return true;
    }

    private void Begin(int index)
    {
        _isOpen[index] = true;
        if (IsTaker(index))
        {
            _takersByReturn.Enqueue(index, part.ReturnAt[index]);
            _calledTakers++;
            _openTakers++;
        }
        else if (IsEnqueue(index) && _partners[index] != None)
        {
            _enqueuesByLastExit.Enqueue(index, part.ReturnAt[_partners[index]]);
        }
        else if (!IsEnqueue(index) && _partners[index] == None)
        {
            _findingNothing.Add(index);
        }
    }

    /// <summary>Lets an operation take effect at its return. One of unknown outcome may do nothing instead.</summary>
    private bool TryFinish(int index)
    {
        var partner = _partners[index];
        if (IsEnqueue(index) && (partner != None || !part.IsUnknown(index)))
        {
            // Elements that must leave before this one can are ahead of it.
            var firstExit = partner != None ? part.CallAt[partner] : FirstExitOfNextOrphan();
            while (_enqueuesByLastExit.TryPeek(out _, out var lastExit) && lastExit < firstExit)
                EnqueueIfOpen(_enqueuesByLastExit.Dequeue());
            EnqueueIfOpen(index);
        }
        else if (partner != None)
        {
            EnqueueIfOpen(partner);
            DequeueWhatIsPossible();
        }

        if (!_isOpen[index])
            return true;
        Close(index);
        return part.IsUnknown(index);
    }

    /// <summary>The call of the taker that is left for one more orphan, unless it is open already.</summary>
    private int FirstExitOfNextOrphan()
    {
        if (_openTakers > _queuedOrphans)
            return 0;
        var taker = _calledTakers + _queuedOrphans - _openTakers;
        return taker < _takers.Count ? part.CallAt[_takers[taker]] : int.MaxValue;
    }

    private void DequeueWhatIsPossible()
    {
        while (_queue.TryPeek(out var head))
        {
            var dequeue = _partners[head] != None ? _partners[head] : TakerThatReturnsFirst();
            if (dequeue == None || !_isOpen[dequeue])
                return;
            TakeEffect(dequeue);
            _queue.Dequeue();
            _queuedOrphans -= _partners[head] == None ? 1 : 0;
        }

        foreach (var index in _findingNothing)
            TakeEffect(index);
        _findingNothing.Clear();
    }

    private int TakerThatReturnsFirst()
    {
        while (_takersByReturn.TryPeek(out var taker, out _))
        {
            if (_isOpen[taker])
                return taker;
            _takersByReturn.Dequeue();
        }

        return None;
    }

    /// <summary>Names the elements that were ahead of a dequeue's answer, and cannot have left in time.</summary>
    private Decision Refute(int dequeue)
    {
        // A dequeue that found nothing has no enqueue. All elements from before its own call are ahead.
        var own = _partners[dequeue] != None ? _partners[dequeue] : dequeue;
        var end = part.ReturnAt[dequeue];
        var takers = _takers.Count(taker => part.CallAt[taker] < end);
        var orphans = new List<int>();
        for (var enqueue = 0; enqueue < operations.Length; enqueue++)
        {
            if (!IsEnqueue(enqueue) || part.IsUnknown(enqueue) || part.ReturnAt[enqueue] > part.CallAt[own])
                continue;
            if (_partners[enqueue] == None)
                orphans.Add(enqueue);
            else if (part.CallAt[_partners[enqueue]] > end)
                return Decision.Illegal(enqueue, own, dequeue, _partners[enqueue]);
        }

        if (orphans.Count > takers)
            return Decision.Illegal([own, dequeue, .. orphans.Take(takers + 1)]);
        // The argument of the pass needs takers that may act however late. Explanations also try others.
        return part.HasForgotten ? default : Decision.Illegal(own, dequeue);
    }

    private bool IsEnqueue(int index) => operations[index].Input.Kind == KvKind.Append;

    private bool IsTaker(int index) => !IsEnqueue(index) && part.IsUnknown(index);

    private void EnqueueIfOpen(int index)
    {
        if (!_isOpen[index])
            return;
        TakeEffect(index);
        _queue.Enqueue(index);
        _queuedOrphans += _partners[index] == None ? 1 : 0;
    }

    private void TakeEffect(int index)
    {
        Close(index);
        _order.Add(index);
    }

    private void Close(int index)
    {
        _isOpen[index] = false;
        _openTakers -= IsTaker(index) ? 1 : 0;
    }
}
