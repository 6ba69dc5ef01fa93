using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Users;

/// <summary>Describes a change of the users for the audit log, with names and keys but without passwords.</summary>
internal static class UserChangeText
{
    /// <summary>Callers who are refused are logged, too, so their texts are limited.</summary>
    private const int Longest = 256;

    /// <summary>Returns the text after the name of the method, with a leading space.</summary>
    public static string Of(IMessage request) => request switch
    {
        AuthUserAddRequest add => Name(add.Name),
        AuthUserChangePasswordRequest change => Name(change.Name),
        AuthUserDeleteRequest delete => Name(delete.Name),
        AuthUserGrantRoleRequest grant => $"{Name(grant.Role)} to{Name(grant.User)}",
        AuthUserRevokeRoleRequest revoke => $"{Name(revoke.Role)} from{Name(revoke.Name)}",
        AuthRoleAddRequest add => Name(add.Name),
        AuthRoleDeleteRequest delete => Name(delete.Role),
        AuthRoleGrantPermissionRequest { Perm: { } granted } grant =>
            $" {granted.PermType} {Range(granted.Key, granted.RangeEnd)} to{Name(grant.Name)}",
        AuthRoleRevokePermissionRequest revoke => $" {Range(revoke.Key, revoke.RangeEnd)} from{Name(revoke.Role)}",
        _ => "",
    };

    private static string Name(string name) => $" {Key(ByteString.CopyFromUtf8(name))}";

    private static string Range(ByteString key, ByteString end) => end.IsEmpty ? Key(key) : $"[{Key(key)}, {Key(end)})";

    private static string Key(ByteString key) => new KvKey(key.Span).Quoted(Longest);
}
