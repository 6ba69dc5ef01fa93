using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Platform;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Oracle;
using AlarmAction = RaftKv.Etcd.Protocol.AlarmRequest.Types.AlarmAction;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Provokes refusals and the events that end waiting calls, because random calls seldom meet them. It runs after the
/// faults, when all other calls are judged, so each answer is certain.
/// </summary>
internal sealed class EtcdFinalChecks(EtcdClient client, SimCluster cluster)
{
    /// <summary>The name, the role and the password of a user who may do everything that does not need root.</summary>
    private const string Keeper = "keeper";

    /// <summary>The name and the password of a user with the role root. Root's own password may be any.</summary>
    private const string Operator = "operator";

    private static readonly Permission _everything =
        new() { PermType = Right.Readwrite, Key = KeyRequests.Zero, RangeEnd = KeyRequests.Zero };

    /// <summary>Every call that needs root, with the error that root gets; null: root must not try it.</summary>
    private static (IMessage Request, GrpcStatus? ForRoot)[] Administration =>
    [
        (new AuthEnableRequest(), null),
        (new AuthDisableRequest(), null),
        (new AuthUserAddRequest(), GrpcStatus.InvalidArgument),
        (new AuthUserAddRequest { Name = "two\nlines" }, GrpcStatus.InvalidArgument),
        (new AuthUserAddRequest { Name = "new", HashedPassword = "no hash" }, GrpcStatus.InvalidArgument),
        (new AuthUserGetRequest { Name = "nobody" }, GrpcStatus.FailedPrecondition),
        (new AuthUserListRequest(), null),
        (new AuthUserDeleteRequest { Name = Accounts.Root }, GrpcStatus.InvalidArgument),
        (new AuthUserChangePasswordRequest { Name = "nobody", Password = "new" }, GrpcStatus.FailedPrecondition),
        (new AuthUserGrantRoleRequest { User = Keeper, Role = Accounts.Root }, null),
        (new AuthUserRevokeRoleRequest { Name = Keeper, Role = "nothing" }, GrpcStatus.FailedPrecondition),
        (new AuthRoleAddRequest { Name = "two\nlines" }, GrpcStatus.InvalidArgument),
        (new AuthRoleGetRequest { Role = "nothing" }, GrpcStatus.FailedPrecondition),
        (new AuthRoleListRequest(), null),
        (new AuthRoleDeleteRequest { Role = Accounts.Root }, GrpcStatus.InvalidArgument),
        (new AuthRoleGrantPermissionRequest { Name = Keeper, Perm = new() }, GrpcStatus.InvalidArgument),
        (new AuthRoleRevokePermissionRequest { Role = Keeper }, GrpcStatus.FailedPrecondition),
        (new MemberAddRequest { PeerURLs = { "nonsense" } }, GrpcStatus.InvalidArgument),
        (new MemberRemoveRequest(), GrpcStatus.NotFound),
        (new MemberUpdateRequest(), GrpcStatus.NotFound),
        (new MemberPromoteRequest(), GrpcStatus.NotFound),
        (new MoveLeaderRequest(), GrpcStatus.FailedPrecondition),
        (new AlarmRequest { Action = AlarmAction.Activate, Alarm = (AlarmType)9 }, GrpcStatus.InvalidArgument),
        (new AlarmRequest { Action = (AlarmAction)9 }, GrpcStatus.InvalidArgument),
        (new CompactionRequest { Revision = long.MaxValue }, GrpcStatus.OutOfRange),
        (new HashKVRequest { Revision = long.MaxValue }, GrpcStatus.OutOfRange),
        (new HashRequest(), null),
        (new DefragmentRequest(), null),
        (new SnapshotRequest(), null),
    ];

    private TimeSpan Patience => client.ElectionTimeout * 12;

