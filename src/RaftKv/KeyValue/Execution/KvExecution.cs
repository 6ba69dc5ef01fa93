namespace RaftKv.KeyValue;

/// <summary>
/// Runs requests on a state. They must have passed the checks of <see cref="KvLimits"/>. If a request exceeds a limit
/// that depends on the state, its changes are taken back.
/// </summary>
/// <remarks>
/// A request runs in slices, so that no turn of the loop is long. It pauses while it has keys left to delete, and
/// while it has changes left to take back. The size of the slices has no effect on the result.
/// </remarks>
internal sealed class KvExecution
{
    private readonly KvState _state;
    private readonly KvRun _run = new();
    private readonly KvDeletion _deletion;
    private readonly KvReads _reads;
    private readonly KvCompares _compares;
    private readonly KvOperations _operations;

    // The state before the request.
    private long _recordsBefore;
    private long _memoryBefore;

    // The result of the request, unless it is refused.
    private KvResult _result;

    public KvExecution(KvState state)
    {
        _state = state;
        _deletion = new KvDeletion(state);
        _reads = new KvReads(state, _run);
        _compares = new KvCompares(state, _run);
        _operations = new KvOperations(state, _run, _reads, _compares, _deletion);
    }

    /// <summary>Whether the request is not done yet, so its result means nothing. Call <see cref="Resume"/>.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>The changes that the request has made and not taken back.</summary>
    private long Changes => _state.History.Total - _recordsBefore;

    /// <summary>Runs a request, or its first slice. The limits apply where the result depends on the state.</summary>
    /// <param name="request">The request.</param>
    /// <param name="limits">The limits of the server that proposed it.</param>
    /// <param name="leaseId">The id of a new lease, if the client has not chosen one.</param>
    /// <param name="views">Opens views of what the result has no room for.</param>
    public KvResult Run(KvRequest request, KvLimits limits, long leaseId = 0, KvViews? views = null)
    {
        if (request.Operation == KvOperation.Get)
            return new KvResult(KvStatus.Ok, _state.Store.Find(request.Key)?.Value) { Revision = _state.Revision };
        if (request.IsOfClass && _state.HasHistory)
            return _state.Class.Run(request) with { Revision = _state.Revision };
        _recordsBefore = _state.History.Total;
        _memoryBefore = _state.MemoryBytes;
        _run.Begin(request, limits, views);
        _reads.Begin();
        _deletion.BeginSlice();
        CheckPreconditions(request);
        if (!_run.IsRefused)
            _result = Begin(request, leaseId);
        return EndSlice();
    }

    /// <summary>Runs the next slice of a request that has paused.</summary>
    public KvResult Resume()
    {
        _deletion.BeginSlice();
        if (_deletion.IsOpen)
            return EndSlice();
        if (_operations.HasPausedTransaction)
            _result = _operations.Run(_run.Request);
        else if (_run.Request.Operation == KvOperation.ExpireLeases)
            _result = ExpireLeases();
        return EndSlice();
    }

    private static KvResult AtRevision(in KvResult result, long revision)
    {
        if (result.Results is KvResult[] results)
        {
            for (var i = 0; i < results.Length; i++)
                results[i] = AtRevision(results[i], revision);
        }

        return result with { Revision = revision };
    }

    private void CheckPreconditions(KvRequest request)
    {
        if (!_state.HasHistory && request.NeedsHistory && request.Operation != KvOperation.ExpireLeases)
            _run.Refuse(KvReason.NoHistory);
        if (request.Forbidden is null)
            return;
        foreach (var lease in request.Leases)
        {
            foreach (var range in request.Forbidden)
            {
                if (_state.Leases.HasKeyIn(lease, range))
                    _run.Refuse(KvReason.PermissionDenied, lease);
            }
        }
    }

