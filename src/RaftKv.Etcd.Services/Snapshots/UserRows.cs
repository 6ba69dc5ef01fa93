using System.Text.Unicode;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using PermissionType = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Etcd.Snapshots;

/// <summary>Converts users and roles to the rows of etcd's database, and back.</summary>
internal static class UserRows
{
    /// <summary>The users in order. etcd can only check bcrypt, and no password matches an empty hash there.</summary>
    public static IEnumerable<UserRow> Of(IEnumerable<User> users) => users.Select(user => new UserRow
    {
        Name = ByteString.CopyFromUtf8(user.Name),
        Password = BcryptOf(user.Password),
        Roles = { user.Roles.Select(ByteString.CopyFromUtf8).OrderBy(InOrder) },
        Options = new UserAddOptions { NoPassword = user.Password is null },
    }).OrderBy(row => InOrder(row.Name));

    /// <summary>The roles in order.</summary>
    public static IEnumerable<RoleRow> Of(IEnumerable<Role> roles) => roles.Select(role => new RoleRow
    {
        Name = ByteString.CopyFromUtf8(role.Name),
        Permissions = { role.Permissions.OrderBy(permission => InOrder(permission.Key)) },
    }).OrderBy(row => InOrder(row.Name));

    /// <summary>Whether a password has no hash that etcd can check.</summary>
    public static bool LosesPassword(Password? password) =>
        password is { IsBcrypt: false, Salt.IsEmpty: false, ExportHash.IsEmpty: true };

    /// <exception cref="InvalidDataException">The row is damaged, or RaftKv cannot have the user.</exception>
    public static User ToUser(BoltElement element)
    {
        var row = Schema.Parse(UserRow.Parser, element.Value, Schema.Users);
        var user = new User { Name = NameOf(row.Name, element), Roles = { row.Roles.Select(Text).Distinct() } };
        if (row.Options is { NoPassword: true })
            return user;
        var hash = row.Password.ToByteArray();
        // Anything that is no bcrypt hash matches no password in etcd.
        user.Password = BcryptHashes.IsValid(hash) ? BcryptHashes.ToPassword(hash)
            : !hash.AsSpan().StartsWith("$2"u8) ? BcryptHashes.ToPassword([])
            : throw new InvalidDataException(
                $"the password of the user {InOrder(row.Name).Quoted()} has no bcrypt hash with a cost of 4 to 16. "
                + "Set it again, with a lower --bcrypt-cost");
        return user;
    }

    /// <exception cref="InvalidDataException">The row is damaged, or RaftKv cannot have the role.</exception>
    public static Role ToRole(BoltElement element)
    {
        var row = Schema.Parse(RoleRow.Parser, element.Value, Schema.Roles);
        // etcd can keep several permissions for a range. RaftKv has one, which allows as much as all of them.
        var merged = row.Permissions.Where(each => Enum.IsDefined(each.PermType))
            .GroupBy(each => (each.Key, each.RangeEnd), each => each.PermType).Select(types => new Permission
            {
                Key = types.Key.Key,
                RangeEnd = types.Key.RangeEnd,
                PermType = types.Distinct().Count() == 1 ? types.First() : PermissionType.Readwrite,
            });
        return new Role { Name = NameOf(row.Name, element), Permissions = { merged } };
    }

    private static ByteString BcryptOf(Password? password) => password switch
    {
        null => ByteString.Empty,
        { IsBcrypt: true } => password.Hash,
        _ => password.ExportHash,
    };

    private static KvKey InOrder(ByteString bytes) => new(bytes.Span);

    private static string NameOf(ByteString name, BoltElement element) => name.Span.SequenceEqual(element.Key.Span)
        ? Text(name)
        : throw BoltReader.Damaged("a user or a role is stored under another name");

    private static string Text(ByteString name) => Utf8.IsValid(name.Span) && !name.ToStringUtf8().Any(char.IsControl)
        ? name.ToStringUtf8()
        : throw new InvalidDataException(
            $"the name {InOrder(name).Quoted()} of a user or a role is not printable UTF-8. Delete it");
}