    public async Task RunAsync()
    {
        await AddKeeperAsync();
        foreach (var (request, forRoot) in Administration)
        {
            RequireError(await client.RepeatAsync(request, new Login(Keeper)), GrpcStatus.PermissionDenied);
            if (forRoot is { } status)
                RequireError(await client.RepeatAsync(request), status);
        }

        await new GuestCheck(client, cluster).RunAsync();
        await RequireStreamsAsync();
        await EndTokensAsync();
        await RaceLoginAsync();
        await RevokePermissionAsync();
        await ExportHashAsync();
        // The first loss may leave a wrong state, and only a second loss shows it.
        await LoseLeaderAsync();
        await LoseLeaderAsync();
    }

    private static void RequireError(Exchange call, GrpcStatus status)
    {
        if (call.Error?.Code != (int)status)
            throw new InvariantViolationException(
                status == GrpcStatus.InvalidArgument ? "invalid requests are rejected" : EtcdProperties.Permissions,
                $"{call} gets {CallText.Of(new Answer(call.Response, call.Error))} instead of {status}");
    }

    /// <summary>Some of these steps fail because an earlier call has made them.</summary>
    private async Task AddKeeperAsync()
    {
        IMessage[] steps =
        [
            new AuthUserAddRequest { Name = Accounts.Root, Password = Keeper },
            new AuthUserGrantRoleRequest { User = Accounts.Root, Role = Accounts.Root },
            new AuthUserAddRequest { Name = Keeper, Password = Keeper },
            new AuthRoleAddRequest { Name = Keeper },
            new AuthRoleGrantPermissionRequest { Name = Keeper, Perm = _everything },
            new AuthUserGrantRoleRequest { User = Keeper, Role = Keeper },
            new AuthUserAddRequest { Name = Operator, Password = Operator },
            new AuthUserGrantRoleRequest { User = Operator, Role = Accounts.Root },
            new AuthEnableRequest(),
        ];
        foreach (var step in steps)
            await client.InsistAsync(step);
        await client.UntilAsync(cluster.IsSettled);
    }

    /// <summary>Under faults, a stream may stay silent. Now it must report renewals and proclamations.</summary>
    private async Task RequireStreamsAsync()
    {
        var renewal = new LeaseKeepAliveRequest { ID = 1 };
        await RequireResponsesAsync(renewal, path: null, stream =>
        {
            stream.Send(renewal);
            return Task.CompletedTask;
        });

        var proclamation = KeyRequests.Put("observed/1", "1");
        await client.InsistAsync(proclamation);
        var election = new LeaderRequest { Name = ByteString.CopyFromUtf8("observed") };
        await RequireResponsesAsync(election, MethodPaths.Observe, _ => client.InsistAsync(proclamation));
    }

    /// <summary>Requires a first response and a provoked second one, at one member after the other.</summary>
    private async Task RequireResponsesAsync(IMessage request, string? path, Func<ClientCall, Task> provoke)
    {
        for (var tries = 2 * cluster.Hosts.Count; tries >= 0; tries--)
        {
            var stream = client.Open(request, client.Member, Login.Root, requiresLeader: true, path);
            client.Notes.World.After(Patience, stream.Cancel);
            await stream.ReadAsync();
            await provoke(stream);
            var second = await stream.ReadAsync();
            stream.Cancel();
            if (second is not null)
                return;
            client.ChangeMember();
        }

        throw new InvariantViolationException(
            "progress after the faults", $"no member sends two responses to {CallText.Of(request)}");
    }

    private async Task EndTokensAsync()
    {
        var withToken = await LogInAsync();
        var watch = Watch(client.Member, withToken, requiresLeader: false);
        await watch.ReadAsync();
        var platform = client.Host.Platform!;
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = cluster.Addresses };
        await RequireDenialAsync(platform, options);
        await RequireDenialAsync(platform, options with { Login = new(Operator, "guessed") });
        await RequireDenialAsync(platform, options with { Login = new(Keeper, Keeper) });
        await using var clerk = new Clerk(platform, options with { Login = new(Operator, Operator) });
        await TokenSecret.ReplaceAsync(clerk, platform.Entropy, CancellationToken.None);
        await client.UntilAsync(cluster.IsSettled);
        RequireError(await client.EndAsync(watch, Patience), GrpcStatus.Unauthenticated);
        RequireError(await client.RepeatAsync(KeyRequests.Everything, withToken), GrpcStatus.Unauthenticated);

