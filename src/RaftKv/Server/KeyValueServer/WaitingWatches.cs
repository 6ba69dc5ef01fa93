using System.Runtime.InteropServices;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Requests that wait for changes. A change finds those that want it by its key, so a change that nobody wants costs
/// little, however many wait. There are no queues of changes: a request that is woken reads them from the history.
/// </summary>
/// <remarks>
/// Ranges with one key, and ranges of all keys with the same prefix, are found in a dictionary. All other ranges are
/// searched one after the other.
/// </remarks>
internal sealed class WaitingWatches
{
    private readonly NodeLoop _loop;
    private readonly TimeProvider _time;
    private readonly KvStateMachine _machine;
    private readonly Dictionary<(KvKey Start, bool IsPrefix), LinkedList<Waiting>> _byStart = [];

    // How many different prefixes of each length there are.
    private readonly SortedDictionary<int, int> _prefixLengths = [];
    private readonly LinkedList<Waiting> _others = [];
    private PriorityQueue<Waiting, long> _deadlines = new();
    private readonly Queue<Waiting> _woken = [];

    // All requests have been compared with the changes up to this revision.
    private long _seen;
    private bool _isPosted;

    public WaitingWatches(NodeLoop loop, TimeProvider time, KvStateMachine machine)
    {
        (_loop, _time, _machine) = (loop, time, machine);
        machine.ShowChanges = OnChanged;
        machine.Restored += WakeAll;
    }

    /// <summary>The number of requests that wait.</summary>
    public int Count { get; private set; }

    /// <summary>The time until <see cref="Expire"/> has something to do.</summary>
    public TimeSpan UntilNextDeadline =>
        _deadlines.TryPeek(out _, out var deadline) ? Deadline.Until(_time, deadline) : TimeSpan.MaxValue;

