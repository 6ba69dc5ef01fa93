using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The watches of one stream. All responses are made in the order in which they are sent, so progress is neither ahead
/// of an event nor behind one.
/// </summary>
/// <remarks>Nothing is read until the caller asks for more, so a slow client holds one turn only.</remarks>
internal sealed class WatchSet(
    Store store, WatchCounts counts, Func<WatchCreateRequest, string?> whyDenied,
    Func<KvScan, bool> mayRead) : IAsyncDisposable
{
    /// <summary>The work of a request or a response, without its events.</summary>
    private const int MessageWork = 12;

    private readonly MemoryHold _memory = new(store.Node.Memory, MemoryUse.Watches);

    // The responses to a revision that takes several turns to read.
    private readonly MemoryHold _unsent = new(store.Node.Memory, MemoryUse.Answers);
    private readonly Handoff<WatchRequest> _requests = new(store.Limits.WaitingWatchRequests);
    private readonly Dictionary<long, Watch> _watches = [];
    private readonly Queue<Watch> _behind = [];
    private readonly WatchPositions _positions = new();

    // The watches that have not been looked at since progress was due.
    private Queue<Watch> _dueForProgress = [];

    // The watches whose permissions are still to be checked after a change of the users.
    private Queue<Watch> _unchecked = [];
    private bool _haveUsersChanged;
    private List<WatchResponse> _responses = [];
    private ITimer? _timer;
    private long _nextId;
    private bool _isProgressAsked;
    private bool _isProgressDue;

    // The watches that are still to get their last progress; null while the stream goes on.
    private Queue<Watch>? _leaving;

    // Progress waits for the writes that this member had answered when it was asked for.
    private long _leastProgress;
    private WaitingWatches.Waiting? _progressWait;

    /// <summary>Whether <see cref="Take"/> has returned all that <see cref="ReportLastProgress"/> asked for.</summary>
    public bool HasReportedLastProgress => _leaving is { Count: 0 };

    /// <summary>Adds a request. Requests are answered in their order, because clients match responses by it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Ends the wait for earlier requests.</param>
    public ValueTask AskAsync(WatchRequest request, CancellationToken cancellationToken) =>
        _requests.AddAsync(request, cancellationToken);

    /// <summary>Waits until <see cref="Take"/> may have responses. Call it once at a time.</summary>
    /// <returns>False if the token is cancelled.</returns>
    public async ValueTask<bool> WaitAsync(CancellationToken cancellationToken)
    {
        // Work from the last turn must wait for the next one.
        if (_behind.Count > 0)
            await Task.Yield();
        return await _requests.Added.TryWaitAsync(cancellationToken);
    }

    /// <summary>Words a failure as the reason of a cancelled watch, as etcd does.</summary>
    public static string ReasonOf(EtcdException failure) =>
        $"rpc error: code = {failure.Status} desc = {failure.Message}";

    /// <summary>
    /// Lets the next slices cancel the watches that the caller may not read any more. They get no event meanwhile,
    /// because each read checks the permission, too.
    /// </summary>
    public void CheckPermissionsSoon()
    {
        _haveUsersChanged = true;
        Signal();
    }

    /// <summary>
    /// Tells a quiet watch how far it has come, if it wants progress or would resume at a compacted revision. Nothing
    /// else is sent from now on, so the stream must end.
    /// </summary>
    public void ReportLastProgress()
    {
        _leaving = new(_watches.Values);
        Signal();
    }

    /// <summary>Ends all watches.</summary>
    public async ValueTask DisposeAsync()
    {
        _timer?.Dispose();
        if (_progressWait is { } waiting)
            store.Watches.Cancel(waiting);
        foreach (var watch in _watches.Values.ToArray())
        {
            End(watch);
            Turns.Watches.Spend(1);
            if (!Turns.Watches.HasBudget && _watches.Count > 0)
                await Turns.Watches.WaitAsync();
        }
    }

    private TurnBudget Turns => store.Turns;

    private long Revision => store.Revision;

    /// <summary>Says that there may be something to send.</summary>
    private void Signal() => _requests.Added.Set();

    /// <summary>Makes the responses of one slice, if any. The state must be that of an applied entry.</summary>
    /// <param name="batch">Limits and counts their memory.</param>
    public List<WatchResponse> Take(EventBatch batch)
    {
        if (_leaving is null)
            Serve(batch);
        else
            SendLastProgress(_leaving);
        // An idle stream must not keep its last events in memory.
        var responses = _responses;
        _responses = [];
        return responses;
    }

    private void Serve(EventBatch batch)
    {
        while (_requests.Count > 0 && !Turns.IsSliceOver && batch.HasRoomAfter(_responses.Count))
        {
            var asked = _requests.Take();
            if (asked.CreateRequest is { } create)
                Create(create);
            else if (asked.CancelRequest is { } cancel && _watches.TryGetValue(cancel.WatchId, out var watch))
                Cancel(watch);
            if (asked.ProgressRequest is null)
                continue;
            _isProgressAsked = true;
            _leastProgress = store.Answered;
        }

        while (!batch.IsFull && _behind.TryPeek(out var watch))
        {
            Turns.Add(MessageWork);
            CancelIfDenied(watch);
            if (!watch.HasEnded && !TryRead(watch, batch))
                break;
            _behind.Dequeue();
            if (Turns.IsSliceOver)
                break;
        }

        CheckPermissions();
        ReportProgress();
        if (_behind.Count + _requests.Count + _unchecked.Count > 0 || _haveUsersChanged)
            Signal();
    }

    private void SendLastProgress(Queue<Watch> watches)
    {
        while (watches.TryDequeue(out var watch))
        {
            Turns.Add(MessageWork);
            var reached = watch.IsCurrent ? Revision : Math.Min(Revision, watch.QuietThrough);
            // Older Go clients resume at the revision of a report, and would get its event twice.
            if (!watch.HasEnded && watch.LastEvent < reached && NeedsLastProgress(watch))
            {
                _responses.Add(new WatchResponse
                {
                    Header = store.Header(reached),
                    WatchId = watch.Id,
                    IsUnasked = !watch.WantsProgress,
                });
            }

            if (Turns.IsSliceOver)
                break;
        }

        if (watches.Count > 0)
            Signal();
    }

    /// <summary>Many clients take the first event of a response without a check, so each report is a risk.</summary>
    private bool NeedsLastProgress(Watch watch) =>
        watch.WantsProgress || watch.ResumesAt < store.StateMachine.OldestRevision || MayMeetUnseenCompaction(watch);

    /// <summary>
    /// A member that is not current may have missed a compaction. That is likely only if the store has had one. But a
    /// waiter for a lock would lose its place, so it also gets the report before the first.
    /// </summary>
    private bool MayMeetUnseenCompaction(Watch watch) => !store.Mover.Serves && !store.IsStopping
        && (watch.IsLikeWaiter || store.StateMachine.OldestRevision > store.StateMachine.State.BeganAt);

    private void CheckPermissions()
    {
        if (_haveUsersChanged && _unchecked.Count == 0)
        {
            _haveUsersChanged = false;
            _unchecked = new(_watches.Values);
        }

        while (_unchecked.TryDequeue(out var watch))
        {
            Turns.Add(1);
            CancelIfDenied(watch);
            if (Turns.IsSliceOver)
                break;
        }
    }

    private void CancelIfDenied(Watch watch)
    {
        if (watch.HasEnded || mayRead(watch.Range))
            return;
        Turns.Add(MessageWork);
        End(watch);
        _responses.Add(new WatchResponse
        {
            // Without a revision, no client resumes behind events that it has not got.
            Header = new ResponseHeader(store.Header()) { Revision = 0 },
            WatchId = watch.Id,
            Canceled = true,
            CancelReason = ReasonOf(EtcdException.Denied()),
        });
    }

    private void Create(WatchCreateRequest request)
    {
        var problem = whyDenied(request) ?? (RangeConversion.IsBackwards(request.Key, request.RangeEnd)
            ? "mvcc: watcher range is empty"
            : request.WatchId != 0 && _watches.ContainsKey(request.WatchId)
            ? "mvcc: duplicate watch ID provided on the WatchStream"
            : null);
        if (problem is null && !_memory.TryResize(_memory.Bytes + Watch.MemoryOf(request)))
        {
            store.Node.Rpc.RefusalCounts.Add(RefusalCause.WatchMemory);
            problem = "etcdserver: too many requests";
        }

        if (problem is not null)
        {
            Send(-1, new WatchResponse { Created = true, Canceled = true, CancelReason = problem });
            return;
        }

        var id = request.WatchId != 0 ? request.WatchId : FreeId();
        var range = RangeConversion.ToScan(request.Key, request.RangeEnd);
        var start = request.StartRevision > 0 ? request.StartRevision : Revision + 1;
        var previous = request.PrevKv ? KvPrevious.BeforeRevision : KvPrevious.None;
        var watch = new Watch(id, request, new KvEventReader(store.StateMachine, range, start, previous));
        _watches.Add(id, watch);
        _positions.Add(watch, IsAhead(watch));
        counts.Watches++;
        Send(id, new WatchResponse { Created = true });
        Continue(watch);
        if (watch.WantsProgress && _timer is null)
            _timer = store.Node.Time.CreateTimer(
                _ => OnTimer(), null, store.Limits.ProgressInterval, Timeout.InfiniteTimeSpan);
    }

    private long FreeId()
    {
        while (_watches.ContainsKey(_nextId))
            _nextId++;
        return _nextId++;
    }

    /// <returns>False if the watch must come first in the next batch.</returns>
    private bool TryRead(Watch watch, EventBatch batch)
    {
        var reader = watch.Reader;
        if (reader.Refusal is not null)
        {
            Abandon(watch, store.StateMachine.OldestRevision);
            return true;
        }

        var changes = batch.Read(watch);
        if (changes.Count == 0 && batch.IsFull)
            return false;
        // A snapshot also wakes a watch of the future. All progress would wait for the revision in its header.
        var header = store.Header(Math.Min(reader.Next - 1, Revision));
        var unsent = _unsent.Bytes + watch.Add(changes, store.Events, header, store.Limits.MaxRequestBytes);
        var hasMemory = !reader.IsWithinLongRevision || _unsent.TryResize(unsent);
        _unsent.Resize(unsent);
        if (!hasMemory && MayFitLater(watch))
        {
            _unsent.Resize(unsent - watch.UnsentBytes);
            watch.Rewind();
            batch.LacksMemory = true;
            return false;
        }

        if (!hasMemory)
        {
            // The revision does not fit into the memory. The client must list the keys, as after a compaction.
            Abandon(watch, reader.Next + 1);
            return true;
        }

        if (!reader.IsWithinRevision && TakeResponse(watch, header, batch) is { Count: > 0 } fragments)
        {
            _responses.AddRange(fragments);
            (watch.IsSilent, watch.LacksMemorySince) = (false, null);
        }

        if (batch.Wanted is not null || reader.WaitsForDisk)
            return false;
        Continue(watch);
        return true;
    }

    /// <summary>Other responses, and values that wait for the disk, soon give their memory back.</summary>
    private bool MayFitLater(Watch watch)
    {
        var (account, time) = (store.Node.Memory, store.Platform.Time);
        var room = account.UnreservedBytes + account.OverdueValueBytes
            + account.SharedBytesOf(MemoryUse.Answers) + account.SharedBytesOf(MemoryUse.Events);
        return watch.UnsentBytes <= Math.Min(room, account.Policy.LargeShareOf(MemoryUse.Answers))
            && time.GetElapsedTime(watch.LacksMemorySince ??= time.GetTimestamp()) < store.Limits.RequestTimeout;
    }

    /// <summary>Ends a watch that cannot get the changes before a revision.</summary>
    private void Abandon(Watch watch, long compactRevision)
    {
        // The header has no revision, so that no client resumes behind the lost events. As in etcd, the id stays in
        // use until the client cancels it.
        _positions.End(watch);
        DropUnsent(watch);
        _responses.Add(new WatchResponse
        {
            Header = new ResponseHeader(store.Header()) { Revision = 0 },
            WatchId = watch.Id,
            Canceled = true,
            CompactRevision = compactRevision,
        });
    }

    private IReadOnlyList<WatchResponse> TakeResponse(Watch watch, ResponseHeader header, EventBatch batch)
    {
        batch.EventBytes += watch.UnsentBytes;
        _unsent.Resize(_unsent.Bytes - watch.UnsentBytes);
        return watch.TakeResponse(header);
    }

    private void DropUnsent(Watch watch)
    {
        _unsent.Resize(_unsent.Bytes - watch.UnsentBytes);
        watch.TakeResponse(new ResponseHeader());
        watch.Reader.Dispose();
    }

    /// <summary>Lets a watch read on, or wait for a change if it has read everything.</summary>
    private void Continue(Watch watch)
    {
        if (watch.Next <= Revision)
        {
            _behind.Enqueue(watch);
            return;
        }

        watch.Waiting = store.Watches.Subscribe(watch.Range, watch.Next, next =>
        {
            watch.Reader.SkipTo(next);
            _behind.Enqueue(watch);
            Signal();
        });
        _positions.Pause(watch.Waiting);
    }

    private void ReportProgress()
    {
        if (Revision < _leastProgress)
        {
            if (_progressWait is not { IsWaiting: true })
                _progressWait = store.Watches.Subscribe(new KvScan(), Revision + 1, _ => Signal());
            return;
        }

        ReportDueProgress();
        if (!_isProgressAsked || !_positions.AreCurrent)
            return;
        _isProgressAsked = false;
        if (_positions.Furthest is not { } furthest || !IsAhead(furthest))
            Send(-1, new WatchResponse());
    }

    private void ReportDueProgress()
    {
        if (_isProgressDue && _dueForProgress.Count == 0)
        {
            _isProgressDue = false;
            _dueForProgress = new(_watches.Values);
        }

        while (_dueForProgress.TryDequeue(out var watch))
        {
            Turns.Add(1);
            if (watch is { WantsProgress: true, IsSilent: true, IsCurrent: true } && !IsAhead(watch))
                Send(watch.Id, new WatchResponse());
            watch.IsSilent = true;
            if (Turns.IsSliceOver)
                break;
        }

        if (_dueForProgress.Count > 0)
            Signal();
    }

    /// <summary>
    /// Whether the client has seen more than this member. As in etcd, it gets no progress, which would go backwards.
    /// </summary>
    private bool IsAhead(Watch watch) => watch.Next > Revision + 1;

    private void OnTimer()
    {
        _isProgressDue = true;
        _leastProgress = store.Answered;
        _timer!.Change(store.Limits.ProgressInterval, Timeout.InfiniteTimeSpan);
        Signal();
    }

    private void Cancel(Watch watch)
    {
        End(watch);
        Send(watch.Id, new WatchResponse { Canceled = true });
    }

    private void End(Watch watch)
    {
        _watches.Remove(watch.Id);
        counts.Watches--;
        DropUnsent(watch);
        _memory.Resize(_memory.Bytes - watch.MemoryBytes);
        if (watch.Waiting is { } waiting)
            store.Watches.Cancel(waiting);
        _positions.End(watch);
    }

    private void Send(long id, WatchResponse response)
    {
        Turns.Add(MessageWork);
        (response.Header, response.WatchId) = (store.Header(Revision), id);
        _responses.Add(response);
    }
}
