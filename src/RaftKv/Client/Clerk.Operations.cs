using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Client;

// Keys, leases, watches and locks. The caller must not change the bytes that it passes until the task has completed.
public sealed partial class Clerk
{
    /// <summary>Reads a key.</summary>
    /// <returns>The value, or <see langword="null"/> when the key is absent.</returns>
    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(KvKey key, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.Get(key), static result => result.Value, cancellationToken);

    /// <summary>Reads a key whose value is text.</summary>
    /// <returns>The text, or <see langword="null"/> when the key is absent.</returns>
    /// <exception cref="DecoderFallbackException">The value is not UTF-8.</exception>
    public async ValueTask<string?> GetStringAsync(KvKey key, CancellationToken cancellationToken = default) =>
        await GetAsync(key, cancellationToken) is { } value ? StrictUtf8.Encoding.GetString(value.Span) : null;

    /// <summary>Sets a key's value.</summary>
    /// <returns>The store's revision after the put (see <see cref="KvResult.Revision"/>).</returns>
    public ValueTask<long> PutAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.Put(key, value), static result => result.Revision, cancellationToken);

    /// <summary>Sets a key's value to text, as UTF-8.</summary>
    /// <returns>The store's revision after the put.</returns>
    public ValueTask<long> PutAsync(KvKey key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, ClerkArguments.Bytes(value), cancellationToken);

    /// <summary>Appends to a key's value. An absent key counts as empty.</summary>
    /// <returns>The store's revision after the append.</returns>
    public ValueTask<long> AppendAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.Append(key, value), static result => result.Revision, cancellationToken);

    /// <summary>Appends text, as UTF-8, to a key's value. An absent key counts as empty.</summary>
    /// <returns>The store's revision after the append.</returns>
    public ValueTask<long> AppendAsync(KvKey key, string value, CancellationToken cancellationToken = default) =>
        AppendAsync(key, ClerkArguments.Bytes(value), cancellationToken);

    /// <summary>Deletes a key. Succeeds even if the key is absent.</summary>
    public ValueTask<DeleteResult> DeleteAsync(KvKey key, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.Delete(key),
            static result => new DeleteResult(result.Succeeded, result.Revision),
            cancellationToken);

    /// <summary>Sets a key's value if it has the expected value. Otherwise returns the current value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The expected value; <see langword="null"/>: the key must be absent.</param>
    /// <param name="value">The value to set.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public ValueTask<SwapResult> CompareAndSwapAsync(
        KvKey key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.CompareAndSwap(key, expected, value),
            static result => new SwapResult(result.Succeeded, result.Value, result.Revision),
            cancellationToken);

    /// <summary>
    /// Sets a key's value to text, as UTF-8, if it has the expected value. Otherwise returns the current value.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The expected text; <see langword="null"/>: the key must be absent.</param>
    /// <param name="value">The text to set.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public ValueTask<SwapResult> CompareAndSwapAsync(
        KvKey key, string? expected, string value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(
            key,
            expected is null ? default(ReadOnlyMemory<byte>?) : StrictUtf8.Encoding.GetBytes(expected),
            ClerkArguments.Bytes(value),
            cancellationToken);

    /// <summary>Reads a range of keys in order, from one snapshot. Returns as many as fit into one response.</summary>
    public ValueTask<ScanPage> ScanAsync(KvScan range, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.Scan(range),
            static result => new ScanPage(result.Page!.Items, result.Page.Next, result.Revision)
            {
                Count = result.Page.Count,
            },
            cancellationToken);

    /// <summary>Reads the keys that begin with <paramref name="prefix"/>, like the other overload.</summary>
    public ValueTask<ScanPage> ScanAsync(string prefix, CancellationToken cancellationToken = default) =>
        ScanAsync(new KvScan { Prefix = prefix }, cancellationToken);

    /// <summary>Runs a transaction. All operations of one of its lists take effect atomically.</summary>
    /// <exception cref="ArgumentException">A list has an operation that cannot be part of a transaction.</exception>
    public ValueTask<TransactionResult> TransactAsync(
        KvTransaction transaction, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.Transact(transaction),
            static result => new TransactionResult(result.Succeeded, result.Results!, result.Revision),
            cancellationToken);

    /// <summary>Executes any request of a client, with retries where necessary.</summary>
    /// <exception cref="ArgumentException">The request is one of a session, or a server's own.</exception>
    public ValueTask<KvResult> ExecuteAsync(KvRequest request, CancellationToken cancellationToken = default) =>
        new(_operations.RunAsync(request, cancellationToken));

    /// <summary>
    /// Reads with the given consistency from the given servers: a Get, a Scan, or a read-only transaction. All other
    /// methods use <see cref="ClerkOptions.Reads"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The request can write, or the options contradict each other.</exception>
    public ValueTask<KvResult> ReadAsync(
        KvRequest request, ReadOptions reads, CancellationToken cancellationToken = default)
    {
        if (!request.IsReadOnly)
            throw new ArgumentException($"{request} is not a read.", nameof(request));
        reads.Validate();
        return new ValueTask<KvResult>(_operations.RunAsync(request, cancellationToken, reads));
    }

    /// <summary>
    /// Creates a lease. When it ends, the store deletes the keys that were put with it (<see cref="KvRequest.Lease"/>).
    /// </summary>
    /// <param name="time">How long the lease lives without renewal. It is rounded up to whole milliseconds.</param>
    /// <param name="id">The id; 0: the store chooses one.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="KvRejectedException">A lease with this id exists.</exception>
    public ValueTask<KvLease> GrantLeaseAsync(
        TimeSpan time, long id = 0, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.GrantLease(TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)), id),
            static result => result.Leases![0],
            cancellationToken);

    /// <summary>Gives a lease its full time again. Do so at least every third of it.</summary>
    /// <returns>The time that it has; <see langword="null"/> if the lease has ended.</returns>
    public ValueTask<TimeSpan?> KeepLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        AskAsync(
            KvRequest.RenewLease(id),
            static result => result.Succeeded ? result.Leases![0].Ttl : default(TimeSpan?),
            cancellationToken);

    /// <summary>Ends a lease and deletes its keys.</summary>
    /// <returns>Whether the lease existed.</returns>
    public ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.RevokeLease(id), static result => result.Succeeded, cancellationToken);

    /// <summary>Reads a lease with its remaining time and its keys.</summary>
    /// <returns>The lease; <see langword="null"/> if it does not exist.</returns>
    public ValueTask<KvLease?> GetLeaseAsync(long id, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(id, 1);
        return AskAsync(
            KvRequest.ReadLeases(id),
            static result => result.Leases is { Count: > 0 } leases ? leases[0] : null,
            cancellationToken);
    }

    /// <summary>Lists all leases, without their keys, in order of their ids.</summary>
    public ValueTask<IReadOnlyList<KvLease>> GetLeasesAsync(CancellationToken cancellationToken = default) =>
        AskAsync(KvRequest.ReadLeases(), static result => result.Leases!, cancellationToken);

    /// <summary>
    /// Reports each change in a range once and in order, whatever happens to servers and connections meanwhile.
    /// </summary>
    /// <param name="range">The range. Its limit and revision have no effect.</param>
    /// <param name="fromRevision">
    /// The first revision whose changes are wanted; 0: the next one. The changes that led to a <see cref="ScanPage"/>
    /// end with its revision, so a watch from the following one misses nothing.
    /// </param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="KvRejectedException">
    /// The history of the revision was compacted: read the range again. This also happens to a reader who is slower
    /// than the writers for long.
    /// </exception>
    public async IAsyncEnumerable<KvEvent> WatchAsync(
        KvScan range, long fromRevision = 0, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        if (fromRevision == 0)
        {
            var now = await ScanAsync(range with { CountOnly = true, Revision = 0, Limit = 0 }, cancellationToken);
            fromRevision = now.Revision + 1;
        }

        while (true)
        {
            var events = await ReadEventsAsync(range, fromRevision, WatchTurn, cancellationToken);
            foreach (var change in events.Changes)
                yield return change;
            fromRevision = events.Revision + 1;
        }
    }

    /// <summary>
    /// Reads the next changes in a range, and waits if there are none. This is one step of a watch, for callers who
    /// want to know how far it has come.
    /// </summary>
    /// <param name="range">The range. Its limit and revision have no effect.</param>
    /// <param name="fromRevision">The first revision whose changes are wanted. It may lie in the future.</param>
    /// <param name="wait">
    /// How long to wait for a change. After that, the result has no changes, and tells the revision up to which there
    /// are none. <see cref="TimeSpan.Zero"/> answers at once.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="KvRejectedException">The history of the revision was compacted.</exception>
    public ValueTask<KvEvents> ReadEventsAsync(
        KvScan range, long fromRevision, TimeSpan wait, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(fromRevision, 1);
        return AskAsync(
            KvRequest.Watch(range, fromRevision, wait), static result => result.Events!, cancellationToken);
    }

    /// <summary>Takes a lock, and waits while others have it.</summary>
    /// <param name="name">The name. The keys of the lock begin with it and a slash.</param>
    /// <param name="time">
    /// After this time without an answer from a server, others get the lock. Default 10 s. Choose several election
    /// time-outs, so that the lock survives a change of leader.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async ValueTask<ClerkLock> LockAsync(
        KvKey name, TimeSpan? time = null, CancellationToken cancellationToken = default) =>
        (await TryLockAsync(name, Timeout.InfiniteTimeSpan, time, cancellationToken))!;

    /// <summary>Takes a lock if it becomes free in time.</summary>
    /// <param name="name">The name. The keys of the lock begin with it and a slash.</param>
    /// <param name="wait">How long to wait while others have it.</param>
    /// <param name="time">See <see cref="LockAsync"/>.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The lock; <see langword="null"/> if others have it.</returns>
    public ValueTask<ClerkLock?> TryLockAsync(
        KvKey name, TimeSpan wait = default, TimeSpan? time = null, CancellationToken cancellationToken = default) =>
        new LockQueue(this).TryLockAsync(name, wait, time, cancellationToken);

    /// <summary>Invalid arguments throw at once. All other errors come from the task.</summary>
    private ValueTask<T> AskAsync<T>(KvRequest request, Func<KvResult, T> answer, CancellationToken cancellationToken)
    {
        return Answer(_operations.RunAsync(request, cancellationToken));

        async ValueTask<T> Answer(Task<KvResult> execution) => answer(await execution);
    }
}
