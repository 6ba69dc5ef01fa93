using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Holds the requests that wait for changes. A change finds those that want it by its key, so a change that nobody
/// wants costs little, however many wait. There are no queues of changes: a request that is woken reads them from the
/// history.
/// </summary>
internal sealed class WaitingWatches
{
    /// <summary>The work of resuming a request.</summary>
    private const int AnswerWork = 8;

    private readonly BackgroundJob _answering;
    private readonly TimeProvider _time;
    private readonly KvStateMachine _machine;

    // A range may be without requests until the last one that was woken has its answer.
    private readonly RangeTree<LinkedList<Waiting>> _ranges;

    // The ranges that enclose the cluster's own keys and hide them. A change of such a key must not wake their watches,
    // or a compaction could overtake one while its client is slow.
    private readonly RangeTree<LinkedList<Waiting>> _hidingRanges;

    // The requests for a later revision than the next one. They enter the ranges when it comes.
    private readonly SortedSet<Waiting> _early = new(Comparer<Waiting>.Create(
        static (one, other) => (one.Revision, one.Number).CompareTo((other.Revision, other.Number))));

    private PriorityQueue<Waiting, long> _deadlines = new();
    private readonly Queue<Waiting> _woken = [];

    // All requests have been compared with the changes up to this revision.
    private long _seen;
    private long _subscriptions;

    public WaitingWatches(KvStateMachine machine, TimeProvider time, BackgroundWork background)
    {
        _machine = machine;
        _time = time;
        _answering = new BackgroundJob(background);
        _ranges = new(machine.Turns);
        _hidingRanges = new(machine.Turns);
        machine.ShowChanges = OnChanged;
        machine.Restored += WakeAll;
    }

    /// <summary>Raised when a request with a deadline begins to wait. Call <see cref="Expire"/> by then.</summary>
    public event Action? DeadlineAdded;

    /// <summary>The number of requests that wait.</summary>
    public int Count { get; private set; }

    /// <summary>The time until <see cref="Expire"/> has something to do.</summary>
    public TimeSpan UntilNextDeadline =>
        _deadlines.TryPeek(out _, out var deadline) ? Deadline.Until(_time, deadline) : TimeSpan.MaxValue;

    /// <summary>The requests and subscribers that wait.</summary>
    public IEnumerable<Waiting> All =>
        _ranges.Values().Concat(_hidingRanges.Values()).SelectMany(list => list).Concat(_early);

    /// <summary>
    /// Waits for a change in a range. All changes before <paramref name="revision"/> have been read, and there are none
    /// from there on yet.
    /// </summary>
    /// <param name="range">The range.</param>
    /// <param name="revision">The first revision that is wanted.</param>
    /// <param name="deadline">When to stop waiting, as a timestamp.</param>
    /// <param name="disconnected">Ends the wait early. It must be cancelled on the loop.</param>
    /// <returns>The revision from which on to read. Earlier ones have nothing in the range.</returns>
    public Task<long> WaitAsync(KvScan range, long revision, long deadline, CancellationToken disconnected)
    {
        DeadlineAdded?.Invoke();
        var completion = new TaskCompletionSource<long>();
        var waiting = Subscribe(range, revision, completion.SetResult);
        waiting.NeedsLeader = true;
        // Most requests are woken long before their deadline. Forget those.
        if (_deadlines.Count > 2 * Count)
            _deadlines = new(_deadlines.UnorderedItems.Where(item => item.Element.IsWaiting));
        _deadlines.Enqueue(waiting, deadline);
        waiting.OnDisconnect = disconnected.Register(() => Wake(waiting, revision));
        return completion.Task;
    }

    /// <summary>
    /// Like <see cref="WaitAsync"/>, but without a deadline, and also while there is no leader. So a compaction cannot
    /// overtake an idle subscriber.
    /// </summary>
    /// <param name="range">The range.</param>
    /// <param name="revision">The first revision that is wanted.</param>
    /// <param name="woken">Called once, with the revision from which on to read.</param>
    public Waiting Subscribe(KvScan range, long revision, Action<long> woken)
    {
        Moments.Reach(Moment.CallWaits);
        var waiting = new Waiting(range, revision, woken) { Number = ++_subscriptions };
        if (revision > _machine.Revision + 1)
            _early.Add(waiting);
        else
            Enter(waiting);
        Count++;
        return waiting;
    }

    /// <summary>The first revision that may have a change for a subscriber.</summary>
    public long NextOf(Waiting waiting) => waiting.IsWaiting ? Math.Max(waiting.Revision, _seen + 1) : waiting.Revision;

    /// <summary>Wakes a subscriber now.</summary>
    public void Cancel(Waiting waiting) => Wake(waiting, waiting.Revision);

    /// <summary>Wakes the requests whose time is over.</summary>
    public void Expire()
    {
        var now = _time.GetTimestamp();
        while (_deadlines.TryPeek(out var waiting, out var deadline) && (deadline <= now || !waiting.IsWaiting))
        {
            _deadlines.Dequeue();
            Wake(waiting, _seen + 1);
        }
    }

