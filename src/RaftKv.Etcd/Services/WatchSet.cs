using System.Threading.Channels;
using RaftKv.Etcd.Protocol;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The watches of one stream, or of one waiting lock. Their state lives on the node's loop, and all responses are made
/// there, in the order in which they are sent. So progress is neither ahead of an event nor behind one.
/// </summary>
/// <remarks>Nothing is read until the caller asks for more, so a slow client costs no memory.</remarks>
internal sealed class WatchSet(Store store) : IDisposable
{
    /// <summary>The most requests, and the most watches, that one turn of the loop handles.</summary>
    private const int MostPerTurn = 200;

    /// <summary>After so many revisions, or bytes of changes, the other watches wait for the next turn.</summary>
    private const int RevisionsPerTurn = 10_000;
    private const int BytesPerTurn = 1024 * 1024;

    /// <summary>How long a client that wants to know the progress waits for a sign of life.</summary>
    private static readonly TimeSpan _progressInterval = TimeSpan.FromSeconds(5);

    private readonly Channel<(WatchRequest Request, string? Denial)> _requests =
        Channel.CreateBounded<(WatchRequest, string?)>(MostPerTurn);

    // Has an item when there may be something to send.
    private readonly Channel<bool> _work = Channel.CreateBounded<bool>(1);
    private readonly Dictionary<long, Watch> _watches = [];
    private readonly Queue<Watch> _behind = [];
    private List<WatchBatch> _batches = [];
    private KvServer? _server;
    private ITimer? _timer;
    private long _nextId;
    private bool _isProgressAsked;
    private bool _isProgressDue;

    /// <summary>Adds a request. Requests are answered in their order, because clients match responses by it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="denial">Why the client may not create the watch; <see langword="null"/> if it may.</param>
    /// <param name="cancellationToken">Ends the wait for earlier requests.</param>
    public async ValueTask AskAsync(WatchRequest request, string? denial, CancellationToken cancellationToken)
    {
        await _requests.Writer.WriteAsync((request, denial), cancellationToken);
        Signal();
    }

    /// <summary>Waits for the next responses. There may be none. Call it once at a time.</summary>
    public async Task<List<WatchBatch>> TakeAsync(CancellationToken cancellationToken)
    {
        await _work.Reader.ReadAsync(cancellationToken);
        return await store.ReadStateAsync(Take, cancellationToken);
    }

    /// <summary>Ends all watches. No <see cref="TakeAsync"/> may be in progress.</summary>
    public void Dispose() => store.Post(() =>
    {
        _timer?.Dispose();
        foreach (var watch in _watches.Values.ToArray())
            End(watch);
    });

    private KvServer Server => _server!;

    private long Revision => Server.StateMachine.Revision;

    private void Signal() => _work.Writer.TryWrite(true);

    private List<WatchBatch> Take(KvServer server)
    {
        (_server, _batches) = (server, []);
        for (var i = 0; i < MostPerTurn && _requests.Reader.TryRead(out var asked); i++)
        {
            if (asked.Request.CreateRequest is { } create)
                Create(create, asked.Denial);
            else if (asked.Request.CancelRequest is { } cancel && _watches.TryGetValue(cancel.WatchId, out var watch))
                Cancel(watch, new WatchResponse());
            _isProgressAsked |= asked.Request.ProgressRequest is not null;
        }

        var (revisions, bytes) = (0L, 0L);
        for (var i = 0; i < MostPerTurn && revisions < RevisionsPerTurn && bytes < BytesPerTurn
            && _behind.TryDequeue(out var watch); i++)
        {
            if (!watch.HasEnded)
                Read(watch, ref revisions, ref bytes);
        }

        ReportProgress();
        if (_behind.Count > 0 || _requests.Reader.Count > 0)
            Signal();
        return _batches;
    }

