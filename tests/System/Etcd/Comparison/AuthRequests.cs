using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>Draws requests of the service Auth. Few of them hash a password, because that takes long.</summary>
internal sealed class AuthRequests(FieldValues draw)
{
    public static readonly string[] Users = [Accounts.Root, "bob", "zoë", "Al"];

    private static readonly string[] _roles = ["writer", "reader", "Ärzte"];

    /// <summary>The requests that make users, roles and some permissions, and turn authentication on.</summary>
    public IEnumerable<IMessage> SetUp()
    {
        yield return new AuthEnableRequest();
        foreach (var role in _roles)
        {
            yield return new AuthRoleAddRequest { Name = role };
            for (var i = 0; i < 3; i++)
                yield return new AuthRoleGrantPermissionRequest { Name = role, Perm = Permission() };
        }

        foreach (var user in Users[..^1])
        {
            yield return new AuthUserAddRequest { Name = user, Password = "secret" };
            yield return new AuthUserGrantRoleRequest { User = user, Role = draw.OneOf(_roles) };
        }

        yield return new AuthEnableRequest();
        yield return new AuthUserGrantRoleRequest { User = Accounts.Root, Role = Accounts.Root };
        yield return new AuthEnableRequest();
    }

    public IMessage Next(Accounts accounts)
    {
        var user = draw.IsOdd() ? draw.OneOf("", "nobody", "a\nb") : draw.OneOf(Users);
        var role = draw.IsOdd() ? draw.OneOf("", "none", "a\tb")
            : draw.Chance(0.1) ? Accounts.Root : draw.OneOf(_roles);
        var held = draw.OneOf([Permission(), .. accounts.Roles.GetValueOrDefault(role, [])]);

        // A seed could not go on if root were unable to log in.
        var isRoot = user == Accounts.Root;
        var password = isRoot || draw.Chance(0.8) ? draw.OneOf("secret", "pässword") : "";
        var hashed = !isRoot && draw.IsOdd() ? "aGFzaA==" : "";
        return draw.Below(60) switch
        {
            < 4 => new AuthEnableRequest(),
            4 => new AuthDisableRequest(),
            < 8 => new AuthStatusRequest(),
            8 => new AuthenticateRequest { Name = user, Password = password },
            < 11 => new AuthUserAddRequest
            {
                Name = user,
                Password = password,
                HashedPassword = hashed,
                Options = draw.Chance(0.5) ? null : new UserAddOptions { NoPassword = !isRoot && draw.Chance(0.7) },
            },
            11 => new AuthUserDeleteRequest { Name = user },
            12 => new AuthUserChangePasswordRequest { Name = user, Password = password, HashedPassword = hashed },
            < 18 => new AuthUserGetRequest { Name = user },
            < 20 => new AuthUserListRequest(),
            < 26 => new AuthUserGrantRoleRequest { User = user, Role = isRoot && draw.Chance(0.5) ? user : role },
            < 30 => new AuthUserRevokeRoleRequest { Name = user, Role = role },
            < 33 => new AuthRoleAddRequest { Name = role },
            33 => new AuthRoleDeleteRequest { Role = role },
            < 42 => new AuthRoleGetRequest { Role = role },
            < 44 => new AuthRoleListRequest(),
            < 56 => new AuthRoleGrantPermissionRequest { Name = role, Perm = draw.IsOdd() ? null : Permission() },
            _ => new AuthRoleRevokePermissionRequest { Role = role, Key = held.Key, RangeEnd = held.RangeEnd },
        };
    }

    private Permission Permission()
    {
        var (key, end) = draw.Range();
        return new Permission { Key = key, RangeEnd = end, PermType = draw.Member<Permission.Types.Type>() };
    }
}