        await client.InsistAsync(new AuthUserChangePasswordRequest { Name = Operator, Password = "new" });
        await client.UntilAsync(cluster.IsSettled);
        await RequireDenialAsync(clerk, "a Clerk whose password has changed under its connection");
    }

    /// <summary>The node's port has no certificates here, and the users must still apply.</summary>
    private static async Task RequireDenialAsync(NodePlatform platform, ClerkOptions options)
    {
        await using var clerk = new Clerk(platform, options);
        await RequireDenialAsync(clerk, options.Login?.User ?? "a Clerk without a name");
    }

    private static async Task RequireDenialAsync(Clerk clerk, string who)
    {
        try
        {
            await clerk.GetAsync(RaftKv.Server.UserRules.Key);
        }
        catch (KvRejectedException)
        {
            return;
        }

        throw new InvariantViolationException(EtcdProperties.Permissions, $"{who} has read the users");
    }

    /// <summary>The password changes while a login checks it. No token for the old one may stay valid.</summary>
    private async Task RaceLoginAsync()
    {
        var change = client.InsistAsync(new AuthUserChangePasswordRequest { Name = Keeper, Password = "new" });
        await client.WaitAsync(client.Notes.Settings.HashTime);
        var login = await LogInAsync();
        await change;
        await client.UntilAsync(cluster.IsSettled);
        if (login is not null)
            RequireError(await client.RepeatAsync(KeyRequests.Everything, login), GrpcStatus.Unauthenticated);
    }

    private async Task RevokePermissionAsync()
    {
        await client.InsistAsync(
            new AuthRoleRevokePermissionRequest { Role = Keeper, Key = KeyRequests.Zero, RangeEnd = KeyRequests.Zero });
        await client.UntilAsync(cluster.IsSettled);
        RequireError(await client.RepeatAsync(KeyRequests.Everything, new Login(Keeper)), GrpcStatus.PermissionDenied);
    }

    /// <summary>A user who was added with etcd's hash of a password must have that hash in an etcd snapshot.</summary>
    private async Task ExportHashAsync()
    {
        var hash = ByteString.CopyFromUtf8("$2a$04$" + new string('h', 53));
        await client.InsistAsync(new AuthUserAddRequest { Name = "hashed", HashedPassword = hash.ToBase64() });
        await client.UntilAsync(cluster.IsSettled);
        var call = client.Open(new SnapshotRequest(), client.Member, Login.Root, requiresLeader: true);
        var saved = await client.EndAsync(call, Patience);
        // The import is checked with a snapshot from the time of the faults.
        client.Notes.Calls.Remove(saved);
        if (saved.Response is not null && SnapshotCheck.BytesOf(saved).AsSpan().IndexOf(hash.Span) < 0)
            throw new InvariantViolationException(EtcdProperties.Snapshots, $"{saved} lacks the hash of a password");
    }

    private async Task<Login?> LogInAsync()
    {
        var call = await client.RepeatAsync(new AuthenticateRequest { Name = Keeper, Password = Keeper }, login: null);
        return call.Response is AuthenticateResponse { Token: var token } ? new Login(Keeper, Keeper, token) : null;
    }

    /// <summary><see cref="EtcdMembers"/> checks that the watches end.</summary>
    private async Task LoseLeaderAsync()
    {
        var watches = cluster.Hosts.Select((_, member) => Watch(member, Login.Root, requiresLeader: true)).ToList();
        foreach (var host in cluster.Hosts)
            cluster.SetLinks(host, isUp: false);
        foreach (var end in watches.ConvertAll(watch => client.EndAsync(watch, Patience)))
            await end;
        foreach (var host in cluster.Hosts)
            cluster.Reconnect(host);
        await client.UntilAsync(cluster.IsSettled);
    }

    private ClientCall Watch(int member, Login? login, bool requiresLeader) => client.Open(
        new WatchRequest { CreateRequest = new() { Key = KeyRequests.Zero } }, member, login, requiresLeader);
}
