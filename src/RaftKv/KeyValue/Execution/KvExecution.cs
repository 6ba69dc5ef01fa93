namespace RaftKv.KeyValue;

/// <summary>
/// Runs requests on a state. They must have passed the checks of <see cref="KvLimits"/>. If a request exceeds a limit
/// that depends on the state, its changes are taken back.
/// </summary>
/// <remarks>
/// A request runs in slices, so that no turn of the loop is long (see <see cref="KvSlices"/>). The size of the slices
/// has no effect on the result.
/// </remarks>
internal sealed class KvExecution
{
    private readonly KvState _state;
    private readonly KvRun _run = new();
    private readonly KvDeletion _deletion;
    private readonly KvReads _reads;
    private readonly KvCompares _compares;
    private readonly KvOperations _operations;

    // The history before the request.
    private long _recordsBefore;

    // The request that has paused.
    private Task<KvResult>? _paused;

    public KvExecution(KvState state)
    {
        _state = state;
        Slices = new KvSlices(state) { MayPause = true };
        var scanner = new KvScanner(state, _run, Slices);
        _deletion = new KvDeletion(state, Slices);
        _reads = new KvReads(state, _run, Slices, scanner);
        _compares = new KvCompares(state, _run, Slices, scanner);
        _operations = new KvOperations(state, _run, Slices, _reads, _compares, _deletion);
    }

    public KvSlices Slices { get; }

    /// <summary>Whether the request is not done yet, so its result means nothing. Call <see cref="Resume"/>.</summary>
    public bool IsPaused => Slices.IsPaused;

    /// <summary>The changes that the request has made and not taken back.</summary>
    private long Changes => _state.History.Total - _recordsBefore;

    /// <summary>Runs a request, or its first slice. The limits apply where the result depends on the state.</summary>
    /// <param name="request">The request.</param>
    /// <param name="limits">The limits of the server that proposed it.</param>
    /// <param name="leaseId">The id of a new lease, if the client has not chosen one.</param>
    /// <param name="views">Opens views of what the result cannot hold.</param>
    public KvResult Run(KvRequest request, KvLimits limits, long leaseId = 0, KvViews? views = null)
    {
        if (request.Operation == KvOperation.Get
            && _state.Store.Find(request.Key) is not { IsCold: true } and var entry)
            return new KvResult(KvStatus.Ok, entry?.Value) { Revision = _state.Revision };
        if (request.IsOfClass && _state.HasHistory)
            return _state.Class.Run(request) with { Revision = _state.Revision };
        _run.Begin(request, limits, views);
        _reads.Begin();
        var running = RunAsync(request, leaseId);
        if (running.IsCompleted)
            return running.Result;
        _paused = running.AsTask();
        return default;
    }

    /// <summary>Runs the next slice of a request that has paused.</summary>
    public KvResult Resume()
    {
        Slices.Resume();
        if (IsPaused)
            return default;
        var ended = new ValueTask<KvResult>(_paused!);
        _paused = null;
        return ended.IsCompleted
            ? ended.Result
            : throw new InvalidOperationException("Resume a request on the loop on which it has begun.");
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

    private async ValueTask<KvResult> RunAsync(KvRequest request, long leaseId)
    {
        _recordsBefore = _state.History.Total;
        var memoryBefore = _state.MemoryBytes;
        CheckPreconditions(request);
        if (request.Operation == KvOperation.Transaction && !_run.IsRefused)
            await _compares.BeginAsync(request.Transaction!);
        var result = _run.IsRefused ? default : await RunOperationAsync(request, leaseId);
        // The changes since the beginning of a read are those of others.
        if (!request.IsReadOnly)
        {
            if (_state.MemoryBytes > memoryBefore && !InternalHistory.AppliesTo(request, _state))
                CheckQuota();
            if (_run.IsRefused)
                await TakeBackAsync();
            if (Changes > 0)
                _state.Revision++;
        }

        result = AtRevision(_run.IsRefused ? Rejection() : result, Slices.Revision);
        _run.End();
        return result;
    }

    private ValueTask<KvResult> RunOperationAsync(KvRequest request, long leaseId) => request.Operation switch
    {
        KvOperation.Scan => ScanAsync(request.Range!),
        KvOperation.Compact => new(Compact(request.Revision)),
        KvOperation.GrantLease => new(GrantLease(request.Lease != 0 ? request.Lease : leaseId, request.Time)),
        KvOperation.KeepLease when request.FurtherLeases is not null => KeepLeasesAsync(request.Leases),
        KvOperation.KeepLease => new(KeepLease(request.Lease)),
        KvOperation.RevokeLease => RevokeLeaseAsync(request.Lease),
        KvOperation.ExpireLeases => ExpireLeasesAsync(),
        KvOperation.ReadLeases => new(ReadLeases(request.Lease)),
        _ => _operations.RunAsync(request),
    };

    private async ValueTask<KvResult> ScanAsync(KvScan range) =>
        new(KvStatus.Ok) { Page = await _reads.ScanAloneAsync(range) };

    private async ValueTask TakeBackAsync()
    {
        while (Changes > 0)
        {
            await Slices.PauseIfDue();
            var (key, before) = await Slices.ReadAsync(_state, static state => state.ReadLatestChange());
            _state.TakeBack(key, before);
        }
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
        // A swap whose new value was refused counts as succeeded. Stored results say so, and a replay must agree.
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

    private async ValueTask<KvResult> KeepLeasesAsync(IEnumerable<long> ids)
    {
        var renewed = new List<KvLease>();
        foreach (var id in ids)
        {
            await Slices.PauseIfDue();
            if (_state.Leases.Renew(id, _state.Sessions.NowMs) is { } lease)
                renewed.Add(lease);
        }

        return new KvResult(KvStatus.Ok) { Succeeded = renewed.Count > 0, Leases = renewed };
    }

    private async ValueTask<KvResult> RevokeLeaseAsync(long id)
    {
        var existed = _state.Leases.Contains(id);
        await _deletion.EndLeaseAsync(id);
        return new KvResult(KvStatus.Ok) { Succeeded = existed };
    }

    /// <summary>Ends the leases whose time is over, at one revision.</summary>
    private async ValueTask<KvResult> ExpireLeasesAsync()
    {
        while (_state.Leases.NextDueMs < _state.Sessions.NowMs && Changes < _state.Sizes.ExpiredKeys)
        {
            await Slices.PauseIfDue();
            await _deletion.EndLeaseAsync(_state.Leases.Next);
        }

        return new KvResult(KvStatus.Ok);
    }

    private KvResult ReadLeases(long id) =>
        new(KvStatus.Ok) { Leases = _state.Leases.Read(id, _state.Sessions.NowMs) };
}