    private KvResult Begin(KvRequest request, long leaseId)
    {
        if (request.Operation == KvOperation.Transaction)
            _compares.Begin(request.Transaction!);
        return request.Operation switch
        {
            KvOperation.Scan => new KvResult(KvStatus.Ok) { Page = _reads.ScanAlone(request.Range!) },
            KvOperation.Compact => Compact(request.Revision),
            KvOperation.GrantLease => GrantLease(request.Lease != 0 ? request.Lease : leaseId, request.Time),
            KvOperation.KeepLease => KeepLease(request.Lease),
            KvOperation.RevokeLease => RevokeLease(request.Lease),
            KvOperation.ExpireLeases => ExpireLeases(),
            KvOperation.ReadLeases => ReadLeases(request.Lease),
            _ => _operations.Run(request),
        };
    }

    /// <summary>Ends the request, unless it needs another slice.</summary>
    private KvResult EndSlice()
    {
        IsPaused = true;
        if (_deletion.IsOpen)
            return default;
        if (_state.MemoryBytes > _memoryBefore)
            CheckQuota();
        if (_run.IsRefused)
        {
            var slice = Math.Min(Changes, _state.Sizes.DeletedPerTurn);
            _state.TakeBack(_state.History.Total - slice);
            if (Changes > 0)
                return default;
            _result = Rejection();
        }

        if (Changes > 0)
            _state.Revision++;
        var result = AtRevision(_result, _state.Revision);
        _result = default;
        _run.End();
        IsPaused = false;
        return result;
    }

    private void CheckQuota()
    {
        var quota = _run.Limits.MaxStoreBytes;
        if (quota > 0 && _state.MemoryBytes > quota)
            _run.Refuse(KvReason.StoreFull, _state.MemoryBytes, quota);
    }

    private KvResult Rejection() => new(KvStatus.Rejected)
    {
        Refusal = _run.Refusal,
        // Older releases say that a swap succeeded whose new value was refused. All members must agree.
        Succeeded = _run.Request.Operation == KvOperation.CompareAndSwap,
    };

    private KvResult Compact(long revision)
    {
        if (revision > _state.Revision)
            return _run.Refuse(KvReason.FutureRevision, revision, _state.Revision);
        if (revision <= _state.OldestRevision)
            return _run.Refuse(KvReason.Compacted, revision, _state.OldestRevision);
        _state.Compact(revision);
        return new KvResult(KvStatus.Ok);
    }

    private KvResult GrantLease(long id, TimeSpan timeToLive)
    {
        if (_state.Leases.Contains(id))
            return _run.Refuse(KvReason.LeaseExists, id);
        var ttlMs = (long)timeToLive.TotalMilliseconds;
        _state.Leases.Set(id, ttlMs, _state.Sessions.NowMs + ttlMs);
        CheckQuota();
        if (!_run.IsRefused)
            return KeepLease(id);
        // The history has no record of a lease, so nothing else takes it back.
        _state.Leases.Remove(id);
        return default;
    }

    private KvResult KeepLease(long id) => _state.Leases.Renew(id, _state.Sessions.NowMs) is { } renewed
        ? new KvResult(KvStatus.Ok) { Succeeded = true, Leases = [renewed] }
        : new KvResult(KvStatus.Ok) { Leases = [] };

    private KvResult RevokeLease(long id)
    {
        var existed = _state.Leases.Contains(id);
        _deletion.EndLease(id);
        return new KvResult(KvStatus.Ok) { Succeeded = existed };
    }

    /// <summary>Ends the leases whose time is over, at one revision.</summary>
    private KvResult ExpireLeases()
    {
        while (!_deletion.IsOpen && _state.Leases.NextDueMs < _state.Sessions.NowMs
            && Changes < _state.Sizes.ExpiredKeys)
            _deletion.EndLease(_state.Leases.Next);
        return new KvResult(KvStatus.Ok);
    }

    private KvResult ReadLeases(long id) =>
        new(KvStatus.Ok) { Leases = _state.Leases.Read(id, _state.Sessions.NowMs) };
}
