namespace RaftKv.KeyValue;

/// <summary>Reads the keys and values for the result of a request, and limits their size.</summary>
/// <remarks>
/// A <i>complete</i> result contains all that was asked for, and a request that reads too much is refused. A
/// <i>paged</i> result ends when it is full, and the caller reads the rest from its own replica (see
/// <see cref="KvViews"/>). Results are paged under <see cref="KvLimits.HasEtcdRules"/>, unless an operator has limited
/// transactions.
/// </remarks>
internal sealed class KvReads(KvState state, KvRun run, KvSlices slices, KvScanner scanner)
{
    /// <summary>
    /// The extra bytes that each read key counts under <see cref="KvLimits.HasEtcdRules"/>, so that a result with
    /// many short keys fits into a message. All members must agree.
    /// </summary>
    private const int EtcdItemBytes = 80;

    private bool _isPaged;

    // The bytes that a complete result has read so far, and those that a paged result may still take.
    private long _readBytes;
    private long _remainingBytes;

    private int MaxBytes => run.Limits.MaxTransactionBytes;

    private int ItemBytes => run.Limits.HasEtcdRules ? EtcdItemBytes : 0;

    /// <summary>
    /// Whether to read another value. If earlier operations have read too much, the transaction will be refused at its
    /// end, and further values from the disk would only fill the memory.
    /// </summary>
    private bool HasSpace => _readBytes <= MaxBytes;

    /// <summary>Begins the result of the next request.</summary>
    public void Begin()
    {
        _isPaged = run.Limits.HasPagedResults;
        _readBytes = 0;
        _remainingBytes = state.Sizes.ResultBytes;
    }

    /// <summary>Refuses the request if it has read too much.</summary>
    public void CheckSize()
    {
        if (_readBytes > MaxBytes)
            run.Refuse(KvReason.ReadsTooMuch, _readBytes, MaxBytes);
    }

    /// <summary>Reads a value that is cold, or a part of a transaction.</summary>
    public ValueTask<KvResult> GetAsync(KvKey key) =>
        slices.ReadAsync((reads: this, key), static at => new KvResult(KvStatus.Ok, at.reads.Get(at.key)));

    /// <summary>Reads a key before it changes.</summary>
    public async ValueTask<KvPage> PreviousAsync(KvKey key, KvEntry? entry)
    {
        if (_isPaged)
            return await ReadPagedAsync(KvScan.Of(key));
        var isWanted = entry is not null && HasSpace;
        _readBytes += entry?.Length ?? 0;
        return isWanted ? new KvPage([await ReadPresentAsync(entry!)], null) { Count = 1 } : new KvPage([], null);
    }

    /// <summary>Reads the keys of a range before they are deleted.</summary>
    /// <param name="range">The range.</param>
    /// <param name="count">The number of its keys. A single key may have any size.</param>
    public async ValueTask<KvPage> PreviousAsync(KvScan range, long count)
    {
        if (_isPaged)
            return await ReadPagedAsync(range);
        var items = new List<KvItem>();
        foreach (var entry in state.Store.InKeyOrder(range.First))
        {
            if (run.IsRefused || !range.Reaches(entry.KeyBytes))
                break;
            await slices.PauseIfDue();
            if (range.Hides(entry.KeyBytes))
                continue;
            _readBytes += entry.KeyBytes.Length + entry.Length + ItemBytes;
            if (count > 1)
                CheckSize();
            items.Add(await ReadPresentAsync(entry));
        }

        return new KvPage(items, null);
    }

    /// <summary>Reads the first page of a scan that is a request of its own.</summary>
    public async ValueTask<KvPage> ScanAloneAsync(KvScan range)
    {
        var page = await scanner.ReadAsync(range, run.Limits.MaxScanItems, run.Limits.MaxScanBytes);
        return WithRest(range, page);
    }

    /// <summary>Reads a range within a transaction.</summary>
    public async ValueTask<KvPage> ScanAsync(KvScan range)
    {
        if (_isPaged || (run.Limits.HasEtcdRules && range.Revision != 0))
            return await ReadPagedAsync(range);
        var mostBytes = (int)Math.Max(1, MaxBytes - _readBytes);
        var page = await scanner.ReadAsync(range, KvLimits.HighestScanItems, mostBytes, isReplicated: true);
        foreach (var item in page.Items)
            _readBytes += item.Key.Length + item.Value.Length + ItemBytes;
        // A transaction cannot be continued, so its scans must be complete.
        if (!IsComplete(range, page))
            run.Refuse(KvReason.ReadsTooMuch, MaxBytes + 1L, MaxBytes);
        return page;
    }

    private static bool IsComplete(KvScan range, KvPage page) =>
        page.Next is null || (range.Limit > 0 && page.Items.Count == range.Limit);

    private ReadOnlyMemory<byte>? Get(KvKey key)
    {
        if (state.Past.Find(key, slices.Position) is not { Exists: true } version)
            return null;
        var length = version.ValueLength;
        var value = HasSpace ? version.Read().Value : default(ReadOnlyMemory<byte>?);
        _readBytes += length;
        return value;
    }

    private ValueTask<KvItem> ReadPresentAsync(KvEntry entry) =>
        slices.ReadAsync((state.Past, entry), static at => at.Past.Present(at.entry).Read());

    /// <summary>
    /// Reads as much of a range as the result can hold. It holds nothing of the past, where a page ends at different
    /// keys on different replicas.
    /// </summary>
    private async ValueTask<KvPage> ReadPagedAsync(KvScan range)
    {
        var page = _remainingBytes > 0 && range.Revision == 0
            ? await scanner.ReadAsync(range, (int)(_remainingBytes / EtcdItemBytes) + 1, (int)_remainingBytes)
            : await scanner.ReadNothingAsync(range);
        foreach (var item in page.Items)
            _remainingBytes -= item.Key.Length + item.Value.Length + EtcdItemBytes;
        return WithRest(range, page);
    }

    /// <summary>Adds a view of the keys that follow a page, if the caller wants views.</summary>
    private KvPage WithRest(KvScan range, KvPage page)
    {
        if (run.Views is null || IsComplete(range, page))
            return page;
        if (!state.HasHistory)
            run.Refuse(KvReason.NoHistory);
        if (run.IsRefused)
            return page;
        return page with { Rest = run.Views.Open(state, range with { From = page.Next! }, scanner.PositionOf(range)) };
    }
}
