using FsCheck.Xunit;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Oracle;
using Xunit;
using static RaftKv.Rigs.EtcdCalls;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>
/// Changes and uses permissions, one call at a time and at alternating members. So the oracle allows only one answer.
/// Few keys make the ends of ranges meet.
/// </summary>
public sealed class PermissionProperties
{
    private const string Root = Accounts.Root;
    private const string User = "a";

    private static readonly string[] _keys = ["a", "b", "b\0", "c", "d"];
    private static readonly string[] _ends = ["", "\0", .. _keys];

    public enum Name { A, B, Root }

    public enum Verb { AddUser, DeleteUser, AddRole, DeleteRole, GrantRole, RevokeRole, Grant, Revoke, Enable, Disable }

    [Property(EndSize = 8)]
    public void Permissions_cover_a_range_together_if_they_leave_no_gap(Grant[] grants) => Run(async lab =>
    {
        foreach (var grant in grants)
            await lab.CallAsync(new AuthRoleGrantPermissionRequest { Name = User, Perm = grant.Permission }, Root);

        foreach (var key in _keys.Select(Bytes))
        {
            await lab.CallAsync(new PutRequest { Key = key }, User);
            await lab.CallAsync(new PutRequest { Key = key, PrevKv = true }, User);
            foreach (var end in _ends.Select(Bytes))
            {
                await lab.CallAsync(new RangeRequest { Key = key, RangeEnd = end }, User);
                await lab.CallAsync(new DeleteRangeRequest { Key = key, RangeEnd = end }, User);
                await lab.CallAsync(new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = true }, User);
            }
        }
    });

    [Property(EndSize = 8)]
    public void A_Clerks_use_of_a_lease_names_the_keys_that_its_user_may_not_write(Grant[] grants) => Run(async lab =>
    {
        foreach (var grant in grants)
            await lab.CallAsync(new AuthRoleGrantPermissionRequest { Name = User, Perm = grant.Permission }, Root);

        var forbidden = lab.Leader.Node.Access!.Restrict(User, KvRequest.RevokeLease(1)).Forbidden ?? [];

        foreach (var key in _keys.Concat(_keys.Select(key => key + "\0")).Append("0").Select(Bytes))
        {
            var denial = Permissions.Refusal(lab.State, new Caller(User), new PutRequest { Key = key });
            Assert.Equal(denial is not null, forbidden.Any(range => range.Contains(key.Span)));
        }
    });

    [Property(EndSize = 30)]
    public void Each_change_of_the_users_counts_at_once_and_has_one_audit_line(Change[] changes) => Run(async lab =>
    {
        foreach (var change in changes)
        {
            await lab.ChangeAsync(RequestOf(change, lab.State), change.Caller == Name.A ? User : Root);

            await lab.CallAsync(new AuthUserGetRequest { Name = TextOf(change.User) }, User);
            await lab.CallAsync(new AuthRoleGetRequest { Role = TextOf(change.Role) }, User);
            await lab.CallAsync(new PutRequest { Key = change.Grant.Permission.Key }, User);
            foreach (var key in _keys)
                await lab.CallAsync(new RangeRequest { Key = Bytes(key) }, User);
        }
    });

    private static string TextOf(Name name) => $"{name}".ToLowerInvariant();

    private static IMessage RequestOf(Change change, EtcdState state)
    {
        var user = TextOf(change.User);
        var role = TextOf(change.Role);
        Permission[] known = [.. state.Accounts.Roles.GetValueOrDefault(role) ?? [], change.Grant.Permission];
        var old = known[change.Grant.Key % known.Length];
        return change.Verb switch
        {
            Verb.AddUser => new AuthUserAddRequest { Name = user, Password = user },
            // The oracle knows a caller by its token, so it has no answer for the certificate of a deleted user.
            Verb.DeleteUser => new AuthUserDeleteRequest { Name = user == User ? "b" : user },
            Verb.AddRole => new AuthRoleAddRequest { Name = role },
            Verb.DeleteRole => new AuthRoleDeleteRequest { Role = role },
            Verb.GrantRole => new AuthUserGrantRoleRequest { User = user, Role = role },
            Verb.RevokeRole => new AuthUserRevokeRoleRequest { Name = user, Role = role },
            Verb.Grant => new AuthRoleGrantPermissionRequest { Name = role, Perm = change.Grant.Permission },
            Verb.Revoke => new AuthRoleRevokePermissionRequest { Role = role, Key = old.Key, RangeEnd = old.RangeEnd },
            Verb.Enable => new AuthEnableRequest(),
            _ => new AuthDisableRequest(),
        };
    }

    private static void Run(Func<JudgedCluster, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2) { Etcd = new() { CertificatesLogIn = true } };
        await cluster.StartAsync();
        var lab = new JudgedCluster(rig, cluster);
        foreach (var name in new[] { Root, User })
        {
            await lab.ChangeAsync(new AuthUserAddRequest { Name = name, Password = name }, Root);
            await lab.ChangeAsync(new AuthRoleAddRequest { Name = name }, Root);
            await lab.ChangeAsync(new AuthUserGrantRoleRequest { User = name, Role = name }, Root);
        }

        await lab.ChangeAsync(new AuthEnableRequest(), Root);
        await test(lab);
    });

    public sealed record Grant(byte Key, byte End, bool Reads, bool Writes)
    {
        internal Permission Permission => new()
        {
            PermType = Reads == Writes ? Right.Readwrite : Reads ? Right.Read : Right.Write,
            Key = Bytes(_keys[Key % _keys.Length]),
            RangeEnd = Bytes(_ends[End % _ends.Length]),
        };
    }

    public sealed record Change(Verb Verb, Name User, Name Role, Grant Grant, Name Caller);

    private sealed class JudgedCluster(Rig rig, LabCluster cluster)
    {
        private readonly EtcdModel _model = new();
        private int _calls;

        public EtcdState State { get; private set; } = EtcdState.Empty;

        public KvServer Leader => cluster.Leader;

        /// <returns>The text of the error, which must be that of the oracle.</returns>
        public async Task<string?> CallAsync(IMessage request, string user)
        {
            var denial = Permissions.Refusal(State, new Caller(user), request);
            (State, var expected) = denial is null ? _model.Step(State, new Caller(Root), request) : new(State, denial);
            var member = cluster.EtcdOf(cluster.Servers[_calls++ % 2]);
            var error = (await new LabCall(member, request, new Login(user)).End)?.Message;
            if (error != expected.Error?.Text)
                Assert.Fail($"{CallText.Of(request)} as {user} gets '{error}', and not '{expected.Error}'.");
            return error;
        }

        public async Task ChangeAsync(IMessage request, string user)
        {
            rig.Lines.Clear();
            var error = await CallAsync(request, user);

            var line = Assert.Single(rig.Lines, each => each["Outcome"] is not null);
            Assert.Equal(error ?? "", line["Detail"]);
            var fields = request.Descriptor.Fields.InFieldNumberOrder();
            foreach (var field in fields.Where(each => each.Name is "name" or "user" or "role"))
                Assert.Contains($"'{field.Accessor.GetValue(request)}'", $"{line["Request"]}");
            await rig.SleepAsync(AuditLog.Interval);
        }
    }
}
