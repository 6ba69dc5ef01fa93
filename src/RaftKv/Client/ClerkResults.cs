using RaftKv.Consensus;

namespace RaftKv.Client;

/// <summary>The members of the cluster.</summary>
/// <param name="Configuration">The members.</param>
/// <param name="Leader">
/// The leader; <see cref="NodeId.None"/> if it has just stepped down, or is about to leave and is no longer a member.
/// </param>
public readonly record struct ClusterMembers(Configuration Configuration, NodeId Leader);

/// <summary>The result of a Delete.</summary>
/// <param name="Existed">Whether the key existed.</param>
/// <param name="Revision">The store's revision after it (see <see cref="KeyValue.KvResult.Revision"/>).</param>
public readonly record struct DeleteResult(bool Existed, long Revision);

/// <summary>The result of a CompareAndSwap.</summary>
/// <param name="Swapped">Whether the key had the expected value and now has the new one.</param>
/// <param name="Present">
/// If the swap failed, the value that was found; <see langword="null"/> if the key is absent or the swap succeeded.
/// </param>
/// <param name="Revision">The store's revision after it (see <see cref="KeyValue.KvResult.Revision"/>).</param>
public readonly record struct SwapResult(bool Swapped, ReadOnlyMemory<byte>? Present, long Revision)
{
    /// <summary>Decodes <see cref="Present"/> as text; <see langword="null"/> if there is none.</summary>
    /// <exception cref="ArgumentException">The value is not UTF-8.</exception>
    public string? GetString() => StrictUtf8.TextOrNull(Present);
}

/// <summary>The result of a scan.</summary>
/// <param name="Items">The first keys of the range with their values, in order.</param>
/// <param name="Next">The first key of the next page; <see langword="null"/> at the end of the range.</param>
/// <param name="Revision">The store's revision, at which all items were read; 0 for a range over all shards.</param>
public sealed record ScanPage(IReadOnlyList<KeyValue.KvItem> Items, KeyValue.KvKey? Next, long Revision)
{
    /// <summary>The number of keys in the whole range, whatever the limit is.</summary>
    public long Count { get; init; }

    /// <summary>See <see cref="KeyValue.KvScan.ShardRevisions"/>.</summary>
    internal IReadOnlyList<long>? ShardRevisions { get; init; }

    /// <summary>
    /// The range of the next page, at the revision of the first one; <see langword="null"/> after the last page. Each
    /// shard keeps the revision that it had for the first page.
    /// </summary>
    /// <param name="range">The range that this page was read with.</param>
    public KeyValue.KvScan? RestOf(KeyValue.KvScan range)
    {
        ArgumentNullException.ThrowIfNull(range);
        return Next is null ? null : range with
        {
            From = Next,
            Revision = range.Revision != 0 ? range.Revision : Revision,
            ShardRevisions = range.ShardRevisions ?? ShardRevisions,
        };
    }
}

/// <summary>The result of a transaction.</summary>
/// <param name="Succeeded">Whether all compares held, so that the first list ran.</param>
/// <param name="Results">The result of each operation of the list that ran, in order.</param>
/// <param name="Revision">The store's revision after it (see <see cref="KeyValue.KvResult.Revision"/>).</param>
public sealed record TransactionResult(
    bool Succeeded, IReadOnlyList<KeyValue.KvResult> Results, long Revision);
