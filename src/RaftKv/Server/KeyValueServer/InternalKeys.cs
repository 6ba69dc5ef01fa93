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
    private const string Reserved = @"keys that begin with '\0raftkv/' belong to the cluster itself";

    private static readonly KvScan _all = new() { Prefix = new(KvKey.InternalPrefix) };

    /// <summary>Why a request must be rejected; <see langword="null"/> if it may run.</summary>
    /// <param name="request">A request within the limits.</param>
    /// <param name="store">The leader's store.</param>
    /// <param name="owner">Knows the valid values; <see langword="null"/>: there are none.</param>
    public static string? Problem(KvRequest request, KvStateMachine store, IClientAccess? owner)
    {
        if (request.Transaction is { } transaction)
            return Problem(transaction.Then, store, owner) ?? Problem(transaction.Else, store, owner);
        if (request.Operation == KvOperation.DeleteRange)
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
        if (owner is null || range.First >= _all.End!)
            return false;
        var present = store.Query(KvRequest.Scan(_all)).Page?.Items ?? [];
        return present.Any(item => range.Contains(item.Key.Span) && IsValid(owner, item.Key, item.Value));
    }

    private static bool IsValid(IClientAccess? owner, KvKey key, ReadOnlyMemory<byte> value) =>
        owner is not null && owner.IsValidInternalValue(key, value.Span);
}