    private void Create(WatchCreateRequest request, string? denial)
    {
        var problem = denial ?? (request.WatchId != 0 && _watches.ContainsKey(request.WatchId)
            ? "mvcc: duplicate watch ID provided on the WatchStream"
            : RangeConversion.ToScan(request.Key, request.RangeEnd) is { To: { } end, From: var first } && end <= first
            ? "mvcc: watcher range is empty"
            : null);
        if (problem is not null)
        {
            Send(-1, new WatchResponse { Created = true, Canceled = true, CancelReason = problem });
            return;
        }

        var id = request.WatchId != 0 ? request.WatchId : FreeId();
        var watch = new Watch(id, request, request.StartRevision > 0 ? request.StartRevision : Revision + 1);
        _watches.Add(id, watch);
        Send(id, new WatchResponse { Created = true });
        Continue(watch);
        if (watch.WantsProgress && _timer is null)
            _timer = Server.Node.Time.CreateTimer(_ => OnTimer(), null, _progressInterval, Timeout.InfiniteTimeSpan);
    }

    private long FreeId()
    {
        while (_watches.ContainsKey(_nextId))
            _nextId++;
        return _nextId++;
    }

    private void Read(Watch watch, ref long revisions, ref long bytes)
    {
        var result = Server.StateMachine.ReadEvents(watch.Range, watch.Next);
        if (result.Events is not { } events)
        {
            // Clients read the range again only if the revision of the compaction is set.
            Cancel(watch, new WatchResponse
            {
                CancelReason = $"etcdserver: {Failures.Compacted}",
                CompactRevision = Server.StateMachine.OldestRevision,
            });
            return;
        }

        var wanted = events.Changes.Where(watch.Wants).ToList();
        if (wanted.Count > 0)
        {
            _batches.Add(new(new() { Header = store.Header(events.Revision), WatchId = watch.Id }, watch, wanted));
            watch.IsSilent = false;
        }

        revisions += events.Revision + 1 - watch.Next;
        bytes += events.Changes.Sum(
            change => (long)change.Key.Length + change.Item.Value.Length + (change.Previous?.Value.Length ?? 0));
        watch.Next = events.Revision + 1;
        Continue(watch);
    }

    /// <summary>Lets a watch read on, or wait for a change if it has read everything.</summary>
    private void Continue(Watch watch)
    {
        if (watch.Next <= Revision)
        {
            _behind.Enqueue(watch);
            return;
        }

        watch.Waiting = Server.Watches.Subscribe(watch.Range, watch.Next, next =>
        {
            watch.Next = next;
            _behind.Enqueue(watch);
            Signal();
        });
    }

    private void ReportProgress()
    {
        if (_isProgressDue)
        {
            _isProgressDue = false;
            foreach (var watch in _watches.Values)
            {
                if (watch is { WantsProgress: true, IsSilent: true, IsCurrent: true } && !IsAhead(watch))
                    Send(watch.Id, new WatchResponse());
                watch.IsSilent = true;
            }
        }

        if (!_isProgressAsked || !_watches.Values.All(watch => watch.IsCurrent))
            return;
        _isProgressAsked = false;
        if (!_watches.Values.Any(IsAhead))
            Send(-1, new WatchResponse());
    }

    /// <summary>
    /// Whether the client has seen more than this member. As in etcd, it gets no progress, which would go backwards.
    /// </summary>
    private bool IsAhead(Watch watch) => watch.Next > Revision + 1;

    private void OnTimer()
    {
        _isProgressDue = true;
        _timer!.Change(_progressInterval, Timeout.InfiniteTimeSpan);
        Signal();
    }

    private void Cancel(Watch watch, WatchResponse response)
    {
        End(watch);
        response.Canceled = true;
        Send(watch.Id, response);
    }

    private void End(Watch watch)
    {
        watch.HasEnded = true;
        _watches.Remove(watch.Id);
        if (watch.Waiting is { } waiting)
            Server.Watches.Cancel(waiting);
    }

    private void Send(long id, WatchResponse response)
    {
        (response.Header, response.WatchId) = (store.Header(Revision), id);
        _batches.Add(new WatchBatch(response, null, []));
    }
}
