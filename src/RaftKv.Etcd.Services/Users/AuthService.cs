using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>The service <c>Auth</c>: users, roles and permissions.</summary>
internal sealed class AuthService(Store store, UserDirectory directory, IPasswordHasher hasher)
{
    private readonly ExportHashes _exportHashes = new(store, directory, hasher);

    public IEnumerable<Method> Methods =>
    [
        Method.SelfChecking(
            "/etcdserverpb.Auth/Authenticate", "auth/authenticate", AuthenticateRequest.Parser, LogInAsync)
            with { Needs = MemberNeed.FirstRead },
        Method.SelfChecking("/etcdserverpb.Auth/AuthStatus", "auth/status", AuthStatusRequest.Parser, StatusAsync),
        Change("AuthEnable", "enable", AuthEnableRequest.Parser, Enable,
            header => new AuthEnableResponse { Header = header }, isDone: (users, _) => users.Enabled),
        Change("AuthDisable", "disable", AuthDisableRequest.Parser, Disable,
            header => new AuthDisableResponse { Header = header }, isDone: (users, _) => !users.Enabled),
        Audited("UserAdd", "user/add", AuthUserAddRequest.Parser, AddUserAsync),
        Read(
            "/etcdserverpb.Auth/UserGet", "auth/user/get", AuthUserGetRequest.Parser,
            (access, request) => AdministrateUnless(request.Name == access.Name, access),
            request =>
            {
                var response = new AuthUserGetResponse { Header = store.Header() };
                response.Roles.AddRange(FindUser(request.Name).Roles.Order(StringComparer.Ordinal));
                return response;
            }),
        Read(
            "/etcdserverpb.Auth/UserList", "auth/user/list", AuthUserListRequest.Parser,
            Method.ForAdministrators, _ =>
            {
                var response = new AuthUserListResponse { Header = store.Header() };
                response.Users.AddRange(
                    directory.Current.Users.Select(user => user.Name).Order(StringComparer.Ordinal));
                return response;
            }),
        Change("UserDelete", "user/delete", AuthUserDeleteRequest.Parser, (users, request) =>
            {
                if (users.Enabled && request.Name == Access.Root)
                    throw EtcdException.Of(GrpcStatus.InvalidArgument, "invalid auth management");
                users.Users.Remove(FindUser(users, request.Name));
            },
            header => new AuthUserDeleteResponse { Header = header }),
        Audited("UserChangePassword", "user/changepw", AuthUserChangePasswordRequest.Parser, ChangePasswordAsync),
        Change("UserGrantRole", "user/grant", AuthUserGrantRoleRequest.Parser, (users, request) =>
            {
                var user = FindUser(users, request.User);
                if (request.Role != Access.Root)
                    FindRole(users, request.Role);
                user.Roles.Add(request.Role);
            },
            header => new AuthUserGrantRoleResponse { Header = header },
            isDone: (users, request) => FindUser(users, request.User).Roles.Contains(request.Role)),
        Change("UserRevokeRole", "user/revoke", AuthUserRevokeRoleRequest.Parser, (users, request) =>
            {
                if (users.Enabled && request is { Name: Access.Root, Role: Access.Root })
                    throw EtcdException.Of(GrpcStatus.InvalidArgument, "invalid auth management");
                if (!FindUser(users, request.Name).Roles.Remove(request.Role))
                    throw Unmet("role is not granted to the user");
            },
            header => new AuthUserRevokeRoleResponse { Header = header }),
        Change("RoleAdd", "role/add", AuthRoleAddRequest.Parser, (users, request) =>
            {
                if (request.Name.Length == 0)
                    throw EtcdException.Of(GrpcStatus.InvalidArgument, "role name is empty");
                RequirePrintable(request.Name);
                if (users.Roles.Any(role => role.Name == request.Name))
                    throw Unmet("role name already exists");
                users.Roles.Add(new Role { Name = request.Name });
            },
            header => new AuthRoleAddResponse { Header = header }),
        Read(
            "/etcdserverpb.Auth/RoleGet", "auth/role/get", AuthRoleGetRequest.Parser,
            (access, request) => AdministrateUnless(FindUser(access.Name).Roles.Contains(request.Role), access),
            request =>
            {
                var response = new AuthRoleGetResponse { Header = store.Header() };
                var role = directory.RoleOf(request.Role) ?? throw NoSuchRole();
                response.Perm.AddRange(role.Name == Access.Root
                    ? [new Permission { PermType = Permission.Types.Type.Readwrite, RangeEnd = ByteString.CopyFrom(0) }]
                    : role.Permissions.OrderBy(permission => new KvKey(permission.Key.Span)));
                return response;
            }),
        Read(
            "/etcdserverpb.Auth/RoleList", "auth/role/list", AuthRoleListRequest.Parser,
            Method.ForAdministrators, _ =>
            {
                var response = new AuthRoleListResponse { Header = store.Header() };
                response.Roles.AddRange(
                    directory.Current.Roles.Select(role => role.Name).Order(StringComparer.Ordinal));
                return response;
            }),
        Change("RoleDelete", "role/delete", AuthRoleDeleteRequest.Parser, (users, request) =>
            {
                if (users.Enabled && request.Role == Access.Root)
                    throw EtcdException.Of(GrpcStatus.InvalidArgument, "invalid auth management");
                users.Roles.Remove(FindRole(users, request.Role));
                foreach (var user in users.Users)
                    user.Roles.Remove(request.Role);
            },
            header => new AuthRoleDeleteResponse { Header = header }),
        Change("RoleGrantPermission", "role/grant", AuthRoleGrantPermissionRequest.Parser, Grant,
            header => new AuthRoleGrantPermissionResponse { Header = header }),
        Change("RoleRevokePermission", "role/revoke", AuthRoleRevokePermissionRequest.Parser, (users, request) =>
            {
                var role = FindRole(users, request.Role);
                role.Permissions.Remove(FindPermission(role, request.Key, request.RangeEnd)
                    ?? throw Unmet("permission is not granted to the role"));
            },
            header => new AuthRoleRevokePermissionResponse { Header = header }),
    ];

