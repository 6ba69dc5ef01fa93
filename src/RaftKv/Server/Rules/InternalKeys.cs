using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Protects the keys in which the cluster keeps its own data, such as its users. The leader checks each write before it
/// proposes it, whatever the client's protocol and permissions are.
/// </summary>
/// <remarks>
/// Members write these keys with a Clerk, which an unencrypted network cannot tell from other clients. So the content
/// decides: a write must swap in a valid value, and must not delete one.
/// </remarks>
internal static class InternalKeys
{
    private const string OnlyForRoot = @"keys that begin with '\0raftkv/' need the role root";

    private const string Reserved = @"keys that begin with '\0raftkv/' belong to the cluster itself";

    /// <summary>The range of all internal keys.</summary>
    public static KvScan All { get; } = new() { Prefix = new(KvKey.InternalPrefix) };

    /// <summary>The first key after them.</summary>
    public static KvKey End { get; } = KvKey.AfterInternal;

    /// <summary>Tells a user why a request that reaches these keys is denied.</summary>
    public static string WhyDenied(KvRequest request) =>
        request.Key.IsInternal ? OnlyForRoot : $@"{OnlyForRoot}; begin a range at the key '\x01'";

    /// <summary>Whether a range may contain an internal key.</summary>
    public static bool Overlaps(KvScan range) => range.CoversInternalKeys;

    /// <summary>Whether a range can contain internal keys only.</summary>
    public static bool Encloses(KvScan range) =>
        !range.HidesInternalKeys && range.First.IsInternal && range.End is { } end && end <= End;

    /// <summary>
    /// Whether a request could read or change an internal key. A wider scan or watch does not, because
    /// <see cref="InternalKeyFilter"/> leaves them out. A wider compare does: a series of them reveals a value.
    /// </summary>
    public static bool AreReachedBy(KvRequest request) => request switch
    {
        { Operation: KvOperation.Transaction, Transaction: { } transaction } => transaction.Compares.Any(AreReachedBy)
            || transaction.Then.Any(AreReachedBy) || transaction.Else.Any(AreReachedBy),
        { Traits: { HasRange: true, Writes: false }, Range: { } range } => Encloses(range),
        { Traits.HasRange: true, Range: { } range } => Overlaps(range),
        _ => request.Key.IsInternal,
    };

    /// <summary>Why a request must be rejected; <see langword="null"/> if it may run.</summary>
    /// <param name="request">A request within the limits.</param>
    /// <param name="store">The leader's store.</param>
    /// <param name="owner">Knows the valid values; <see langword="null"/>: there are none.</param>
    public static string? Problem(KvRequest request, KvStateMachine store, IClientAccess? owner)
    {
        if (request.Transaction is { } transaction)
            return Problem(transaction.Then, store, owner) ?? Problem(transaction.Else, store, owner);
        if (request.Traits is { HasRange: true, Writes: true })
            return DeletesValidValue(request.Range!, store, owner)
                ? $@"{Reserved}, and the range contains one; begin the range at the key '\x01'"
                : null;
        if (request.IsReadOnly || !request.Key.IsInternal)
            return null;
        var isAllowed = request.Operation switch
        {
            KvOperation.CompareAndSwap => IsValid(owner, request.Key, request.Value),
            KvOperation.Delete => store.Read(request.Key) is { } value && !IsValid(owner, request.Key, value),
            _ => false,
        };
        return isAllowed ? null : $"{Reserved}; choose another key";
    }

    private static bool AreReachedBy(KvCompare compare) =>
        compare.Key.IsInternal || (compare.Range is { } range && Overlaps(range));

    private static string? Problem(IReadOnlyList<KvRequest> parts, KvStateMachine store, IClientAccess? owner)
    {
        for (var i = 0; i < parts.Count; i++)
        {
            if (Problem(parts[i], store, owner) is { } problem)
                return problem;
        }

        return null;
    }

    private static bool DeletesValidValue(KvScan range, KvStateMachine store, IClientAccess? owner)
    {
        if (owner is null || !Overlaps(range))
            return false;
        var present = store.Query(KvRequest.Scan(All)).Page?.Items ?? [];
        return present.Any(item => range.Contains(item.Key.Span) && IsValid(owner, item.Key, item.Value));
    }

    private static bool IsValid(IClientAccess? owner, KvKey key, ReadOnlyMemory<byte> value) =>
        owner is not null && owner.IsValidInternalValue(key, value.Span);
}
