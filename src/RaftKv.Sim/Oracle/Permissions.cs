using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Sim.Oracle;

/// <summary>Who may make which call.</summary>
internal static class Permissions
{
    public static EtcdError? Refusal(EtcdState state, Caller? caller, IMessage request)
    {
        var (keys, accounts) = state;
        if (!accounts.IsEnabled || request is AuthenticateRequest)
            return null;
        if (caller is not null && !accounts.Knows(caller))
            return EtcdError.InvalidToken;

        // etcd 3.6 still asks for root here. Later versions do not.
        if (request is AuthStatusRequest)
            return null;

        // A transaction needs the permissions of both branches, and an empty one needs no user.
        var parts = KeyCalls.PartsOf(request).Where(part => part is not TxnRequest);
        if (caller is null)
            return parts.Any() ? EtcdError.UserEmpty : null;

        var roles = accounts.Users[caller.User].Roles;
        return roles.Contains(Accounts.Root) || parts.All(IsPermitted) ? null : EtcdError.PermissionDenied;

        bool IsPermitted(IMessage part) => part switch
        {
            RangeRequest range => May(Right.Read, range.Key, range.RangeEnd),
            Compare compare => May(Right.Read, compare.Key, compare.RangeEnd),
            WatchCreateRequest watch => May(Right.Read, Watches.FirstKey(watch), watch.RangeEnd),
            PutRequest put => May(Right.Write, put.Key, ByteString.Empty) && MayAll(Right.Write, put.Lease)
                && (!put.PrevKv || May(Right.Read, put.Key, ByteString.Empty)),
            DeleteRangeRequest delete => May(Right.Write, delete.Key, delete.RangeEnd)
                && (!delete.PrevKv || May(Right.Read, delete.Key, delete.RangeEnd)),
            LeaseGrantRequest or StatusRequest or MemberListRequest => true,
            LeaseRevokeRequest revoke => MayAll(Right.Write, revoke.ID),
            LeaseKeepAliveRequest renew => MayAll(Right.Write, renew.ID),
            LeaseTimeToLiveRequest ask => !ask.Keys || MayAll(Right.Read, ask.ID),
            LeaseLeasesRequest => keys.Leases.Keys.All(lease => MayAll(Right.Read, lease)),
            AuthUserGetRequest get => get.Name == caller.User,
            AuthRoleGetRequest get => roles.Contains(get.Role),
            _ => false,
        };

        bool MayAll(Right right, long lease) => keys.KeysOf(lease).All(key => May(right, key, ByteString.Empty));

        bool May(Right right, ByteString key, ByteString end) => Cover(
            [.. roles.SelectMany(role => accounts.Roles[role])
                .Where(held => held.PermType == right || held.PermType == Right.Readwrite)],
            key,
            end);
    }

    /// <summary>Whether permissions cover a range together, without a gap.</summary>
    private static bool Cover(Permission[] held, ByteString key, ByteString end)
    {
        while (Array.Find(held, one => KeySpace.Covers(one.Key, one.RangeEnd, key)) is { } found)
        {
            if (end.IsEmpty || KeySpace.IsOpen(found.RangeEnd))
                return true;

            key = found.RangeEnd.IsEmpty ? ByteString.CopyFrom([.. key.Span, 0]) : found.RangeEnd;
            if (!KeySpace.IsOpen(end) && KeySpace.ByteOrder.Compare(key, end) >= 0)
                return true;
        }

        return false;
    }
}
