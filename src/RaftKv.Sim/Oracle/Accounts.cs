using System.Collections.Immutable;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Sim.Oracle;

/// <summary>The users and roles of the model, and what the service Auth does with a permitted request.</summary>
internal sealed record Accounts
{
    public const string Root = "root";

    public static readonly Accounts Empty = new();

    public bool IsEnabled { get; init; }

    /// <summary>Counts the changes. A <see cref="Caller"/> remembers it from its login.</summary>
    public ulong Revision { get; init; } = 1;

    public ImmutableSortedDictionary<string, User> Users { get; init; } =
        ImmutableSortedDictionary.Create<string, User>(StringComparer.Ordinal);

    /// <summary>The permissions of each role, in the order of their first keys.</summary>
    public ImmutableSortedDictionary<string, ImmutableList<Permission>> Roles { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableList<Permission>>(StringComparer.Ordinal);

    /// <summary>Tokens from before this revision ended when authentication was turned off.</summary>
    private ulong TokensFrom { get; init; }

    private UInt128 Print { get; init; }

    /// <summary>Whether a caller's token is still good. A new password ends the user's tokens.</summary>
    public bool Knows(Caller caller) =>
        Users.TryGetValue(caller.User, out var user) && caller.Login >= Math.Max(TokensFrom, user.TokensFrom);

    /// <summary>Corrects the state after a grant: RaftKv always replaces the permission for a range.</summary>
    public Accounts AfterReplacing(Accounts before, AuthRoleGrantPermissionRequest grant) =>
        before.Roles[grant.Name] is var held
        && held.FindIndex(Is(grant.Perm.Key, grant.Perm.RangeEnd)) is >= 0 and var at
            ? With(grant.Name, held.SetItem(at, grant.Perm))
            : this;

    /// <summary>The state and the answer after a request, or null if the request is not one of Auth.</summary>
    public (Accounts Accounts, Answer Answer)? Apply(IMessage request, long keyRevision)
    {
        if (Refusal(request) is { } error)
            return (this, error);
        if (Respond(request) is not { } response)
            return null;

        var after = Change(request);
        if (!ReferenceEquals(after, this))
        {
            after = after with
            {
                Revision = request is AuthEnableRequest ? Revision : Revision + 1,
                Print = Fingerprint.Add(Print + (uint)request.Descriptor.Index, request),
            };
        }

        return (after, Answer.Of(response, keyRevision));
    }

    public bool Equals(Accounts? other) => Print == other?.Print;

    public override int GetHashCode() => (int)Print;

    public override string ToString() => $"{Users.Count} users, {Roles.Count} roles";

    private EtcdError? Refusal(IMessage request) => request switch
    {
        AuthEnableRequest when !Users.ContainsKey(Root) => EtcdError.NoRootUser,
        AuthEnableRequest when !Users[Root].Roles.Contains(Root) => EtcdError.NoRootRole,
        AuthenticateRequest when !IsEnabled => EtcdError.AuthNotEnabled,
        AuthenticateRequest login => Users.GetValueOrDefault(login.Name) switch
        {
            { TakesPassword: false } => EtcdError.NoPasswordUser,
            var user => user?.Password == login.Password ? null : EtcdError.LoginFailed,
        },
        AuthUserAddRequest { Name: "" } => EtcdError.UserEmpty,
        AuthUserAddRequest add when Users.ContainsKey(add.Name) => EtcdError.UserExists,
        AuthUserDeleteRequest { Name: Root } or AuthUserRevokeRoleRequest { Name: Root, Role: Root }
            or AuthRoleDeleteRequest { Role: Root } when IsEnabled => EtcdError.InvalidManagement,
        AuthUserDeleteRequest delete => NoUser(delete.Name),
        AuthUserGetRequest get => NoUser(get.Name),
        AuthUserChangePasswordRequest change => NoUser(change.Name),
        AuthUserGrantRoleRequest grant => NoUser(grant.User) ?? (grant.Role == Root ? null : NoRole(grant.Role)),
        AuthUserRevokeRoleRequest revoke => NoUser(revoke.Name)
            ?? (Users[revoke.Name].Roles.Contains(revoke.Role) ? null : EtcdError.RoleNotGranted),
        AuthRoleAddRequest { Name: "" } => EtcdError.RoleEmpty,
        AuthRoleAddRequest add when Roles.ContainsKey(add.Name) => EtcdError.RoleExists,
        AuthRoleGetRequest get => NoRole(get.Role),
        AuthRoleDeleteRequest delete => NoRole(delete.Role),
        AuthRoleGrantPermissionRequest { Perm: null } => EtcdError.PermissionNotGiven,
        AuthRoleGrantPermissionRequest { Perm: var range }
            when range.Key.IsEmpty || !KeySpace.Covers(range.Key, range.RangeEnd, range.Key) =>
            EtcdError.InvalidManagement,
        AuthRoleGrantPermissionRequest grant => NoRole(grant.Name),
        AuthRoleRevokePermissionRequest revoke => NoRole(revoke.Role)
            ?? (Roles[revoke.Role].Exists(Is(revoke.Key, revoke.RangeEnd)) ? null : EtcdError.PermissionNotGranted),
        _ => null,
    };

    private IMessage? Respond(IMessage request) => request switch
    {
        AuthEnableRequest => new AuthEnableResponse(),
        AuthDisableRequest => new AuthDisableResponse(),
        AuthStatusRequest => new AuthStatusResponse { Enabled = IsEnabled, AuthRevision = Revision },
        AuthenticateRequest => new AuthenticateResponse(),
        AuthUserAddRequest => new AuthUserAddResponse(),
        AuthUserDeleteRequest => new AuthUserDeleteResponse(),
        AuthUserGetRequest get => new AuthUserGetResponse { Roles = { Users[get.Name].Roles } },
        AuthUserListRequest => new AuthUserListResponse { Users = { Users.Keys } },
        AuthUserChangePasswordRequest => new AuthUserChangePasswordResponse(),
        AuthUserGrantRoleRequest => new AuthUserGrantRoleResponse(),
        AuthUserRevokeRoleRequest => new AuthUserRevokeRoleResponse(),
        AuthRoleAddRequest => new AuthRoleAddResponse(),
        AuthRoleDeleteRequest => new AuthRoleDeleteResponse(),
        AuthRoleGetRequest { Role: Root } => new AuthRoleGetResponse
        {
            Perm = { new Permission { PermType = Permission.Types.Type.Readwrite, RangeEnd = ByteString.CopyFrom(0) } },
        },
        AuthRoleGetRequest get => new AuthRoleGetResponse { Perm = { Roles[get.Role] } },
        AuthRoleListRequest => new AuthRoleListResponse { Roles = { Roles.Keys } },
        AuthRoleGrantPermissionRequest => new AuthRoleGrantPermissionResponse(),
        AuthRoleRevokePermissionRequest => new AuthRoleRevokePermissionResponse(),
        _ => null,
    };

    private Accounts Change(IMessage request) => request switch
    {
        AuthEnableRequest when !IsEnabled => this with { IsEnabled = true },
        AuthDisableRequest when IsEnabled => this with { IsEnabled = false, TokensFrom = Revision + 1 },
        AuthUserAddRequest add => With(add.Name, new User(
            add.Options?.NoPassword != true,
            add.Password,
            Revision + 1,
            ImmutableSortedSet.Create<string>(StringComparer.Ordinal))),
        AuthUserDeleteRequest delete => this with { Users = Users.Remove(delete.Name) },
        AuthUserChangePasswordRequest change => With(change.Name, Users[change.Name] with
        {
            Password = change.Password is "" ? null : change.Password,
            TokensFrom = Revision + 1,
        }),
        AuthUserGrantRoleRequest grant when Users[grant.User] is var user && !user.Roles.Contains(grant.Role) =>
            With(grant.User, user with { Roles = user.Roles.Add(grant.Role) }),
        AuthUserRevokeRoleRequest revoke => Revoke(revoke.Name, revoke.Role),
        AuthRoleAddRequest add => With(add.Name, []),
        AuthRoleDeleteRequest delete => Users.Keys.Aggregate(
            this with { Roles = Roles.Remove(delete.Role) }, (accounts, user) => accounts.Revoke(user, delete.Role)),
        AuthRoleGrantPermissionRequest grant => With(grant.Name, Granted(Roles[grant.Name], grant.Perm)),
        AuthRoleRevokePermissionRequest revoke =>
            With(revoke.Role, Roles[revoke.Role].RemoveAll(Is(revoke.Key, revoke.RangeEnd))),
        _ => this,
    };

    // etcd replaces a permission for the same range only if it is the first one with that key.
    private static ImmutableList<Permission> Granted(ImmutableList<Permission> held, Permission granted) =>
        held.FindIndex(old => old.Key == granted.Key) is >= 0 and var at && held[at].RangeEnd == granted.RangeEnd
            ? held.SetItem(at, granted)
            : [.. held.Add(granted).OrderBy(permission => permission.Key, KeySpace.ByteOrder)];

    private static Predicate<Permission> Is(ByteString key, ByteString end) =>
        permission => permission.Key == key && permission.RangeEnd == end;

    private EtcdError? NoUser(string name) => Users.ContainsKey(name) ? null : EtcdError.UserNotFound;

    private EtcdError? NoRole(string name) => Roles.ContainsKey(name) ? null : EtcdError.RoleNotFound;

    private Accounts Revoke(string name, string role) =>
        With(name, Users[name] with { Roles = Users[name].Roles.Remove(role) });

    private Accounts With(string name, User user) => this with { Users = Users.SetItem(name, user) };

    private Accounts With(string role, ImmutableList<Permission> permissions) =>
        this with { Roles = Roles.SetItem(role, permissions) };

    /// <summary>A user. Without a password, no login succeeds.</summary>
    internal sealed record User(
        bool TakesPassword, string? Password, ulong TokensFrom, ImmutableSortedSet<string> Roles);
}
