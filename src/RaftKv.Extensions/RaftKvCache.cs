using System.Buffers.Binary;
using System.Security.Cryptography;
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
/// Programs of earlier releases share this format, and it has no room to say that an entry does not slide. An even id
/// of its lease says that, because the store itself chooses only odd ones.
/// </remarks>
internal sealed class RaftKvCache(IClerk clerk, string prefix, TimeProvider clock) : IDistributedCache
{
    private const int HeaderBytes = sizeof(long);

    /// <summary>The end of a scan for one key is a byte longer than the key.</summary>
    private static readonly int _longestKey = KvLimits.Default.MaxKeyBytes - 1;

    /// <summary>A longer life, such as one until <see cref="DateTimeOffset.MaxValue"/>, means "for ever".</summary>
    private static readonly TimeSpan _longestLife = TimeSpan.FromDays(100 * 365);

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        if (await FindAsync(key, token) is not { Value.Length: >= HeaderBytes } entry)
            return null;
        var end = BinaryPrimitives.ReadInt64LittleEndian(entry.Value.Span);
        if (end != 0 && end <= clock.GetUtcNow().ToUnixTimeMilliseconds())
            return null;
        if (end != 0 && long.IsOddInteger(entry.Lease))
            await ExecuteAsync(KvRequest.RenewLease(entry.Lease), token);
        return entry.Value[HeaderBytes..].ToArray();
    }

    public Task RefreshAsync(string key, CancellationToken token = default) => GetAsync(key, token);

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

        var replaced = await FindAsync(key, token);
        var stored = new byte[HeaderBytes + value.Length];
        value.CopyTo(stored, HeaderBytes);
        var life = new[] { absolute, sliding }.Min();
        var end = life is null ? 0 : (now + absolute)?.ToUnixTimeMilliseconds() ?? long.MaxValue;
        BinaryPrimitives.WriteInt64LittleEndian(stored, end);
        try
        {
            var id = sliding is null ? 2 * Random.Shared.NextInt64(1, long.MaxValue / 2) : 0;
            var lease = life is { } time ? (await ExecuteAsync(Clerk.GrantRequest(time, id), token)).Leases![0].Id : 0;
            await PutAsync(KvRequest.Put(KeyOf(key), stored) with { Lease = lease }, token);
        }
        catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.LeaseNotFound)
        {
            // The new value has expired before it arrived. The old one must not outlive it.
            await RemoveAsync(key, token);
            return;
        }
        catch (KvRejectedException)
        {
            // The value is too large, or the store is full. Readers must not get the old one instead.
            await CleanUpAsync(RemoveAsync(key, token));
            throw;
        }

        if (replaced is { Lease: not 0 })
            await ExecuteAsync(KvRequest.RevokeLease(replaced.Value.Lease), token);
    }

    public async Task RemoveAsync(string key, CancellationToken token = default)
    {
        if (await FindAsync(key, token) is { Lease: not 0 } entry)
            await ExecuteAsync(KvRequest.RevokeLease(entry.Lease), token);
        else
            await ExecuteAsync(KvRequest.Delete(KeyOf(key)), token);
    }

    public byte[]? Get(string key) => clerk.Block(() => GetAsync(key));

    public void Refresh(string key) => clerk.Block(() => RefreshAsync(key));

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        clerk.Block(() => SetAsync(key, value, options));

    public void Remove(string key) => clerk.Block(() => RemoveAsync(key));

    private static TimeSpan? Finite(TimeSpan? life) => life > _longestLife ? null : life;

    /// <summary>Waits for a step after a failure. The caller must get that first failure.</summary>
    private static async Task CleanUpAsync(Task step) =>
        await step.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Writes an entry. If that certainly fails, its lease must not stay until the entry would end.</summary>
    private async Task PutAsync(KvRequest put, CancellationToken token)
    {
        try
        {
            await ExecuteAsync(put, token);
        }
        catch (Exception failure) when (put.Lease != 0 && failure is not ClerkOutcomeUnknownException)
        {
            var revoking = CleanUpAsync(RevokeAsync(put.Lease));
            // A caller that has cancelled, or whose store is down, must not wait any longer.
            if (failure is KvRejectedException)
                await revoking;
            throw;
        }
    }

    private async Task RevokeAsync(long lease) =>
        await ExecuteAsync(KvRequest.RevokeLease(lease), CancellationToken.None);

    private KvKey KeyOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        KvKey whole = prefix + key;
        if (whole.Length <= _longestKey)
            return whole;
        // No text has the byte 0xFF, so no other key is equal to this one.
        KvKey start = prefix;
        return new KvKey([.. start.Bytes.Span, 0xFF, .. SHA256.HashData(whole.Bytes.Span)]);
    }

    private async Task<KvItem?> FindAsync(string key, CancellationToken token) =>
        (await ExecuteAsync(KvRequest.Scan(KvScan.Of(KeyOf(key))), token)).Page!.Items is [var entry] ? entry : null;

    /// <summary>A caller can compute a value again, so it must not wait long for a store that is down.</summary>
    private ValueTask<KvResult> ExecuteAsync(KvRequest request, CancellationToken token) => clerk is Clerk real
        ? real.ExecuteWithinAsync(request, real.ShortTimeout, token)
        : clerk.ExecuteAsync(request, token);
}
