using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Sim.Oracle;

/// <summary>
/// etcd 3.6 as a pure function: one call at a time, without members and without time. It shares only the messages of
/// the protocol with the store, and a test compares it with a real etcd.
/// </summary>
internal sealed record EtcdModel
{
    /// <summary>About the bytes that etcd adds to a request for its log. They count against the limit.</summary>
    private const int EntryHeaderBytes = 17;

    /// <summary>The shortest time to live, in seconds. It depends on the election time-out.</summary>
    public long MinimumTtl { get; init; } = 2;

    public int MaxOperations { get; init; } = 128;

    public int MaxRequestBytes { get; init; } = 1536 * 1024;

    /// <summary>Whether a compare of an unknown kind is an error. It is in RaftKv, and not in etcd.</summary>
    public bool RefusesUnknownCompares { get; init; }

    /// <summary>Whether a request changes nothing, whatever the state.</summary>
    public static bool IsReadOnly(IMessage request) => KeyCalls.PartsOf(request).All(part =>
        part is RangeRequest or TxnRequest or Compare or LeaderRequest or LeaseKeepAliveRequest
            or LeaseTimeToLiveRequest or LeaseLeasesRequest or AuthStatusRequest or AuthenticateRequest
            or AuthUserGetRequest or AuthUserListRequest or AuthRoleGetRequest or AuthRoleListRequest);

    /// <summary>Makes one call. The caller is null for a call without a token.</summary>
    public Step Step(EtcdState state, Caller? caller, IMessage request)
    {
        if (new Elections(this, state, caller).Apply(request) is { } election)
            return election;
        if (Refusal(state, caller, request) is { } error)
            return new Step(state, error);
        if (state.Accounts.Apply(request, state.Keys.Revision) is var (accounts, answer))
            return new Step(state with { Accounts = accounts }, answer);

        (var keys, answer) = KeyCalls.Apply(state.Keys, request, MinimumTtl);
        return new Step(ReferenceEquals(keys, state.Keys) ? state : state with { Keys = keys }, answer);
    }

    /// <summary>The reason with which a watch is cancelled instead of created, or null.</summary>
    public static string? RefusalOfWatch(EtcdState state, Caller? caller, WatchCreateRequest watch)
    {
        if (watch.StartRevision < 0)
            return EtcdError.Compacted.Text;
        if (Permissions.Refusal(state, caller, watch) is { } error)
        {
            var code = error.Code switch
            {
                EtcdError.Denied => "PermissionDenied",
                EtcdError.Unauthenticated => "Unauthenticated",
                _ => "InvalidArgument",
            };
            return $"rpc error: code = {code} desc = {error.Text}";
        }

        var first = Watches.FirstKey(watch);
        return KeySpace.Covers(first, watch.RangeEnd, first) ? null : "mvcc: watcher range is empty";
    }

    private EtcdError? Refusal(EtcdState state, Caller? caller, IMessage request)
    {
        if (RequestForm.Refusal(request, MaxOperations, RefusesUnknownCompares) is { } malformed)
            return malformed;

        // Only a write has a size limit. etcd checks it after the token, and before the permissions.
        var denied = Permissions.Refusal(state, caller, request);
        var isRead = request is RangeRequest || (request is TxnRequest txn
            && txn.Success.Concat(txn.Failure).All(inner => inner.RequestRange is not null));
        return !isRead && denied != EtcdError.InvalidToken
            && request.CalculateSize() + EntryHeaderBytes > MaxRequestBytes
            ? EtcdError.RequestTooLarge : denied;
    }
}

/// <summary>A state of the model. Comparing or hashing it takes constant time.</summary>
internal sealed record EtcdState(KeySpace Keys, Accounts Accounts)
{
    public static readonly EtcdState Empty = new(KeySpace.Empty, Accounts.Empty);

    public override int GetHashCode() =>
        EqualityComparer<KeySpace>.Default.GetHashCode(Keys) ^ EqualityComparer<Accounts>.Default.GetHashCode(Accounts);
}

/// <summary>A client with a token.</summary>
/// <param name="User">The name with which it logged in.</param>
/// <param name="Login"><see cref="Accounts.Revision"/> at the login. By default, the token is new.</param>
internal sealed record Caller(string User, ulong Login = ulong.MaxValue);

/// <summary>The state after a call, and the call's answer.</summary>
internal readonly record struct Step(EtcdState State, Answer Answer);