    /// <summary>The requests and subscribers that wait.</summary>
    public IEnumerable<Waiting> All => _byStart.Values.Append(_others).SelectMany(list => list);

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
        var completion = new TaskCompletionSource<long>();
        var waiting = Subscribe(range, revision, completion.SetResult);
        waiting.NeedsLeader = true;
        // Most requests are woken long before their deadline. Forget those.
        if (_deadlines.Count > 2 * Count + _machine.Sizes.WatchesPerTurn)
            _deadlines = new(_deadlines.UnorderedItems.Where(item => item.Element.List is not null));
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
        var waiting = new Waiting(range, revision, woken);
        var end = range.End;
        if (range.Single is { } key)
            Add(waiting, (key, false));
        else if (end == range.First.After)
            Add(waiting, (range.First, true));
        else
            (waiting.List = _others).AddLast(waiting.Place);
        Count++;
        return waiting;
    }

    /// <summary>Wakes a subscriber now.</summary>
    public void Cancel(Waiting waiting) => Wake(waiting, waiting.Revision);

    /// <summary>Wakes the requests whose time is over.</summary>
    public void Expire()
    {
        var now = _time.GetTimestamp();
        while (_deadlines.TryPeek(out var waiting, out var deadline) && (deadline <= now || waiting.List is null))
        {
            _deadlines.Dequeue();
            Wake(waiting, _seen + 1);
        }
    }

    /// <summary>Wakes all requests and subscribers, because the state was replaced or this server stops.</summary>
    public void WakeAll() => WakeAll(static _ => true);

    /// <summary>Wakes the requests, because this server has no leader.</summary>
    public void WakeRequests() => WakeAll(static waiting => waiting.NeedsLeader);

    private void WakeAll(Func<Waiting, bool> which)
    {
        foreach (var waiting in All.Where(which).ToArray())
            Wake(waiting, _seen + 1);
    }

    private long OnChanged(long first)
    {
        var (history, left) = (_machine.History, _machine.Sizes.DeletedPerTurn);
        for (var number = history.Existing(first); number < history.End; number = history.After(number))
        {
            if (Count == 0)
                break;
            if (left-- == 0)
                return number;
            var record = history.Read(number);
            var key = new KvKey(record.KeyBytes);
            Wake((key, false), record.Revision);
            foreach (var length in _prefixLengths.Keys.ToArray())
            {
                if (length > key.Length)
                    break;
                Wake((new KvKey(key.Span[..length]), true), record.Revision);
            }

            for (var place = _others.First; place is not null;)
            {
                var waiting = place.Value;
                place = place.Next;
                if (waiting.Revision <= record.Revision && waiting.Range.Contains(record.KeyBytes))
                    Wake(waiting, record.Revision);
            }
        }

        _seen = _machine.Revision;
        return history.End;
    }

    private void Add(Waiting waiting, (KvKey Start, bool IsPrefix) start)
    {
        ref var list = ref CollectionsMarshal.GetValueRefOrAddDefault(_byStart, start, out var exists);
        if (!exists)
        {
            list = [];
            if (start.IsPrefix)
                CountPrefix(start.Start.Length, 1);
        }

        (waiting.List, waiting.Start) = (list, start);
        list!.AddLast(waiting.Place);
    }

    private void Wake((KvKey Start, bool IsPrefix) start, long revision)
    {
        if (!_byStart.TryGetValue(start, out var list))
            return;
        for (var place = list.First; place is not null;)
        {
            var waiting = place.Value;
            place = place.Next;
            if (waiting.Revision <= revision)
                Wake(waiting, revision);
        }
    }

    private void Wake(Waiting waiting, long revision)
    {
        if (waiting.List is not { } list)
            return;
        list.Remove(waiting.Place);
        waiting.List = null;
        waiting.OnDisconnect.Unregister();
        Count--;
        if (list.Count == 0 && waiting.Start is { } start)
        {
            _byStart.Remove(start);
            if (start.IsPrefix)
                CountPrefix(start.Start.Length, -1);
        }

        waiting.Revision = Math.Max(waiting.Revision, revision);
        _woken.Enqueue(waiting);
        if (_isPosted)
            return;
        _isPosted = true;
        _loop.Post(static watches => ((WaitingWatches)watches!).AnswerSome(), this);
    }

    private void CountPrefix(int length, int change)
    {
        var count = _prefixLengths.GetValueOrDefault(length) + change;
        if (count > 0)
            _prefixLengths[length] = count;
        else
            _prefixLengths.Remove(length);
    }

    private void AnswerSome()
    {
        _isPosted = false;
        for (var i = 0; i < _machine.Sizes.WatchesPerTurn && _woken.TryDequeue(out var waiting); i++)
            waiting.Complete();
        if (_woken.Count == 0 || _isPosted)
            return;
        _isPosted = true;
        _loop.Post(static watches => ((WaitingWatches)watches!).AnswerSome(), this);
    }

    /// <summary>A request that waits.</summary>
    public sealed class Waiting
    {
        private readonly Action<long> _woken;

        public Waiting(KvScan range, long revision, Action<long> woken)
        {
            (Range, Revision, _woken) = (range, revision, woken);
            Place = new LinkedListNode<Waiting>(this);
        }

        public KvScan Range { get; }

        /// <summary>The first revision that is wanted, then the result.</summary>
        public long Revision { get; set; }

        public LinkedListNode<Waiting> Place { get; }

        /// <summary>The list in which the request waits; <see langword="null"/> after it was woken.</summary>
        public LinkedList<Waiting>? List { get; set; }

        /// <summary>How the list is found; <see langword="null"/> for other ranges.</summary>
        public (KvKey Start, bool IsPrefix)? Start { get; set; }

        public CancellationTokenRegistration OnDisconnect { get; set; }

        /// <summary>Whether the wait ends when this server has no leader.</summary>
        public bool NeedsLeader { get; set; }

        public void Complete() => _woken(Revision);
    }
}