    /// <summary>Creates a method for administrators. The audit log describes a request even if it is refused.</summary>
    private static Method Audited<TRequest, TResponse>(
        string name, string jsonPath, MessageParser<TRequest> parser, Func<TRequest, Call, ValueTask<TResponse>> answer)
        where TRequest : class, IMessage<TRequest>
        where TResponse : IMessage<TResponse>
    {
        var method = Method.SelfChecking($"/etcdserverpb.Auth/{name}", $"auth/{jsonPath}", parser, (request, call) =>
        {
            call.Action = name + UserChangeText.Of(request);
            call.Access?.RequireRoot();
            return answer(request, call);
        });
        return method with { Action = name };
    }

    /// <summary>Creates a method that reads the users or roles.</summary>
    private Method Read<TRequest, TResponse>(
        string path, string jsonPath, MessageParser<TRequest> parser, Action<Access, TRequest> permit,
        Func<TRequest, TResponse> answer)
        where TRequest : class, IMessage<TRequest>
        where TResponse : IMessage<TResponse> =>
        Method.SelfChecking<TRequest, TResponse>(path, jsonPath, parser, async (request, call) =>
        {
            await CatchUpAsync(call);
            if (call.Access is { } access)
                permit(access, request);
            return answer(request);
        });

    private async ValueTask<AuthStatusResponse> StatusAsync(AuthStatusRequest request, Call call)
    {
        await CatchUpAsync(call);
        // No login is needed, but a client must learn that its token has ended.
        if (call.Token is not null)
            _ = call.Access;
        var users = directory.Current;
        return new() { Header = store.Header(), Enabled = users.Enabled, AuthRevision = Math.Max(users.Revision, 1) };
    }

    /// <summary>Makes a read of the users linearizable. etcd sends these reads through its log.</summary>
    private async ValueTask CatchUpAsync(Call call)
    {
        await store.Reads.PassBarrierOrMoveAsync(call);
        await store.AwaitRevisionAsync(call);
        await store.NextSliceAsync(store.Turns.Reads, call);
    }

    private static void Enable(UserStore users, AuthEnableRequest request)
    {
        if (users.Users.FirstOrDefault(user => user.Name == Access.Root) is not { } root)
            throw Unmet("root user does not exist");
        if (!root.Roles.Contains(Access.Root))
            throw Unmet("root user does not have root role");
        users.Enabled = true;
        // Until now, every client could read the secret.
        users.Secret = ByteString.Empty;
        // etcd does not count this change.
        users.Revision--;
    }

    /// <summary>The users get a new secret, which ends all tokens.</summary>
    private static void Disable(UserStore users, AuthDisableRequest request) =>
        (users.Enabled, users.Secret) = (false, ByteString.Empty);

