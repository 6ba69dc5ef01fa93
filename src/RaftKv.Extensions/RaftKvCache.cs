using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>
/// A cache in the store. Entries end with a lease, so the store deletes them itself. A lease can end late, because its
/// time stands still while there is no leader. So readers also compare the absolute expiration with their own clock.
/// </summary>
/// <remarks>
/// A value begins with 8 bytes: its absolute expiration in milliseconds since 1970, or 0 if it has no lease.
/// The id of its lease says how it ends, because a refresh reads no value. An odd id slides, and an even one does not.
/// An odd one with the <see cref="EndMark"/> slides up to an absolute expiration. The store chooses only odd ids.
/// </remarks>
internal sealed class RaftKvCache(IClerk clerk, string prefix, TimeProvider clock) : IDistributedCache
{
    private const int HeaderBytes = sizeof(long);

    /// <summary>If the store chooses an id with these bits, a refresh only reads a value in vain.</summary>
    private const long EndMark = 0x7FFF_0000_0000_0001;

    /// <summary>The end of a scan for one key is a byte longer than the key.</summary>
    private static readonly int _longestKey = KvLimits.Default.MaxKeyBytes - 1;

    /// <summary>A longer life, such as one until <see cref="DateTimeOffset.MaxValue"/>, means "for ever".</summary>
    private static readonly TimeSpan _longestLife = TimeSpan.FromDays(100 * 365);

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        var found = await ExecuteAsync(KvRequest.Scan(KvScan.Of(KeyOf(key))), token).OnLoopOrPool();
        if (EntryOf(found) is not { Value.Length: >= HeaderBytes } entry)
            return null;
        var end = BinaryPrimitives.ReadInt64LittleEndian(entry.Value.Span);
        if (end != 0 && end <= clock.GetUtcNow().ToUnixTimeMilliseconds())
            return null;
        if (end != 0 && long.IsOddInteger(entry.Lease))
            await WaitAsync(SlideAsync(entry, end, token), token).OnLoopOrPool();
        return entry.Value[HeaderBytes..].ToArray();
    }

    /// <remarks>It reads the value only if that has an absolute expiration, too.</remarks>
    public async Task RefreshAsync(string key, CancellationToken token = default)
    {
        var range = KvScan.Of(KeyOf(key)) with { KeysOnly = true };
        var found = await ExecuteAsync(KvRequest.Scan(range), token).OnLoopOrPool();
        if (EntryOf(found) is not { } entry || long.IsEvenInteger(entry.Lease))
            return;
        if (SlidesToEnd(entry.Lease))
            await GetAsync(key, token).OnLoopOrPool();
        else
            await WaitAsync(WriteAsync(KvRequest.RenewLease(entry.Lease), token), token).OnLoopOrPool();
    }

    public async Task SetAsync(
        string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        var now = clock.GetUtcNow();
        var absolute = Finite(options.AbsoluteExpirationRelativeToNow ?? options.AbsoluteExpiration - now);
        var sliding = Finite(options.SlidingExpiration);
        if (absolute <= TimeSpan.Zero)
            throw new ArgumentOutOfRangeException(
                nameof(options), options.AbsoluteExpiration, "The entry has expired already.");

        var stored = new byte[HeaderBytes + value.Length];
        value.CopyTo(stored, HeaderBytes);
        var life = new[] { absolute, sliding }.Min();
        var end = life is null ? 0 : (now + absolute)?.ToUnixTimeMilliseconds() ?? long.MaxValue;
        BinaryPrimitives.WriteInt64LittleEndian(stored, end);
        var id = sliding is null || absolute <= sliding ? NewFixedId() : absolute is null ? 0 : NewFixedId() | EndMark;
        var put = KvRequest.Put(KeyOf(key), stored);
        var grant = life is { } time ? Clerk.GrantRequestFor(put.Key, time, id) : null;
        await WaitAsync(ReplaceAsync(put, grant, token), token).OnLoopOrPool();
    }

    public async Task RemoveAsync(string key, CancellationToken token = default) =>
        await WaitAsync(DeleteAsync(KeyOf(key), token), token).OnLoopOrPool();

    public byte[]? Get(string key) => clerk.Block(() => GetAsync(key));

    public void Refresh(string key) => clerk.Block(() => RefreshAsync(key));

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        clerk.Block(() => SetAsync(key, value, options));

    public void Remove(string key) => clerk.Block(() => RemoveAsync(key));

    private static TimeSpan? Finite(TimeSpan? life) => life > _longestLife ? null : life;

    private static long NewFixedId() => 2 * Random.Shared.NextInt64(1, long.MaxValue / 2);

    private static bool SlidesToEnd(long lease) => (lease & EndMark) == EndMark;

    private static KvItem? EntryOf(KvResult scan) => scan.Page!.Items is [var entry] ? entry : null;

    /// <summary>
    /// Lets a caller stop waiting for writes. A write that was sent is not canceled, because only its result tells
    /// which lease is left over.
    /// </summary>
    private static Task WaitAsync(Task writes, CancellationToken token)
    {
        _ = IgnoreFailureAsync(writes);
        return writes.WaitAsync(token);
    }

    private static async Task IgnoreFailureAsync(Task step)
    {
        try
        {
            await step.OnLoopOrPool();
        }
        catch (Exception)
        {
            // The caller gets the first failure, or has stopped waiting.
        }
    }

    /// <summary>Renews a lease. If that outlasts the absolute expiration, the entry gets one that ends then.</summary>
    private async Task SlideAsync(KvItem entry, long endMs, CancellationToken token)
    {
        var renewed = await WriteAsync(KvRequest.RenewLease(entry.Lease), token).OnLoopOrPool();
        var leftMs = Math.Max(1, endMs - clock.GetUtcNow().ToUnixTimeMilliseconds());
        if (!SlidesToEnd(entry.Lease) || renewed.Leases is not [var lease] || lease.Ttl.TotalMilliseconds <= leftMs)
            return;
        try
        {
            var grant = Clerk.GrantRequestFor(entry.Key, TimeSpan.FromMilliseconds(leftMs), NewFixedId());
            var last = (await WriteAsync(grant, CancellationToken.None).OnLoopOrPool()).Leases![0].Id;
            var move = new KvTransaction(
                [new KvCompare(entry.Key, null) { Target = KvTarget.Lease, Number = entry.Lease }],
                [new KvRequest(KvOperation.Put, entry.Key) { KeepValue = true, Lease = last }], []);
            var moved = await WriteAsync(KvRequest.Transact(move), CancellationToken.None).OnLoopOrPool();
            await RevokeAsync(moved.Succeeded ? entry.Lease : last).OnLoopOrPool();
        }
        catch (ClerkException)
        {
            // The store may be full. Readers still obey the end, and nobody renews either lease after it.
        }
    }

    private async Task ReplaceAsync(KvRequest put, KvRequest? grant, CancellationToken token)
    {
        var found = await FindAsync(put.Key, token).OnLoopOrPool();
        KvResult written;
        try
        {
            var lease = grant is null ? 0 : (await WriteAsync(grant, token).OnLoopOrPool()).Leases![0].Id;
            written = await PutAsync(put with { Lease = lease }, token).OnLoopOrPool();
        }
        catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.LeaseNotFound)
        {
            // The new value has expired before it arrived. The old one must not outlive it.
            await DeleteAsync(put.Key, token).OnLoopOrPool();
            return;
        }
        catch (KvRejectedException)
        {
            // The value is too large, or the store is full. Readers must not get the old one instead.
            await IgnoreFailureAsync(DeleteAsync(put.Key, token)).OnLoopOrPool();
            throw;
        }

        await RevokeReplacedAsync(put.Key, found, written).OnLoopOrPool();
    }

    private async Task DeleteAsync(KvKey key, CancellationToken token)
    {
        var found = await FindAsync(key, token).OnLoopOrPool();
        // A reader may move an entry that slides to its end to another lease meanwhile.
        if (EntryOf(found) is { Lease: not 0 } entry && !SlidesToEnd(entry.Lease))
            await WriteAsync(KvRequest.RevokeLease(entry.Lease), token).OnLoopOrPool();
        else if (await WriteAsync(KvRequest.Delete(key), token).OnLoopOrPool() is { Succeeded: true } deleted)
            await RevokeReplacedAsync(key, found, deleted).OnLoopOrPool();
    }

    /// <summary>Writes an entry. If that certainly fails, its lease must not stay until the entry would end.</summary>
    private async Task<KvResult> PutAsync(KvRequest put, CancellationToken token)
    {
        try
        {
            return await WriteAsync(put, token).OnLoopOrPool();
        }
        catch (Exception failure) when (put.Lease != 0 && failure is not ClerkOutcomeUnknownException)
        {
            var revoking = IgnoreFailureAsync(RevokeAsync(put.Lease));
            // A caller whose store is down must not wait any longer.
            if (failure is KvRejectedException)
                await revoking.OnLoopOrPool();
            throw;
        }
    }

    /// <summary>
    /// Revokes the lease of the entry that a write has replaced. If other writes came between the read and the write,
    /// the history has that entry. The write could return it, too, but a session remembers only a few large results.
    /// </summary>
    /// <remarks>
    /// Without this, the leases of overlapping writers would pile up. It costs one more read in a busy store. A
    /// transaction would need no such read, but its size limit is lower than that of a put.
    /// </remarks>
    private async Task RevokeReplacedAsync(KvKey key, KvResult found, KvResult written)
    {
        var before = KvScan.Of(key) with { Revision = written.Revision - 1 };
        try
        {
            if (found.Revision != before.Revision)
                found = await ReadAsync(before, CancellationToken.None).OnLoopOrPool();
        }
        catch (KvRejectedException)
        {
            // The history is compacted already. The entry that the read has found is gone in any case.
        }

        if (EntryOf(found) is { Lease: not 0 } replaced)
            await RevokeAsync(replaced.Lease).OnLoopOrPool();
    }

    private Task<KvResult> RevokeAsync(long lease) => WriteAsync(KvRequest.RevokeLease(lease), CancellationToken.None);

    private KvKey KeyOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return KvKey.OfName(prefix, key, _longestKey);
    }

    private ValueTask<KvResult> FindAsync(KvKey key, CancellationToken token) => ReadAsync(KvScan.Of(key), token);

    /// <summary>Reads for a write, without the value. A stale read would miss the newest lease.</summary>
    private ValueTask<KvResult> ReadAsync(KvScan range, CancellationToken token) =>
        ExecuteAsync(KvRequest.Scan(range with { KeysOnly = true }), token, ReadOptions.Default);

    /// <summary>Sends a write unless the caller has canceled, and then waits for its result in any case.</summary>
    private async Task<KvResult> WriteAsync(KvRequest write, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        return await ExecuteAsync(write, CancellationToken.None).OnLoopOrPool();
    }

    /// <summary>A caller can compute a value again, so it must not wait long for a store that is down.</summary>
    private ValueTask<KvResult> ExecuteAsync(KvRequest request, CancellationToken token, ReadOptions? reads = null) =>
        clerk is Clerk real
            ? real.ExecuteWithinAsync(request, real.ShortTimeout, token, reads)
            : clerk.ExecuteAsync(request, token);
}
