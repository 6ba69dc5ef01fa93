using System.Text;
using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// The keys, leases, watches and locks of a <see cref="Clerk"/>, which also lists the exceptions. Let your code depend
/// on this interface, so that a test can replace or wrap the Clerk.
/// </summary>
/// <remarks>The caller must not change the bytes that it passes until the task has completed.</remarks>
public interface IClerk
{
    /// <summary>Reads a key.</summary>
    /// <returns>The value, or <see langword="null"/> when the key is absent.</returns>
    ValueTask<ReadOnlyMemory<byte>?> GetAsync(KvKey key, CancellationToken cancellationToken = default);

    /// <summary>Reads a key whose value is text.</summary>
    /// <returns>The text, or <see langword="null"/> when the key is absent.</returns>
    /// <exception cref="DecoderFallbackException">The value is not UTF-8.</exception>
    ValueTask<string?> GetStringAsync(KvKey key, CancellationToken cancellationToken = default);

    /// <summary>Sets a key's value.</summary>
    /// <returns>The store's revision after the put (see <see cref="KvResult.Revision"/>).</returns>
    ValueTask<long> PutAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Sets a key's value to text, as UTF-8.</summary>
    /// <returns>The store's revision after the put.</returns>
    ValueTask<long> PutAsync(KvKey key, string value, CancellationToken cancellationToken = default);

    /// <summary>Appends to a key's value. An absent key counts as empty.</summary>
    /// <returns>The store's revision after the append.</returns>
    ValueTask<long> AppendAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Appends text, as UTF-8, to a key's value. An absent key counts as empty.</summary>
    /// <returns>The store's revision after the append.</returns>
    ValueTask<long> AppendAsync(KvKey key, string value, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key. Succeeds even if the key is absent.</summary>
    ValueTask<DeleteResult> DeleteAsync(KvKey key, CancellationToken cancellationToken = default);

    /// <summary>Sets a key's value if it has the expected value. Otherwise returns the current value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">
    /// The expected value; <see langword="null"/>: the key must be absent. C# turns the null in
    /// <c>isNew ? null : memory</c> into an empty value, so give that expression the type of this parameter.
    /// </param>
    /// <param name="value">The value to set.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    ValueTask<SwapResult> CompareAndSwapAsync(
        KvKey key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Sets a key's value to text, as UTF-8, if it has the expected value. Otherwise returns the current value.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The expected text; <see langword="null"/>: the key must be absent.</param>
    /// <param name="value">The text to set.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    ValueTask<SwapResult> CompareAndSwapAsync(
        KvKey key, string? expected, string value, CancellationToken cancellationToken = default);

