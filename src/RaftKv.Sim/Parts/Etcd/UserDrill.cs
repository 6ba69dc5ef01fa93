using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Sim.Etcd;
using RaftKv.Sim.Oracle;
using static RaftKv.Sim.Parts.EtcdLab;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Changes and uses permissions, one call at a time and at any member. So the oracle allows only one answer, and each
/// change has exactly one line in the audit log. Few keys make the ends of ranges meet. Authentication is on in the
/// end.
/// </summary>
internal sealed class UserDrill(Rig rig, EtcdLab lab, StoreRules rules)
{
    /// <summary>A user who may read and write all keys, but is not root.</summary>
    public const string Keeper = "keeper";

    private const string Root = Accounts.Root;

    private EtcdState _state = EtcdState.Empty;

    public async Task RunAsync()
    {
        await AddUserAsync(Root);
        await AddUserAsync("a");
        await using var clerk = lab.Cluster.NewClerk();
        rig.Require(!await TokenSecret.ReplaceAsync(clerk, rig.Platform.Entropy, default), "an unused secret changes");
        for (var calls = 0; calls < 4; calls++)
            await CallAsync(DrawChange(), Root);
        await EnableAsync();
        await JoinRangesAsync();
        for (var calls = 0; calls < 10; calls++)
        {
            await CallAsync(rig.OneIn(2) ? DrawGrant("a") : DrawChange(), rig.OneIn(8) ? "a" : Root);
            for (var uses = 0; uses < 4; uses++)
                await CallAsync(DrawUse(), "a");
            CheckClerk();
        }

        await EnableAsync();
        await AddUserAsync(Keeper);
        var everything = new Permission { PermType = Right.Readwrite, Key = Bytes("\0"), RangeEnd = Bytes("\0") };
        await CallAsync(new AuthRoleGrantPermissionRequest { Name = Keeper, Perm = everything }, Root);
        await ExpireTokenAsync();
        // The same must hold under the new secret.
        await ExpireTokenAsync();
        await OvertakeLoginAsync();
    }

    /// <summary>A Clerk's use of a lease names exactly the keys that its user may not write.</summary>
    private void CheckClerk()
    {
        if (!_state.Accounts.IsEnabled)
            return;
        var access = lab.Cluster.Leader.Node.Access!;
        var forbidden = access.Restrict("a", KvRequest.RevokeLease(1)).Forbidden ?? [];
        foreach (var key in new[] { "0", "a", "a\0", "b", "b\0", "b\0\0", "c", "c\0", "d" })
        {
            var denial = Permissions.Refusal(_state, new Caller("a"), new PutRequest { Key = Bytes(key) });
            var isForbidden = forbidden.Any(range => range.Contains(Bytes(key).Span));
            rig.Equal($"whether a lease must not have the key '{key}'", isForbidden, denial is not null);
        }

        rig.Says("the denial of a user", access.WhyDenied("a", administers: true), "for the user 'a': this needs");
        rig.Says("that of a stranger", access.WhyDenied("x", administers: false), "no such user");
    }

    /// <summary>Other calls go on while a password is hashed. A login must respect what they have changed.</summary>
    private async Task OvertakeLoginAsync()
    {
        const string Name = "leaver";
        var member = lab.AnyMember;
        await lab.AskAsync<AuthUserAddResponse>(member, new AuthUserAddRequest { Name = Name, Password = Name });
        var login = new LabCall(member, new AuthenticateRequest { Name = Name, Password = Name }, login: null);
        var lockOut = new AuthUserChangePasswordRequest { Name = Name };
        await lab.AskAsync<IMessage>(member, rig.OneIn(2) ? lockOut : new AuthUserDeleteRequest { Name = Name });
        rig.Says("the end of a login that was overtaken", (await login.End)?.Message, "authentication failed");
    }

    /// <summary>Several permissions may cover one range together, if they leave no gap.</summary>
    private async Task JoinRangesAsync()
    {
        var all = new RangeRequest { Key = Bytes("1"), RangeEnd = Bytes("5") };
        for (var first = 1; first < 5; first++)
        {
            var end = first + rig.Any(0, 1, 1, 3);
            var part = new Permission { Key = Bytes($"{first}"), RangeEnd = Bytes(end == first ? "" : $"{end}") };
            await CallAsync(new AuthRoleGrantPermissionRequest { Name = "a", Perm = part }, Root);
            await CallAsync(all, "a");
        }
    }

    private async Task EnableAsync()
    {
        await AddUserAsync(Root);
        await CallAsync(new AuthEnableRequest(), Root);
    }

    private async Task AddUserAsync(string name)
    {
        await CallAsync(new AuthUserAddRequest { Name = name, Password = name }, Root);
        await CallAsync(new AuthRoleAddRequest { Name = name }, Root);
        await CallAsync(new AuthUserGrantRoleRequest { User = name, Role = name }, Root);
    }

    private ByteString Key() => Bytes(rig.Any("a", "b", "b\0", "c"));

    private ByteString End() => rig.OneIn(2) ? Key() : Bytes(rig.Any("", "\0", "d"));

    private AuthRoleGrantPermissionRequest DrawGrant(string role) => new()
    {
        Name = role,
        Perm = new() { PermType = rig.Any(Enum.GetValues<Right>()), Key = Key(), RangeEnd = End() },
    };

