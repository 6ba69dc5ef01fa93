using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;
using AlarmAction = RaftKv.Etcd.Protocol.AlarmRequest.Types.AlarmAction;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The traces that an administrator's calls leave on the member that gets them.</summary>
public sealed class AuditTests : IDisposable
{
    private readonly FakeLogger _log = new();
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Dictionary<int, EtcdServices> _services = [];

    public AuditTests()
    {
        _world = new SimWorld(seed: 1, new WorldOptions { Logging = _log });
        _cluster = new SimCluster(_world, Schedule.Of(1, Benchmarks.Plain).Configuration);
        var limits = new EtcdLimits { CertificatesLogIn = true };
        _cluster.ServerStarted += (host, server, options, platform) =>
            _services[host] = new(server, options, platform, limits, new QuickHasher(platform, () => 1));
        foreach (var host in _cluster.Hosts)
            host.Start();
        _world.RunFor(TimeSpan.FromSeconds(5));
    }

    private long LastBackup => _cluster.ServerOn(0)!.Node.LastBackupSeconds;

    public void Dispose() => _log.Dispose();

    [Fact]
    public void Each_change_and_each_snapshot_is_logged_with_its_caller_and_its_outcome()
    {
        Ask("root", new AuthUserAddRequest { Name = "root", Password = "secret" });
        Ask("root", new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        Ask("root", new AuthEnableRequest());
        foreach (var user in (string[])["eve", "root"])
        {
            Ask(user, new SnapshotRequest());
            Ask(user, new AlarmRequest { Action = AlarmAction.Get });
            Ask(user, new AlarmRequest { Action = AlarmAction.Activate, Alarm = AlarmType.Nospace });
            Ask(user, new MemberRemoveRequest { ID = _services[0].Identity.Of(new(3)) });
            Ask(user, new MoveLeaderRequest { TargetID = _services[0].Identity.Of(new(2)) });
        }

        Ask("root", new AuthDisableRequest());

        const string Denied = "PermissionDenied etcdserver: permission denied";
        Assert.Equal(
            [
                "host:1: UserAdd 'root': Ok",
                "host:1: UserGrantRole 'root' to 'root': Ok",
                "host:1: AuthEnable: Ok",
                $"host:1 as eve: Reading a snapshot: {Denied}",
                $"host:1 as eve: Raising the alarm Nospace: {Denied}",
                $"host:1 as eve: Changing the members: {Denied}",
                $"host:1 as eve: Transferring the leadership: {Denied}",
                "host:1 as root: Reading a snapshot: Ok",
                "host:1 as root: Raising the alarm Nospace: Ok",
                "host:1 as root: Removing node 3: Ok",
                "host:1 as root: Transferring the leadership to node 2: Ok",
                "host:1 as root: AuthDisable: Ok",
            ],
            _log.Lines.Where(line => line.StartsWith("host:1", StringComparison.Ordinal)).Select(line => line.Trim()));
    }

    [Fact]
    public void A_new_member_a_new_address_and_a_disarmed_alarm_are_logged()
    {
        Assert.Null(Ask("root", new MemberAddRequest { PeerURLs = { "http://absent:1" }, IsLearner = true }));
        var added = _services[0].Identity.Of(new(_services.Count + 1));
        Assert.Null(Ask("root", new MemberUpdateRequest { ID = added, PeerURLs = { "http://elsewhere:1" } }));
        Assert.Null(Ask("root", new AlarmRequest { Action = AlarmAction.Deactivate, Alarm = AlarmType.Nospace }));

        Assert.Collection(
            _log.Lines.Where(line => line.StartsWith("host:1", StringComparison.Ordinal)),
            line => Assert.Matches("Adding .*at absent.*: Ok", line),
            line => Assert.Matches("to elsewhere.*: Ok", line),
            line => Assert.Matches("Disarming .*: Ok", line));
    }

    [Fact]
    public void A_refused_change_of_the_users_is_logged_with_its_names_and_keys_but_without_passwords()
    {
        Ask("root", new AuthUserAddRequest { Name = "root", Password = "secret" });
        Ask("root", new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        Ask("root", new AuthEnableRequest());
        var (key, end) = (ByteString.CopyFromUtf8("shop/"), ByteString.CopyFromUtf8("shop0"));
        (IMessage Request, string Logged)[] changes =
        [
            (new AuthUserAddRequest { Name = "a\nb", Password = "secret" }, @"UserAdd 'a\x0ab'"),
            (new AuthUserChangePasswordRequest { Name = "root", Password = "secret" }, "UserChangePassword 'root'"),
            (new AuthUserDeleteRequest { Name = "bob" }, "UserDelete 'bob'"),
            (new AuthUserGrantRoleRequest { User = "eve", Role = "root" }, "UserGrantRole 'root' to 'eve'"),
            (new AuthUserRevokeRoleRequest { Name = "bob", Role = "shop" }, "UserRevokeRole 'shop' from 'bob'"),
            (new AuthRoleAddRequest { Name = "shop" }, "RoleAdd 'shop'"),
            (new AuthRoleDeleteRequest { Role = "shop" }, "RoleDelete 'shop'"),
            (new AuthRoleGrantPermissionRequest { Name = "shop", Perm = new() { Key = key, RangeEnd = end } },
                "RoleGrantPermission Read ['shop/', 'shop0') to 'shop'"),
            (new AuthRoleRevokePermissionRequest { Role = "shop", Key = key },
                "RoleRevokePermission 'shop/' from 'shop'"),
        ];
        foreach (var (request, logged) in changes)
        {
            Ask("eve", request);
            Assert.Contains($"host:1 as eve: {logged}: PermissionDenied etcdserver: permission denied", _log.Lines);
        }
    }

    [Fact]
    public void A_change_that_has_to_wait_is_logged_once_however_often_the_client_asks()
    {
        Task? adding = null;
        _cluster.Hosts[0].Post(() => adding = AddAsync());
        Assert.True(_world.RunUntil(() => adding?.IsCompleted == true, TimeSpan.FromSeconds(60)));

        Assert.IsAssignableFrom<ClerkException>(adding!.Exception?.InnerException);
        Assert.Single(_log.Lines, line => line.Contains("Adding node 9: Busy", StringComparison.Ordinal));

        async Task AddAsync()
        {
            var server = _cluster.ServerOn(0)!.Node;
            await using var clerk = new Clerk(
                server.Platform, new() { ClusterId = server.Options.ClusterId, Endpoints = [server.Options.Address] });
            await clerk.ChangeMembersAsync([new(RaftKv.Consensus.MemberChangeKind.AddLearner, new(9), "nowhere")]);
        }
    }

    [Fact]
    public void A_snapshot_counts_as_a_backup_unless_it_may_lack_writes()
    {
        Assert.Null(Ask(null, new SnapshotRequest()));
        var saved = LastBackup;
        Assert.NotEqual(0, saved);
        foreach (var host in _cluster.Hosts.Skip(1))
            host.Crash(isPowerLoss: false);
        _world.RunFor(TimeSpan.FromSeconds(5));

        Assert.Null(Ask(null, new SnapshotRequest()));

        Assert.Equal(saved, LastBackup);
    }

    private EtcdException? Ask(string? user, IMessage request)
    {
        Task<EtcdException?>? running = null;
        _cluster.Hosts[0].Post(
            () => running = new LabCall(_services[0], request, user is null ? null : new(user)).End);
        Assert.True(_world.RunUntil(() => running?.IsCompleted == true, TimeSpan.FromSeconds(10)));
        return running!.GetAwaiter().GetResult();
    }
}