    /// <summary>Compares and swaps with an array as the expected value. A null array means an absent key.</summary>
    sealed ValueTask<SwapResult> CompareAndSwapAsync<TBytes>(
        KvKey key, TBytes? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
        where TBytes : class, IReadOnlyList<byte> =>
        CompareAndSwapAsync(key, OptionalBytes.Of(expected), value, cancellationToken);

    /// <summary>Reads a range of keys in order, from one snapshot. Returns as many as fit into one response.</summary>
    ValueTask<ScanPage> ScanAsync(KvScan range, CancellationToken cancellationToken = default);

    /// <summary>Reads the keys that begin with <paramref name="prefix"/>, like the other overload.</summary>
    ValueTask<ScanPage> ScanAsync(string prefix, CancellationToken cancellationToken = default);

    /// <summary>Runs a transaction. All operations of one of its lists take effect atomically.</summary>
    /// <exception cref="ArgumentException">A list has an operation that cannot be part of a transaction.</exception>
    ValueTask<TransactionResult> TransactAsync(
        KvTransaction transaction, CancellationToken cancellationToken = default);

    /// <summary>Executes any request of a client, with retries where necessary.</summary>
    /// <exception cref="ArgumentException">The request is one of a session, or a server's own.</exception>
    ValueTask<KvResult> ExecuteAsync(KvRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads with the given consistency from the given servers: a Get, a Scan, or a read-only transaction. All other
    /// methods use <see cref="ClerkOptions.Reads"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The request can write, or the options contradict each other.</exception>
    ValueTask<KvResult> ReadAsync(
        KvRequest request, ReadOptions reads, CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates a lease. When it ends, the store deletes the keys that were put with it (<see cref="KvRequest.Lease"/>).
    /// </summary>
    /// <param name="time">How long the lease lives without renewal. It is rounded up to whole milliseconds.</param>
    /// <param name="id">The id; 0: the store chooses one.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="KvRejectedException">
    /// A lease with this id exists. Or the store has shards, and so needs <see cref="GrantLeaseForAsync"/>.
    /// </exception>
    ValueTask<KvLease> GrantLeaseAsync(
        TimeSpan time, long id = 0, CancellationToken cancellationToken = default);

    /// <summary>Creates a lease, and renews it until it is disposed or lost.</summary>
    /// <param name="time">The time to live. Choose several election timeouts, to survive a change of leader.</param>
    /// <param name="cancellationToken">Ends the call, but not the lease.</param>
    ValueTask<ClerkLease> HoldLeaseAsync(TimeSpan time, CancellationToken cancellationToken = default);

    /// <summary>Like <see cref="GrantLeaseAsync"/>, but works with and without shards.</summary>
    /// <param name="key">
    /// A key that you will put with the lease. With shards, further keys need the same text in braces as this one.
    /// </param>
    /// <param name="time">How long the lease lives without renewal. It is rounded up to whole milliseconds.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    async ValueTask<KvLease> GrantLeaseForAsync(
        KvKey key, TimeSpan time, CancellationToken cancellationToken = default)
    {
        var granted = await ExecuteAsync(Clerk.GrantRequestFor(key, time), cancellationToken).OnLoopOrPool();
        return granted.Leases![0];
    }

    /// <summary>Like <see cref="HoldLeaseAsync"/>, but works with and without shards.</summary>
    /// <remarks>A class that wraps a Clerk must forward this method, because the default ignores the key.</remarks>
    /// <param name="key">See <see cref="GrantLeaseForAsync"/>.</param>
    /// <param name="time">The time to live. Choose several election timeouts, to survive a change of leader.</param>
    /// <param name="cancellationToken">Ends the call, but not the lease.</param>
    ValueTask<ClerkLease> HoldLeaseForAsync(KvKey key, TimeSpan time, CancellationToken cancellationToken = default) =>
        HoldLeaseAsync(time, cancellationToken);

    /// <summary>Gives a lease its full time again. Do so at least every third of it.</summary>
    /// <returns>The time that it has; <see langword="null"/> if the lease has ended.</returns>
    ValueTask<TimeSpan?> KeepLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>Ends a lease and deletes its keys.</summary>
    /// <returns>Whether the lease existed.</returns>
    ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>Reads a lease with its remaining time and its keys.</summary>
    /// <returns>The lease; <see langword="null"/> if it does not exist.</returns>
    ValueTask<KvLease?> GetLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>Lists all leases, without their keys, in order of their ids.</summary>
    ValueTask<IReadOnlyList<KvLease>> GetLeasesAsync(CancellationToken cancellationToken = default);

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
    IAsyncEnumerable<KvEvent> WatchAsync(
        KvScan range, long fromRevision = 0, CancellationToken cancellationToken = default);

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
    ValueTask<KvEvents> ReadEventsAsync(
        KvScan range, long fromRevision, TimeSpan wait, CancellationToken cancellationToken = default);

    /// <summary>Takes a lock, and waits while others have it.</summary>
    /// <param name="name">
    /// The name. The keys of the lock begin with it and a slash. With shards, a name without text in braces gets a tag
    /// of 10 bytes in front.
    /// </param>
    /// <param name="time">
    /// After this time without an answer from a server, others get the lock. Default 10 s. Choose several election
    /// timeouts, so that the lock survives a change of leader.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    ValueTask<ClerkLock> LockAsync(
        KvKey name, TimeSpan? time = null, CancellationToken cancellationToken = default);

    /// <summary>Takes a lock if it becomes free in time.</summary>
    /// <param name="name">See <see cref="LockAsync"/>.</param>
    /// <param name="wait">How long to wait while others have it.</param>
    /// <param name="time">See <see cref="LockAsync"/>.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The lock; <see langword="null"/> if others have it.</returns>
    /// <exception cref="ClerkUnavailableException">
    /// The servers are too slow for such a short time, or none has answered when the wait is over. Each request gets
    /// at least three times <see cref="ClerkOptions.AttemptTimeout"/>.
    /// </exception>
    ValueTask<ClerkLock?> TryLockAsync(
        KvKey name, TimeSpan wait = default, TimeSpan? time = null, CancellationToken cancellationToken = default);
}
