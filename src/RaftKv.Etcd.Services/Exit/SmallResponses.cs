using RaftKv.Etcd.Protocol;

namespace RaftKv.Etcd.Exit;

/// <summary>
/// The responses that are small whatever the store holds. Their calls run without a reservation, so they go on while a
/// connection waits for room. A type that is missing here is safe, but its calls run only a few at a time.
/// </summary>
internal static class SmallResponses
{
    public static IReadOnlySet<Type> Types { get; } = new HashSet<Type>
    {
        typeof(CompactionResponse), typeof(LeaseGrantResponse), typeof(LeaseRevokeResponse),
        typeof(UnlockResponse), typeof(ProclaimResponse), typeof(ResignResponse),

        typeof(MemberAddResponse), typeof(MemberRemoveResponse), typeof(MemberUpdateResponse),
        typeof(MemberListResponse), typeof(MemberPromoteResponse),

        typeof(AlarmResponse), typeof(StatusResponse), typeof(DefragmentResponse), typeof(HashResponse),
        typeof(HashKVResponse), typeof(MoveLeaderResponse),

        typeof(AuthEnableResponse), typeof(AuthDisableResponse), typeof(AuthStatusResponse),
        typeof(AuthenticateResponse), typeof(AuthUserAddResponse), typeof(AuthUserDeleteResponse),
        typeof(AuthUserChangePasswordResponse), typeof(AuthUserGrantRoleResponse), typeof(AuthUserRevokeRoleResponse),
        typeof(AuthRoleAddResponse), typeof(AuthRoleDeleteResponse), typeof(AuthRoleGrantPermissionResponse),
        typeof(AuthRoleRevokePermissionResponse),
    };
}
