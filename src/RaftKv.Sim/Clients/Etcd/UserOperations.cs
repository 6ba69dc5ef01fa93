using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The calls of the service Auth. They change the users while other clients log in and use the keys.</summary>
internal sealed class UserOperations(Operation operation)
{
    /// <summary>The user who makes most calls.</summary>
    public const string Busiest = "alice";

    private const string Root = "root";

    public static string[] Names { get; } = ["alice", "alice", "zoë", Root];

    /// <summary>Creates two users, and turns authentication on.</summary>
    public async Task SetUpAsync()
    {
        await AllAsync(() => Add(Root), () => Add("alice"), () => new AuthRoleAddRequest { Name = "r1" });
        await AllAsync(
            () => new AuthUserGrantRoleRequest { User = Root, Role = Root },
            () => new AuthUserGrantRoleRequest { User = "alice", Role = "r1" },
            () => new AuthRoleGrantPermissionRequest { Name = "r1", Perm = Permission() });
        if (operation.Notes.Settings.HasPermissionGaps)
        {
            // With one gap for both rights, the second grant of each range replaces the first.
            var keys = new KeyRequests(operation);
            var permissions = ClerkUsers.AllBut(Right.Read, new KvKey(keys.AnyKey().Span))
                .Concat(ClerkUsers.AllBut(Right.Write, new KvKey(keys.AnyKey().Span)));
            foreach (var permission in permissions)
                await AllAsync(() => new AuthRoleGrantPermissionRequest { Name = "r1", Perm = permission });
        }

        await AllAsync(() => new AuthEnableRequest());
    }

    public async Task RunAsync()
    {
        if (operation.Notes.Settings.RevokesUnderWatch && operation.OneIn(4))
        {
            await RevokeUnderWatchAsync();
            return;
        }

        if (operation.OneIn(5) && operation.Recent(operation.Notes.Grants, 4) is { } grant)
        {
            await ChangeGrantAsync(grant.Name, grant.Perm);
            return;
        }

        var (user, role) = (operation.Pick<string>(Names), operation.Pick("r1", "r1", "r2", Root, Root));
        var permission = Permission();
        var request = operation.Weighted<Func<IMessage>>(
            (2, () => new AuthEnableRequest()),
            (1, () => new AuthDisableRequest()),
            (1, () => new AuthStatusRequest()),
            (2, () => new AuthenticateRequest { Name = user, Password = "wrong" }),
            (3, () => Add(operation.OneIn(20) ? "" : user)),
            (2, () => new AuthUserGetRequest { Name = user }),
            (1, () => new AuthUserListRequest()),
            (1, () => new AuthUserDeleteRequest { Name = user }),
            (2, () => new AuthUserChangePasswordRequest { Name = user, Password = operation.NewText() }),
            (4, () => new AuthUserGrantRoleRequest { User = user, Role = role }),
            (3, () => new AuthUserRevokeRoleRequest { Name = user, Role = role }),
            (2, () => new AuthRoleAddRequest { Name = operation.OneIn(6) ? "" : role }),
            (2, () => new AuthRoleGetRequest { Role = role }),
            (1, () => new AuthRoleListRequest()),
            (1, () => new AuthUserRevokeRoleRequest { Name = Root, Role = Root }),
            (1, () => new AuthUserChangePasswordRequest { Name = "zoë" }),
            (2, () => new AuthRoleDeleteRequest { Role = role }),
            (6, () => new AuthRoleGrantPermissionRequest { Name = role, Perm = permission }),
            (1, () => new AuthRoleGrantPermissionRequest { Name = role }),
            (3, () => new AuthRoleRevokePermissionRequest
            {
                Role = role,
                Key = permission.Key,
                RangeEnd = permission.RangeEnd,
            }))();
        Note(await (operation.OneIn(4) ? operation.CallAsync(request) : operation.CallAsync(request, Login.Root)));
    }

