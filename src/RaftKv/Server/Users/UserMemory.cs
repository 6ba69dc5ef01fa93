using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>The memory of users, roles and tokens, for <see cref="MemoryUse.Users"/>.</summary>
internal static class UserMemory
{
    // The objects of each, with its places in lists and dictionaries, but without its texts and bytes.
    private const int UserBytes = 176;
    private const int PasswordBytes = 56;
    private const int RoleBytes = 116;
    private const int PermissionBytes = 48;
    private const int RangeBytes = 176;
    private const int TokenBytes = 104;

    // The header of an array or a string, with the mean of its padding.
    private const int HeaderBytes = 26;
    private const int ByteStringBytes = 32;

    public static long Of(UserStore store) => store.Users.Sum(Of) + store.Roles.Sum(Of);

    public static long Of(KvScan[] ranges) =>
        HeaderBytes + ranges.Sum(range => (long)RangeBytes + range.From.Length + (range.To?.Length ?? 0));

    public static long OfToken(string token) => TokenBytes + Of(token);

    private static long Of(User user) =>
        UserBytes + Of(user.Name) + Of(user.Password) + OfList(user.Roles.Capacity) + user.Roles.Sum(Of);

    private static long Of(Password? password) =>
        password is null ? 0 : PasswordBytes + Of(password.Salt) + Of(password.Hash) + Of(password.ExportHash);

    private static long Of(Role role) =>
        RoleBytes + Of(role.Name) + OfList(role.Permissions.Capacity) + role.Permissions.Sum(Of);

    private static long Of(Permission permission) => PermissionBytes + Of(permission.Key) + Of(permission.RangeEnd);

    private static long Of(string text) => HeaderBytes + (sizeof(char) * text.Length);

    private static long Of(ByteString bytes) => bytes.IsEmpty ? 0 : ByteStringBytes + HeaderBytes + bytes.Length;

    private static long OfList(int capacity) => capacity == 0 ? 0 : HeaderBytes + (IntPtr.Size * capacity);
}
