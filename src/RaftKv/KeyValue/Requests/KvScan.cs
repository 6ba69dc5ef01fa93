using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>A range of keys in the order of their bytes.</summary>
public sealed record KvScan
{
    /// <summary>Only keys with this prefix. Default: all.</summary>
    public KvKey Prefix { get; init; } = KvKey.Empty;

    /// <summary>The start of the range. This key is included. Default: the first key.</summary>
    public KvKey From { get; init; } = KvKey.Empty;

    /// <summary>The end of the range. This key is not included. <see langword="null"/>: no end.</summary>
    public KvKey? To { get; init; }

    /// <summary>
    /// The most items to return; 0: as many as the servers allow. Servers return at most
    /// <see cref="KvLimits.MaxScanItems"/> and <see cref="KvLimits.MaxScanBytes"/> at a time.
    /// </summary>
    public int Limit { get; init; }

    /// <summary>
    /// The revision at which to read; 0: now. It must not be older than the last compaction, nor in the future.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>Whether to count the keys and return none of them.</summary>
    public bool CountOnly { get; init; }

    /// <summary>For a range over all shards: the revision at which to read each. It is not sent.</summary>
    internal IReadOnlyList<long>? ShardRevisions { get; init; }

    /// <summary>Whether the reader needs no values. It is not sent, so a result may have them anyway.</summary>
    internal bool KeysOnly { get; init; }

    /// <summary>Whether the range has an option that needs history.</summary>
    internal bool HasOptions => Revision != 0 || CountOnly;

    /// <summary>Whether the range passes over the cluster's own keys. See <see cref="AllKeysRules"/>.</summary>
    internal bool HidesInternalKeys { get; init; }

    /// <summary>Whether the range can contain one of the cluster's own keys.</summary>
    internal bool CoversInternalKeys => !HidesInternalKeys && First < KvKey.AfterInternal
        && (End is not { } end || end.Span.SequenceCompareTo(KvKey.InternalPrefix) > 0);

    /// <summary>The first possible key of the range.</summary>
    public KvKey First => From < Prefix ? Prefix : From;

    /// <summary>The only possible key of the range; <see langword="null"/> if there can be several.</summary>
    internal KvKey? Single =>
        To is not null && To.Length == From.Length + 1 && To.Span[^1] == 0 && To.StartsWith(From) && Prefix.Length == 0
        && !HidesInternalKeys
            ? From
            : null;

    /// <summary>The first key after the range; <see langword="null"/> if the range has no end.</summary>
    public KvKey? End => Prefix.After is { } end && (To is null || end < To) ? end : To;

    /// <summary>The range that contains one key.</summary>
    public static KvScan Of(KvKey key) => new() { From = key, To = key.Next };

    /// <summary>The same range without the cluster's own keys.</summary>
    internal KvScan WithoutInternalKeys() => CoversInternalKeys ? this with { HidesInternalKeys = true } : this;

    /// <summary>Whether the range passes over a key between its bounds.</summary>
    internal bool Hides(ReadOnlySpan<byte> key) => HidesInternalKeys && key.StartsWith(KvKey.InternalPrefix);

    /// <summary>Whether a key is within the bounds. The key must not be less than <see cref="First"/>.</summary>
    internal bool Reaches(ReadOnlySpan<byte> key) =>
        key.StartsWith(Prefix.Span) && (To is null || key.SequenceCompareTo(To.Span) < 0);

    /// <summary>Whether a key is in the range.</summary>
    internal bool Contains(ReadOnlySpan<byte> key) =>
        Reaches(key) && key.SequenceCompareTo(From.Span) >= 0 && !Hides(key);

    /// <inheritdoc/>
    public override string ToString() =>
        (Single?.Quoted() ?? Bounds()) + (Limit > 0 ? $", {Limit} at most" : "")
        + (Revision > 0 ? $" at revision {Revision}" : "");

    private string Bounds() =>
        ((KvKey)$"{Prefix}*").Quoted() + (From.Length > 0 ? $" from {From.Quoted()}" : "")
        + (To is null ? "" : $" to {To.Quoted()}");
}

/// <summary>A key and its value. Revisions, versions and leases are 0 until the store keeps history.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
public readonly record struct KvItem(KvKey Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The revision that created the key. A key that was deleted and put again is a new one.</summary>
    public long CreateRevision { get; init; }

    /// <summary>The revision that changed the key last.</summary>
    public long ModRevision { get; init; }

    /// <summary>How many writes the key has had since it was created: 1 for a new key.</summary>
    public long Version { get; init; }

    /// <summary>The lease with which the key ends; 0: none.</summary>
    public long Lease { get; init; }

    /// <summary>Decodes <see cref="Value"/> as text.</summary>
    /// <exception cref="ArgumentException">The value is not UTF-8.</exception>
    public string GetString() => StrictUtf8.Encoding.GetString(Value.Span);
}

/// <summary>The result of a scan.</summary>
/// <param name="Items">The first keys of the range with their values, in order.</param>
/// <param name="Next">
/// The first key of the range that is not included, to continue <see cref="KvScan.From"/>; <see langword="null"/> at
/// the end of the range. Each page is a separate read, so later pages show writes that came in between, unless they are
/// read at the <see cref="KvScan.Revision"/> of the first one.
/// </param>
public sealed record KvPage(IReadOnlyList<KvItem> Items, KvKey? Next)
{
    /// <summary>The number of keys in the whole range, whatever the limit is.</summary>
    public long Count { get; init; }

    /// <summary>For a range over all shards: the revision of each.</summary>
    internal IReadOnlyList<long>? ShardRevisions { get; init; }

    /// <summary>The keys from <see cref="Next"/> on, if the request has <see cref="KvRequest.Views"/>.</summary>
    internal KvView? Rest { get; init; }
}