    /// <summary>Ends the tokens of the busiest user, or takes her or her role away for a moment.</summary>
    public async Task SuspendUserAsync()
    {
        if (operation.OneIn(3))
        {
            await AllAsync(() => new AuthUserChangePasswordRequest { Name = "alice", Password = operation.NewText() });
            return;
        }

        var deletes = operation.Notes.Settings.StrikesWaiters && operation.OneIn(3);
        await AllAsync(() => deletes
            ? new AuthUserDeleteRequest { Name = Busiest }
            : new AuthUserRevokeRoleRequest { Name = Busiest, Role = "r1" });
        await operation.PauseAsync(1);
        if (deletes)
            await AllAsync(() => Add(Busiest));
        await AllAsync(() => new AuthUserGrantRoleRequest { User = "alice", Role = "r1" });
    }

    /// <summary>Random calls seldom change a key after its watcher has lost the permission.</summary>
    private async Task RevokeUnderWatchAsync()
    {
        var key = new KeyRequests(operation).AnyKey();
        await AllAsync(() => new AuthUserGrantRoleRequest { User = "alice", Role = Root });
        var watch = operation.Open(new WatchRequest { CreateRequest = new() { Key = key } }, new Login("alice"));
        var end = operation.Client.EndAsync(watch, operation.Client.ElectionTimeout * 6);
        await AllAsync(() => new AuthUserRevokeRoleRequest { Name = "alice", Role = Root });
        await AllAsync(() => new PutRequest { Key = key, Value = ByteString.CopyFromUtf8(operation.NewText()) });
        await operation.PauseAsync(0.5);
        watch.Cancel();
        await end;
    }

    /// <summary>Changes or revokes a permission that a role has got, often beside one that shares a bound.</summary>
    private async Task ChangeGrantAsync(string role, Permission held)
    {
        if (operation.OneIn(2))
        {
            var neighbour = operation.OneIn(3)
                ? new Permission(Permission()) { RangeEnd = held.RangeEnd }
                : new Permission(Permission()) { Key = held.Key };
            await GrantAsync(neighbour);
            held = operation.Pick(held, neighbour);
        }

        var revocation = new AuthRoleRevokePermissionRequest { Role = role, Key = held.Key, RangeEnd = held.RangeEnd };
        if (operation.OneIn(4))
            await operation.CallAsync(revocation, Login.Root);
        else
            await GrantAsync(new Permission(held) { PermType = Permission().PermType });

        async Task GrantAsync(Permission permission)
        {
            var request = new AuthRoleGrantPermissionRequest { Name = role, Perm = permission };
            Note(await operation.CallAsync(request, Login.Root));
        }
    }

    private AuthUserAddRequest Add(string name) => name == "zoë" && operation.OneIn(3)
        ? new() { Name = name, Options = new UserAddOptions { NoPassword = true } }
        : new() { Name = name, Password = operation.NewText() };

    private Permission Permission()
    {
        var (key, end) = operation.OneIn(4)
            ? (LockOperations.Names[0], KeyRequests.Zero)
            : new KeyRequests(operation).Span();
        return new Permission
        {
            PermType = operation.Pick(Right.Read, Right.Write, Right.Readwrite, Right.Readwrite),
            Key = key,
            RangeEnd = end,
        };
    }

    /// <summary>Makes changes at the same time, and repeats each until its outcome is known.</summary>
    private async Task AllAsync(params Func<IMessage>[] requests)
    {
        foreach (var change in Array.ConvertAll(requests, RepeatAsync))
            await change;

        async Task RepeatAsync(Func<IMessage> request)
        {
            while (!operation.Notes.HaveFaultsEnded && Note(await operation.CallAsync(request(), Login.Root)).IsUnknown)
                await operation.PauseAsync(0.5);
        }
    }

    /// <summary>Tells the other clients a new permission, or a password that may have been set.</summary>
    private Exchange Note(Exchange call)
    {
        if (call is { Request: AuthRoleGrantPermissionRequest grant, Response: not null })
            operation.Notes.Grants.Add(grant);
        var login = call.Request switch
        {
            AuthUserAddRequest add => new Login(add.Name, add.Password),
            AuthUserChangePasswordRequest change => new Login(change.Name, change.Password),
            _ => null,
        };
        // Old tokens stay in use for a while, so that the members have to refuse them.
        if (login is not null && (call.Error is null || call.IsUnknown)
            && (operation.Notes.Logins.GetValueOrDefault(login.User)?.Token is null || !operation.OneIn(3)))
            operation.Notes.Logins[login.User] = login;
        return call;
    }
}
