using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Holds queries until their result differs from the one that the client has, or until their time is over. Equal
/// queries share one run after each change of the state.
/// </summary>
internal sealed class ClassWaiters : IDisposable
{
    private readonly Replica<KvResult> _replica;
    private readonly ReadGate _gate;
    private readonly TimeProvider _time;
    private readonly BackgroundJob _waking;
    private readonly Referral _referral;
    private readonly TimeSpan _interval;
    private readonly int _maxTopics;
    private readonly Func<KvRequest, Task<KvReply>> _run;
    private readonly OrderedDictionary<(KvKey Method, KvKey Arguments), Topic> _topics = [];

    // Counts the changes of the state.
    private long _changes;

    /// <param name="replica">The replica.</param>
    /// <param name="machine">The store.</param>
    /// <param name="gate">Counts the memory of the shared results.</param>
    /// <param name="referral">Sends a client to another server.</param>
    /// <param name="time">The node's clock.</param>
    /// <param name="interval">The least time between two runs of a query.</param>
    /// <param name="run">Runs a query.</param>
    public ClassWaiters(
        Replica<KvResult> replica, KvStateMachine machine, ReadGate gate, Referral referral, TimeProvider time,
        TimeSpan interval, Func<KvRequest, Task<KvReply>> run)
    {
        _replica = replica;
        _gate = gate;
        _time = time;
        _waking = new BackgroundJob(replica.Background);
        _referral = referral;
        _interval = interval;
        _maxTopics = machine.Sizes.WaitingQueries;
        _run = run;
        machine.Restored += OnChange;
        replica.Notices.Changed += ReferAllIfOutdated;
        replica.Condition.ServingChanged += ReferAllIfOutdated;
    }

    /// <summary>The number of different queries that wait.</summary>
    public int Count => _topics.Count;

    /// <summary>Whether several callers wait for the same query.</summary>
    public bool HasSharedQuery => _topics.Values.Any(topic => topic.Waiters.Count > 1);

    /// <summary>Waits for a query that has passed its read barrier. No answer is older than this call.</summary>
    public async Task<KvReply> WaitAsync(KvRequest request, RpcReply? client)
    {
        if (!_replica.Condition.Serves)
            return _gate.SendElsewhere();
        var key = (request.Key, new KvKey(request.Value.Span));
        if (!_topics.TryGetValue(key, out var topic))
        {
            if (Count >= _maxTopics)
                return new KvReply(KvStatus.Busy, $"{_maxTopics} different queries are waiting at this server");
            topic = new Topic(key, request, new KeptResult(_gate), new BackgroundJob(_replica.Background));
            _topics.Add(key, topic);
        }

        var waiter = new Waiter(_changes) { Known = request.Revision };
        var node = topic.Waiters.AddLast(waiter);
        using var gone = client?.BeginLongPoll().Register(() => Refer(waiter));
        using var deadline = _time.CreateIdleTimer(() =>
        {
            waiter.Known = 0;
            Offer(topic, waiter);
        });
        deadline.FireIn(Deadline.Bounded(request.Time));
        Offer(topic, waiter);
        Refresh(topic);
        var referral = await waiter.Answer.Task;
        // Each reply is a copy of the shared result. A slow client holds none, and gets the latest when it reads again.
        while (referral is null && client?.Congestion() is { } congestion)
            await congestion;
        var reply = referral ?? topic.Latest!.Value.Reply;
        topic.Waiters.Remove(node);
        Refresh(topic);
        return reply;
    }

    public void Dispose() => ReferAll();

    /// <summary>Sends all who wait to another server.</summary>
    public void ReferAll() => _topics.Values.SelectMany(topic => topic.Waiters).ToList().ForEach(Refer);

    private static void Offer(Topic topic, Waiter waiter)
    {
        if (topic.Latest is var (changes, _, hash) && changes >= waiter.Changes && hash != waiter.Known)
            waiter.Answer.TrySetResult(null);
    }

    private void Refer(Waiter waiter) => waiter.Answer.TrySetResult(_referral.To(NodeId.None));

    private void ReferAllIfOutdated()
    {
        if (!_gate.KeepsWaiters || !_replica.Condition.Serves)
            ReferAll();
    }

    /// <summary>Notes that the state has changed. The queries run again once, after all commands of the turn.</summary>
    public void OnChange()
    {
        _changes++;
        if (Count > 0)
            _waking.Post(() => _topics.Values.ToList().ForEach(Refresh));
    }

    private void Refresh(Topic topic) => topic.Refreshing.Start(stopping => RefreshAsync(topic, stopping));

    /// <summary>Runs a query until its result is current, and forgets it when nobody waits.</summary>
    private async Task RefreshAsync(Topic topic, CancellationToken stopping)
    {
        while (topic.Waiters.Count > 0 && topic.Latest?.Changes != _changes && !stopping.IsCancellationRequested)
        {
            var changes = _changes;
            var reply = topic.Result.Keep(await _run(topic.Request));
            topic.Latest = (changes, reply, WaitingQuery.HashOf(reply.Result));
            foreach (var waiter in topic.Waiters.ToArray())
                Offer(topic, waiter);
            // A pause that has begun is not cancelled, because the topic must still release its memory.
            if (!stopping.IsCancellationRequested)
                await Task.Delay(_interval, _time, CancellationToken.None);
        }

        if (topic.Waiters.Count > 0)
            return;
        _topics.Remove(topic.Key);
        topic.Result.Dispose();
    }

    private sealed record Topic((KvKey, KvKey) Key, KvRequest Request, KeptResult Result, BackgroundJob Refreshing)
    {
        public LinkedList<Waiter> Waiters { get; } = [];

        public (long Changes, KvReply Reply, long Hash)? Latest { get; set; }
    }

    private sealed record Waiter(long Changes)
    {
        /// <summary>The hash of the result that the client has; 0: it takes any.</summary>
        public long Known { get; set; }

        /// <summary>A referral, or <see langword="null"/> for the latest result of the topic.</summary>
        public TaskCompletionSource<KvReply?> Answer { get; } = new();
    }
}
