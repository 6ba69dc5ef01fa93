using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>The result of a command. It is the same on every replica.</summary>
/// <param name="Status">
/// <see cref="KvStatus.Ok"/>, <see cref="KvStatus.Rejected"/> or <see cref="KvStatus.Expired"/>; for an OpenSession
/// also <see cref="KvStatus.Busy"/>. In a <see cref="KvReply"/>, any status.
/// </param>
/// <param name="Value">
/// The value that a Get or a failed CompareAndSwap has found; <see langword="null"/> if the key is absent.
/// </param>
/// <param name="Detail">
/// Why the command was not applied, as text for the user. Not part of the replicated state.
/// </param>
public readonly record struct KvResult(
    KvStatus Status, ReadOnlyMemory<byte>? Value = null, string? Detail = null)
{
    // The text, or the KvRefusal that provides it. They share one field because transactions have many results.
    private readonly object? _reason = Detail;

    // A result has at most one of Page, Results, Session, Leases and Events.
    private readonly object? _content;

    /// <summary>Why the command was not applied, as text for the user.</summary>
    public string? Detail { get => _reason?.ToString(); init => _reason = value; }

    /// <summary>
    /// Why the state machine did not apply the command, as numbers on which all replicas agree. <see langword="null"/>
    /// if a server has refused the command before.
    /// </summary>
    public KvRefusal? Refusal { get => _reason as KvRefusal; init => _reason = value; }

    /// <summary>
    /// The store's revision. Equal revisions mean equal keys and values. As in etcd, an empty store is at revision 1,
    /// and the revision grows by one with each write, whatever the number of changed keys. Reads, failed swaps and
    /// Deletes of absent keys do not change it. A retry gets the revision of the first time. 0 if the command was not
    /// applied.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>
    /// Whether a CompareAndSwap found the expected value, the compares of a Transaction held, a Delete or DeleteRange
    /// found a key, or a lease operation found the lease. False for other operations.
    /// </summary>
    public bool Succeeded { get; init; }

    /// <summary>
    /// Whether the response comes from a <see cref="ReadConsistency.Stale"/> read. Then other clients may have seen a
    /// newer state. <see cref="Revision"/> identifies the state.
    /// </summary>
    public bool IsStale { get; init; }

    /// <summary>Whether the result has more than a value: one of the following fields.</summary>
    internal bool HasContent => _content is not null;

    /// <summary>
    /// The result of a Scan. For a DeleteRange, the number of deleted keys. If the request asked for it, the previous
    /// keys of a write.
    /// </summary>
    public KvPage? Page { get => _content as KvPage; init => _content = value ?? _content; }

    /// <summary>The result of each operation in the list that a Transaction ran.</summary>
    public IReadOnlyList<KvResult>? Results
    {
        get => _content as IReadOnlyList<KvResult>;
        init => _content = value ?? _content;
    }

    /// <summary>The session that an OpenSession has opened.</summary>
    public KvSession? Session { get => _content as KvSession; init => _content = value ?? _content; }

    /// <summary>The lease that was granted, renewed or read, or all leases.</summary>
    public IReadOnlyList<KvLease>? Leases
    {
        get => _content as IReadOnlyList<KvLease>;
        init => _content = value ?? _content;
    }

    /// <summary>The changes that a Watch has found.</summary>
    public KvEvents? Events { get => _content as KvEvents; init => _content = value ?? _content; }

    /// <summary>Decodes <see cref="Value"/> as text; <see langword="null"/> if there is none.</summary>
    /// <exception cref="ArgumentException">The value is not UTF-8.</exception>
    public string? GetString() => StrictUtf8.TextOrNull(Value);

    /// <summary>Makes the result of an invalid command, which changed nothing and never will.</summary>
    public static KvResult Rejected(string detail) => new(KvStatus.Rejected, null, detail);

    /// <summary>A command that the state machine did not apply.</summary>
    public static KvResult Refused(KvStatus status, KvReason reason, ulong actual = 0, ulong limit = 0) =>
        new(status) { Refusal = new KvRefusal(reason, actual, limit) };

    /// <summary>An applied command without further results.</summary>
    public static KvResult Applied(long revision) => new(KvStatus.Ok) { Revision = revision };
}