    private IMessage DrawChange()
    {
        var user = rig.Any("a", "b", Root, Root);
        var role = rig.Any("a", "b", Root, Root);
        var granted = rig.Any([.. _state.Accounts.Roles.GetValueOrDefault("a") ?? [], new Permission { Key = Key() }]);
        return rig.Any<IMessage>(
            new AuthUserAddRequest { Name = user, Password = user },
            new AuthUserDeleteRequest { Name = rig.Any("b", Root) },
            new AuthRoleAddRequest { Name = role }, new AuthRoleDeleteRequest { Role = role },
            new AuthUserGrantRoleRequest { User = user, Role = role },
            new AuthUserRevokeRoleRequest { Name = user, Role = role }, DrawGrant(role),
            new AuthRoleRevokePermissionRequest { Role = "a", Key = granted.Key, RangeEnd = granted.RangeEnd },
            rig.OneIn(2) ? new AuthEnableRequest() : new AuthDisableRequest());
    }

    private IMessage DrawUse() => rig.Any<IMessage>(
        new RangeRequest { Key = Key(), RangeEnd = End() }, new RangeRequest { Key = Key(), RangeEnd = End() },
        new DeleteRangeRequest { Key = Key(), RangeEnd = End(), PrevKv = rig.OneIn(2) },
        new PutRequest { Key = Key(), PrevKv = rig.OneIn(2) },
        rig.OneIn(2)
            ? new AuthUserGetRequest { Name = rig.Any("a", Root) }
            : new AuthRoleGetRequest { Role = rig.Any("a", Root) });

    private async Task CallAsync(IMessage request, string user)
    {
        var denial = Permissions.Refusal(_state, new Caller(user), request);
        (_state, var expected) = denial is null ? rules.Step(_state, request) : new Step(_state, denial);
        rig.Lines.Clear();
        rig.Note($"{user} calls {CallText.Of(request)}");
        var member = lab.AnyMember;
        var answer = await lab.CallAsync(member, request, new Login(user));
        if (!expected.Matches(answer))
            rig.Equal($"the answer to {CallText.Of(request)} as {user}", CallText.Of(answer), CallText.Of(expected));

        var isOfKeys = request is RangeRequest or PutRequest or DeleteRangeRequest;
        var audited = rig.Lines.Where(line => line["Outcome"] is not null).Select(line => line["Detail"]).ToList();
        var isChange = !isOfKeys && StoreRules.Writes(request);
        rig.Equal(
            $"the audit of a {request.Descriptor.Name}",
            audited.SingleOrDefault(),
            isChange ? answer.Error?.Text ?? "" : null);
        if (isChange)
            RequireAudit(request);
        if (!isOfKeys || request is RangeRequest || answer.Response is null)
            return;

        // As in etcd, a member has applied the writes that it has answered.
        var own = await lab.AskAsync<RangeResponse>(member, new RangeRequest { Key = Key(), Serializable = true });
        rig.Equal("the revision after a member's own write", own.Header.Revision, _state.Keys.Revision);
        await rig.SleepAsync(Rig.Moment);
    }

    /// <summary>The line names the method, and each user and role in the request.</summary>
    private void RequireAudit(IMessage request)
    {
        var line = rig.Lines.Single(each => each["Outcome"] is not null);
        rig.Says("the audited caller", $"{line["Client"]}", "a client");
        rig.Says("the audited call", $"{line["Request"]}", MethodPaths.Of(request).Split('/')[^1]);
        var fields = request.Descriptor.Fields.InFieldNumberOrder();
        foreach (var field in fields.Where(each => each.Name is "name" or "user" or "role"))
            rig.Says("the audited call", $"{line["Request"]}", $"'{field.Accessor.GetValue(request)}'");
    }

    /// <summary>Each use gives a token its whole time again. The time in the token is rounded up to a second.</summary>
    private async Task ExpireTokenAsync()
    {
        var member = lab.AnyMember;
        var granted = await lab.AskAsync<AuthenticateResponse>(
            member, new AuthenticateRequest { Name = Keeper, Password = Keeper });
        var login = new Login(Keeper, Keeper, granted.Token);
        var read = new RangeRequest { Key = Key() };
        var stream = new LabCall(member, new LeaseKeepAliveRequest(), login);
        var cut = granted.Token[..(1 + rig.Below(granted.Token.Length - 1))];
        rig.Equal(
            "the error for half a token",
            (await lab.CallAsync(member, read, login with { Token = cut })).Error,
            EtcdError.InvalidToken);
        for (var uses = rig.Below(4); uses >= 0; uses--)
        {
            await rig.SleepAsync(lab.Limits.TokenTtl + (uses > 0 ? -Rig.Moment : TimeSpan.FromSeconds(1)));
            var answer = await lab.CallAsync(member, read, login);
            rig.Equal("the error for an old token", answer.Error, uses > 0 ? null : EtcdError.InvalidToken);
        }

        stream.Send(new LeaseKeepAliveRequest());
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the responses on a stream whose token has expired", stream.Responses.Count, 2);
        var empty = await lab.CallAsync(member, new TxnRequest(), login with { Token = cut });
        rig.Equal("the error for a wrong token where none is needed", empty.Error, EtcdError.InvalidToken);
        await using var clerk = lab.Cluster.NewClerk();
        rig.Require(await TokenSecret.ReplaceAsync(clerk, rig.Platform.Entropy, default), "no secret is replaced");
        await rig.UntilAsync("the end of a stream with its token's secret", () => stream.End.IsCompleted, Rig.Moment);
    }
}
