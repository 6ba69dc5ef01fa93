using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>Reads, changes and writes a key in one call.</summary>
public static class ClerkUpdates
{
    /// <summary>
    /// Replaces a key's value with one that is computed from it. If somebody else changes the key in between, this
    /// reads it again and retries, so no change is lost. The key keeps its lease.
    /// </summary>
    /// <param name="clerk">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">
    /// Computes the new value from the present one; <see langword="null"/> stands for an absent key in both. It may run
    /// several times, so it should have no other effect. If it throws, nothing is written. It runs in the caller's
    /// synchronization context. Beware of <c>isLast ? null : memory</c>: C# turns that null into an empty value. Return
    /// only arrays, or write <c>return null;</c> as a statement of its own.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The value that was written.</returns>
    /// <exception cref="ClerkUnavailableException">
    /// No server has answered, or others were faster for <see cref="ClerkOptions.OperationTimeout"/>.
    /// </exception>
    /// <exception cref="ClerkOutcomeUnknownException">The change may have been applied, but not twice.</exception>
    public static async ValueTask<ReadOnlyMemory<byte>?> UpdateAsync(
        this IClerk clerk, KvKey key, Func<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>?> change,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentNullException.ThrowIfNull(change);
        ClerkArguments.RequireSendable(key);
        // A program's own implementation has no options, so only the token limits its retries.
        var real = clerk as Clerk;
        var began = real?.Time.GetTimestamp() ?? 0;
        for (var conflicts = 1; ; conflicts++)
        {
            var present = await ReadAsync(clerk, key, cancellationToken);
            var value = change(present?.Value);
            var result = await clerk.TransactAsync(WriteIfUnchanged(key, present, value), cancellationToken);
            if (result.Succeeded)
                return value;
            if (real?.HasTimedOut(began) == true)
            {
                throw new ClerkUnavailableException(
                    $"The update of {key.Quoted()} was not applied in time: others changed the key first, "
                    + $"{conflicts} times in a row. Let them take turns with a lock.");
            }
        }
    }

    /// <summary>Replaces a key's value with an array that is computed from it. A null array deletes the key.</summary>
    /// <inheritdoc
    ///     cref="UpdateAsync(IClerk, KvKey, Func{ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}?}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public static ValueTask<ReadOnlyMemory<byte>?> UpdateAsync(
        this IClerk clerk, KvKey key, Func<ReadOnlyMemory<byte>?, byte[]?> change,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return clerk.UpdateAsync(key, present => OptionalBytes.Of(change(present)), cancellationToken);
    }

    /// <summary>Replaces a key's value with one that is computed from it, as text in UTF-8.</summary>
    /// <inheritdoc
    ///     cref="UpdateAsync(IClerk, KvKey, Func{ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}?}, CancellationToken)"/>
    /// <exception cref="System.Text.DecoderFallbackException">The present value is not UTF-8.</exception>
    public static async ValueTask<string?> UpdateStringAsync(
        this IClerk clerk, KvKey key, Func<string?, string?> change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        var written = await clerk.UpdateAsync(
            key, bytes => StrictUtf8.BytesOrNull(change(StrictUtf8.TextOrNull(bytes))), cancellationToken);
        return StrictUtf8.TextOrNull(written);
    }

    /// <summary>Reads linearizably, whatever the options say. A stale value would only lead to a conflict.</summary>
    private static async ValueTask<KvItem?> ReadAsync(IClerk clerk, KvKey key, CancellationToken cancellationToken)
    {
        var result = await clerk.ReadAsync(KvRequest.Scan(KvScan.Of(key)), ReadOptions.Default, cancellationToken);
        return result.Page!.Items is [var item] ? item : null;
    }

    private static KvTransaction WriteIfUnchanged(KvKey key, KvItem? present, ReadOnlyMemory<byte>? value)
    {
        var unchanged = KvCompare.Of(key, KvTarget.ModRevision, KvRelation.Equal, present?.ModRevision ?? 0);
        var write = value is { } bytes
            ? KvRequest.Put(key, bytes) with { Lease = present?.Lease ?? 0 }
            : KvRequest.Delete(key);
        return new KvTransaction([unchanged], Then: [write], Else: []);
    }
}