    private static void Grant(UserStore users, AuthRoleGrantPermissionRequest request)
    {
        if (request.Perm is not { } granted)
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "permission not given");
        if (granted.Key.IsEmpty || RangeConversion.IsBackwards(granted.Key, granted.RangeEnd))
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "invalid auth management");
        var role = FindRole(users, request.Name);
        if (FindPermission(role, granted.Key, granted.RangeEnd) is { } held)
            held.PermType = granted.PermType;
        else
            role.Permissions.Add(granted);
    }

    private static void AdministrateUnless(bool isOwn, Access access)
    {
        if (!isOwn)
            access.RequireRoot();
    }

    private User FindUser(string name) => directory.UserOf(name) ?? throw NoSuchUser();

    private static User FindUser(UserStore users, string name) =>
        users.Users.FirstOrDefault(user => user.Name == name) ?? throw NoSuchUser();

    private static Role FindRole(UserStore users, string name) =>
        users.Roles.FirstOrDefault(role => role.Name == name) ?? throw NoSuchRole();

    private static EtcdException NoSuchUser() => Unmet("user name not found");

    private static EtcdException NoSuchRole() => Unmet("role name not found");

    /// <summary>Clients print the names of users and roles, one on each line.</summary>
    private static void RequirePrintable(string name)
    {
        if (name.Any(char.IsControl))
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "the name has a control character");
    }

    private static Permission? FindPermission(Role role, ByteString key, ByteString end) =>
        role.Permissions.FirstOrDefault(granted => granted.Key == key && granted.RangeEnd == end);

    private static EtcdException NoPassword() =>
        new(GrpcStatus.Unknown, "auth: authentication failed, password was given for no password user");

    private static EtcdException Unmet(string text) => EtcdException.Of(GrpcStatus.FailedPrecondition, text);

    private async ValueTask<AuthenticateResponse> LogInAsync(AuthenticateRequest request, Call call)
    {
        if (!directory.Current.Enabled)
            throw Unmet("authentication is not enabled");
        var found = directory.UserOf(request.Name);
        if (found is { Password: null })
            throw NoPassword();
        var matches = await hasher.MatchesAsync(request.Password, found?.Password, call.Cancellation);
        if (matches)
            await _exportHashes.AddAsync(found!.Password, request.Password, call.Cancellation);
        // Other calls go on while the password is hashed.
        if (!directory.Current.Enabled
            || found?.Password.Hash != directory.UserOf(request.Name)?.Password?.Hash)
            return await LogInAsync(request, call);
        if (!matches)
            throw EtcdException.Of(
                GrpcStatus.InvalidArgument, "authentication failed, invalid user ID or password");
        return new AuthenticateResponse
        {
            Header = store.Header(),
            Token = Tokens.Create(
                directory.Current, found!, store.Platform.Time.GetUtcNow() + store.Limits.TokenTtl),
        };
    }

    private async ValueTask<AuthUserAddResponse> AddUserAsync(AuthUserAddRequest request, Call call)
    {
        if (request.Name.Length == 0)
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "user name is empty");
        RequirePrintable(request.Name);
        var user = new User { Name = request.Name };
        if (request.Options is not { NoPassword: true })
        {
            // etcd ignores the hash here, which gives the user the empty password.
            user.Password = request is not { Password: "", HashedPassword: not "" }
                ? await _exportHashes.HashAsync(request.Password, call.Cancellation)
                : BcryptHashes.Decode(request.HashedPassword) is { } hash && BcryptHashes.IsValid(hash)
                ? BcryptHashes.ToPassword(hash)
                : throw EtcdException.Of(
                    GrpcStatus.InvalidArgument, "hashedPassword is no bcrypt hash in base64 with a cost of 4 to 16");
        }

        var header = await ChangeAsync(call, users =>
        {
            if (users.Users.Any(each => each.Name == request.Name))
                throw Unmet("user name already exists");
            users.Users.Add(user);
            return true;
        });
        return new AuthUserAddResponse { Header = header };
    }

    private async ValueTask<AuthUserChangePasswordResponse> ChangePasswordAsync(
        AuthUserChangePasswordRequest request, Call call)
    {
        // As in etcd, a request with neither a password nor a hash locks the user out.
        var password = request.Password.Length > 0
            ? await _exportHashes.HashAsync(request.Password, call.Cancellation)
            : BcryptHashes.Decode(request.HashedPassword) is { } hash ? BcryptHashes.ToPassword(hash)
            : null;
        var header = await ChangeAsync(call, users =>
        {
            // As in etcd, a user who was created without a password never gets one.
            if (FindUser(users, request.Name) is { Password: not null } user)
                user.Password = password ?? throw NoPassword();
            return true;
        });
        return new AuthUserChangePasswordResponse { Header = header };
    }

    /// <summary>Creates a method that changes the users, for administrators only, unless there is no need.</summary>
    private Method Change<TRequest, TResponse>(
        string name, string jsonPath, MessageParser<TRequest> parser, Action<UserStore, TRequest> change,
        Func<ResponseHeader, TResponse> answer, Func<UserStore, TRequest, bool>? isDone = null)
        where TRequest : class, IMessage<TRequest>
        where TResponse : IMessage<TResponse> =>
        Audited(name, jsonPath, parser, async (request, call) => answer(await ChangeAsync(call, users =>
        {
            if (isDone?.Invoke(users, request) == true)
                return false;
            change(users, request);
            return true;
        })));

    private async Task<ResponseHeader> ChangeAsync(Call call, Func<UserStore, bool> change)
    {
        return store.Header(await directory.ChangeAsync(ChangeIfPermitted, call.Cancellation));

        bool ChangeIfPermitted(UserStore users)
        {
            // The permission may have ended while a password was hashed, or through an earlier change.
            call.Access?.RequireRoot();
            return change(users);
        }
    }
}