    /// <summary>Wakes all requests and subscribers, because the state was replaced or this server stops.</summary>
    public void WakeAll()
    {
        foreach (var waiting in All.ToArray())
            Wake(waiting, _seen + 1);
    }

    /// <summary>Wakes the requests, because this server may have to send them elsewhere.</summary>
    public void WakeRequests()
    {
        while (_deadlines.TryDequeue(out var waiting, out _))
            Wake(waiting, _seen + 1);
    }

    /// <summary>
    /// Answers all requests in this turn, because the node is about to close its connections. Without that answer, a
    /// quiet watch would resume at a revision that may be compacted.
    /// </summary>
    public void AnswerRequestsNow()
    {
        WakeRequests();
        while (_woken.TryDequeue(out var waiting))
            waiting.Complete();
    }

    /// <inheritdoc cref="KvStateMachine.ShowChanges"/>
    private long OnChanged(long first)
    {
        var history = _machine.History;
        while (_early.Min is { } early && early.Revision <= _machine.Revision)
        {
            if (_machine.Turns.IsSliceOver)
                return first;
            _early.Remove(early);
            Enter(early);
        }

        for (var number = history.Existing(first); number < history.End && Count > 0; number = history.After(number))
        {
            if (_machine.Turns.IsSliceOver
                || !_machine.State.TryRead((history, number), static at => at.history.Read(at.number), out var change)
                || !TryWakeFor(change))
                return number;
        }

        _seen = _machine.Revision;
        return history.End;
    }

    /// <returns>False if the slice has ended before all requests for the change were woken.</returns>
    private bool TryWakeFor(in HistoryRecord change) => TryWakeIn(_ranges, change)
        && (change.KeyBytes.StartsWith(KvKey.InternalPrefix) || TryWakeIn(_hidingRanges, change));

    private bool TryWakeIn(RangeTree<LinkedList<Waiting>> ranges, in HistoryRecord change)
    {
        while (ranges.FindAround(change.KeyBytes) is { } range)
        {
            while (range.Value.First is { } first)
            {
                Wake(first.Value, change.Revision);
                _machine.Turns.Add(1);
                if (_machine.Turns.IsSliceOver)
                    return false;
            }

            ranges.Remove(range);
            if (_machine.Turns.IsSliceOver)
                return false;
        }

        return true;
    }

    private RangeTree<LinkedList<Waiting>> TreeOf(Waiting waiting) =>
        waiting.Range.HidesInternalKeys ? _hidingRanges : _ranges;

    private void Enter(Waiting waiting)
    {
        waiting.Node = TreeOf(waiting).GetOrAdd(waiting.Range.First, waiting.Range.End);
        waiting.Node.Value.AddLast(waiting.ListNode);
    }

    private void Wake(Waiting waiting, long revision)
    {
        if (!waiting.IsWaiting)
            return;
        if (waiting.Node is { } range)
            range.Value.Remove(waiting.ListNode);
        else
            _early.Remove(waiting);
        waiting.IsWaiting = false;
        waiting.OnWake?.Invoke();
        waiting.OnDisconnect.Unregister();
        Count--;
        waiting.Revision = Math.Max(waiting.Revision, revision);
        _woken.Enqueue(waiting);
        AnswerSoon();
    }

    private void AnswerSoon()
    {
        if (_woken.Count > 0 && !_answering.IsRunning)
            _answering.Post(AnswerSome, _machine.Turns.Watches);
    }

    private void AnswerSome()
    {
        var share = _machine.Turns.Watches;
        while (share.HasBudget && _woken.TryDequeue(out var waiting))
        {
            waiting.Complete();
            using var slice = share.BeginSlice();
            _machine.Turns.Add(AnswerWork);
            if (waiting.Node is { Value.Count: 0 } unused)
                TreeOf(waiting).Remove(unused);
        }

        AnswerSoon();
    }

    /// <summary>A request that waits.</summary>
    public sealed class Waiting
    {
        private readonly Action<long> _woken;

        public Waiting(KvScan range, long revision, Action<long> woken)
        {
            (Range, Revision, _woken) = (range, revision, woken);
            ListNode = new LinkedListNode<Waiting>(this);
        }

        public KvScan Range { get; }

        /// <summary>The first revision that is wanted, then the result.</summary>
        public long Revision { get; set; }

        public LinkedListNode<Waiting> ListNode { get; }

        /// <summary>Orders the requests for one revision.</summary>
        public long Number { get; init; }

        public bool IsWaiting { get; set; } = true;

        /// <summary>The range in whose list the request waits; <see langword="null"/> while it is early.</summary>
        public RangeTree<LinkedList<Waiting>>.Node? Node { get; set; }

        /// <summary>Called as soon as <see cref="IsWaiting"/> ends, which may be in the middle of a command.</summary>
        public Action? OnWake { get; set; }

        public CancellationTokenRegistration OnDisconnect { get; set; }

        /// <summary>Whether the wait ends when this server has no leader.</summary>
        public bool NeedsLeader { get; set; }

        public void Complete() => _woken(Revision);
    }
}
