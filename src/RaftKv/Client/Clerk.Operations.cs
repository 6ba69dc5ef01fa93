using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Client;

// Keys, leases, watches and locks.
public sealed partial class Clerk
{
    /// <inheritdoc/>
    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(KvKey key, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.Get(key), static result => result.Value, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<string?> GetStringAsync(KvKey key, CancellationToken cancellationToken = default) =>
        StrictUtf8.TextOrNull(await GetAsync(key, cancellationToken).OnLoopOrPool());

    /// <inheritdoc/>
    public ValueTask<long> PutAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.Put(key, value), static result => result.Revision, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> PutAsync(KvKey key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, ClerkArguments.Bytes(value), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> AppendAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.Append(key, value), static result => result.Revision, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> AppendAsync(KvKey key, string value, CancellationToken cancellationToken = default) =>
        AppendAsync(key, ClerkArguments.Bytes(value), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<DeleteResult> DeleteAsync(KvKey key, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.Delete(key),
            static result => new DeleteResult(result.Succeeded, result.Revision),
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<SwapResult> CompareAndSwapAsync(
        KvKey key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.CompareAndSwap(key, expected, value),
            static result => new SwapResult(result.Succeeded, result.Value, result.Revision),
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<SwapResult> CompareAndSwapAsync(
        KvKey key, string? expected, string value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(key, StrictUtf8.BytesOrNull(expected), ClerkArguments.Bytes(value), cancellationToken);

    /// <summary>Compares and swaps with an array as the expected value. A null array means an absent key.</summary>
    public ValueTask<SwapResult> CompareAndSwapAsync<TBytes>(
        KvKey key, TBytes? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
        where TBytes : class, IReadOnlyList<byte> =>
        CompareAndSwapAsync(key, OptionalBytes.Of(expected), value, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ScanPage> ScanAsync(KvScan range, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.Scan(range),
            static result => new ScanPage(result.Page!.Items, result.Page.Next, result.Revision)
            {
                Count = result.Page.Count,
                ShardRevisions = result.Page.ShardRevisions,
            },
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ScanPage> ScanAsync(string prefix, CancellationToken cancellationToken = default) =>
        ScanAsync(new KvScan { Prefix = prefix }, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<TransactionResult> TransactAsync(
        KvTransaction transaction, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.Transact(transaction),
            static result => new TransactionResult(result.Succeeded, result.Results!, result.Revision),
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<KvResult> ExecuteAsync(KvRequest request, CancellationToken cancellationToken = default) =>
        new(_operations.RunAsync(request, cancellationToken));

    /// <inheritdoc/>
    public ValueTask<KvResult> ReadAsync(
        KvRequest request, ReadOptions reads, CancellationToken cancellationToken = default)
    {
        if (!request.IsReadOnly)
            throw new ArgumentException($"{request} is not a read.", nameof(request));
        reads.Validate();
        return new ValueTask<KvResult>(_operations.RunAsync(request, cancellationToken, reads));
    }

    /// <inheritdoc/>
    public ValueTask<KvLease> GrantLeaseAsync(
        TimeSpan time, long id = 0, CancellationToken cancellationToken = default) =>
        AskAsync(GrantRequest(time, id), static result => result.Leases![0], cancellationToken);

    /// <inheritdoc/>
    public ValueTask<KvLease> GrantLeaseForAsync(
        KvKey key, TimeSpan time, CancellationToken cancellationToken = default) =>
        AskAsync(GrantRequestFor(key, time), static result => result.Leases![0], cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<ClerkLease> HoldLeaseAsync(TimeSpan time, CancellationToken cancellationToken = default) =>
        new(await HoldAsync(GrantRequest(time, id: 0), cancellationToken).OnLoopOrPool());

    /// <inheritdoc/>
    public async ValueTask<ClerkLease> HoldLeaseForAsync(
        KvKey key, TimeSpan time, CancellationToken cancellationToken = default) =>
        new(await HoldAsync(GrantRequestFor(key, time), cancellationToken).OnLoopOrPool());

    /// <inheritdoc/>
    public ValueTask<TimeSpan?> KeepLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.RenewLease(id),
            static result => result.Succeeded ? result.Leases![0].Ttl : default(TimeSpan?),
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.RevokeLease(id), static result => result.Succeeded, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<KvLease?> GetLeaseAsync(long id, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(id, 1);
        return AskAsync(
            KvRequest.ReadLeases(id),
            static result => result.Leases is { Count: > 0 } leases ? leases[0] : null,
            cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<KvLease>> GetLeasesAsync(CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.ReadLeases(), static result => result.Leases!, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<KvEvent> WatchAsync(
        KvScan range, long fromRevision = 0, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        if (fromRevision == 0)
        {
            var count = range with { CountOnly = true, Revision = 0, Limit = 0 };
            var now = await ScanAsync(count, cancellationToken).OnLoopOrPool();
            fromRevision = now.Revision + 1;
        }

        while (true)
        {
            var events = await ReadEventsAsync(range, fromRevision, WatchTurn, cancellationToken).OnLoopOrPool();
            foreach (var change in events.Changes)
                yield return change;
            fromRevision = events.Revision + 1;
        }
    }

    /// <inheritdoc/>
    public ValueTask<KvEvents> ReadEventsAsync(
        KvScan range, long fromRevision, TimeSpan wait, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(fromRevision, 1);
        if (wait == Timeout.InfiniteTimeSpan)
            wait = TimeSpan.MaxValue;
        return AskAsync(
            KvRequest.Watch(range, fromRevision, wait), static result => result.Events!, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<ClerkLock> LockAsync(
        KvKey name, TimeSpan? time = null, CancellationToken cancellationToken = default) =>
        (await TryLockAsync(name, Timeout.InfiniteTimeSpan, time, cancellationToken).OnLoopOrPool())!;

    /// <inheritdoc/>
    public ValueTask<ClerkLock?> TryLockAsync(
        KvKey name, TimeSpan wait = default, TimeSpan? time = null, CancellationToken cancellationToken = default) =>
        new LockQueue(this, _lockWaiters).TryLockAsync(name, wait, time, cancellationToken);

    /// <summary>The request for a lease, whose time to live has whole milliseconds.</summary>
    internal static KvRequest GrantRequest(TimeSpan time, long id) =>
        KvRequest.GrantLease(TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)), id);

    /// <summary>The request for a lease in the shard of a key. Shards keep only the lowest bit of the id.</summary>
    internal static KvRequest GrantRequestFor(KvKey key, TimeSpan time, long id = 0)
    {
        ClerkArguments.RequireSendable(key);
        return GrantRequest(time, id) with { ForKey = key };
    }

    /// <summary>Executes a request with a timeout, unless that of the options is shorter.</summary>
    internal ValueTask<KvResult> ExecuteWithinAsync(
        KvRequest request, TimeSpan? timeout, CancellationToken cancellationToken, ReadOptions? reads = null) =>
        new(_operations.RunAsync(request, cancellationToken, reads, TimeoutWithin(timeout)));

    /// <summary>The shorter of a timeout and that of the options.</summary>
    internal TimeSpan TimeoutWithin(TimeSpan? timeout)
    {
        var longest = _options.OperationTimeout;
        return timeout is { } given && (longest == Timeout.InfiniteTimeSpan || given < longest) ? given : longest;
    }

    /// <summary>Whether the timeout of the options has passed since a time stamp.</summary>
    internal bool HasTimedOut(long began) =>
        _options.OperationTimeout != Timeout.InfiniteTimeSpan
        && Time.GetElapsedTime(began) >= _options.OperationTimeout;

    private Task<KeptLease> HoldAsync(KvRequest grant, CancellationToken cancellationToken) =>
        OnLoopAsync(() => KeptLease.GrantAsync(this, grant, timeout: null, waiterPermits: null, cancellationToken));

    /// <summary>Invalid arguments throw at once. All other errors come from the task.</summary>
    private ValueTask<T> AskAsync<T>(KvRequest request, Func<KvResult, T> answer, CancellationToken cancellationToken)
    {
        return Answer(_operations.RunAsync(request, cancellationToken));

        async ValueTask<T> Answer(Task<KvResult> execution) => answer(await execution.OnLoopOrPool());
    }
}
