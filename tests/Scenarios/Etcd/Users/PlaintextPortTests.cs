using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Users apply at a node's port that verifies no certificates.</summary>
public sealed class PlaintextPortTests
{
    private static readonly Login _root = new("root", "secret");
    private static readonly KvCommand _get = LabCluster.Command(KvRequest.Get("k")) with
    {
        Consistency = ReadConsistency.Stale,
    };

    [Fact]
    public void A_caller_without_a_name_is_denied_and_learns_the_ways_in() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig, 1);
        await using var clerk = cluster.NewClerk();

        var denial = await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.GetAsync("k"));
        await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.PutAsync("k", "v"));
        var backup = await CallAsync(rig, cluster.Leader, Client, new RaftKv.Consensus.SnapshotRequest(default, 0));

        Assert.All(["TLS", "--user", "etcdctl", "auth disable"], way => Assert.Contains(way, denial.Message));
        Assert.Equal(KvStatus.Rejected, backup.Status);
        Assert.True(ClerkAccess.DeniesEverything(denial.Message));
        Assert.Single((await clerk.GetMembersAsync()).Configuration.Members);
    });

    [Fact]
    public void Root_works_with_its_password_and_a_member_without_one() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig, 3);
        await using var root = ClerkOf(rig, cluster, options => options with { Login = _root });
        await using var member = ClerkOf(rig, cluster, options => options with { IsInMember = true });
        await using var guesser = ClerkOf(rig, cluster, options => options with { Login = new("root", "guess") });

        await root.PutAsync("k", "v");
        Assert.True(await TokenSecret.ReplaceAsync(root, rig.Platform.Entropy, default));
        await root.ChangeMembersAsync([new MemberChange(MemberChangeKind.Move, new(1), cluster.AddressOf(1))]);

        Assert.NotNull(await member.GetAsync("k"));
        var denial = await Assert.ThrowsAsync<KvRejectedException>(async () => await guesser.GetAsync("k"));
        Assert.Contains("password is wrong", denial.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_login_works_before_the_store_has_users_and_is_checked_afterwards() => Rig.Run(async rig =>
    {
        var cluster = NewCluster(rig, 1);
        await cluster.StartAsync();
        await using var guesser = ClerkOf(rig, cluster, options => options with { Login = new("root", "guess") });
        await guesser.PutAsync("k", "v");

        IMessage[] changes =
        [
            new AuthUserAddRequest { Name = "root", Password = _root.Password },
            new AuthUserGrantRoleRequest { User = "root", Role = "root" }, new AuthEnableRequest(),
        ];
        foreach (var change in changes)
            Assert.Null(await new LabCall(cluster.EtcdOf(cluster.Leader), change, login: null).End);

        await Assert.ThrowsAsync<KvRejectedException>(async () => await guesser.GetAsync("k"));
    });

    [Fact]
    public void A_node_that_cannot_check_passwords_admits_no_login() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig, 1);
        cluster.Leader.Node.Callers.MatchesPassword = null;
        await using var root = ClerkOf(rig, cluster, options => options with { Login = _root });

        var denial = await Assert.ThrowsAsync<KvRejectedException>(async () => await root.GetAsync("k"));

        Assert.Contains("AddEtcdApi", denial.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_login_has_only_the_permissions_of_its_user_and_ends_with_its_password() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(
            rig, 1, new AuthUserAddRequest { Name = "eve", Password = "old" }, new AuthRoleAddRequest { Name = "r" },
            new AuthRoleGrantPermissionRequest { Name = "r", Perm = UsersLab.Owns("own") },
            new AuthUserGrantRoleRequest { User = "eve", Role = "r" });
        await using var eve = ClerkOf(rig, cluster, options => options with { Login = new("eve", "old") });
        await eve.PutAsync("own", "v");
        var denial = await Assert.ThrowsAsync<KvRejectedException>(async () => await eve.GetAsync("k"));
        Assert.False(ClerkAccess.DeniesEverything(denial.Message));

        await AsRootAsync(cluster, new AuthUserChangePasswordRequest { Name = "eve", Password = "new" });

        await Assert.ThrowsAsync<KvRejectedException>(async () => await eve.GetAsync("own"));
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_restarted_member_without_a_majority_is_open_only_without_users(bool hasUsers, bool hasSnapshot) =>
        Rig.Run(async rig =>
        {
            var cluster = NewCluster(rig, 2);
            await (hasUsers ? EnableAsync(cluster, []) : cluster.StartAsync());
            var role = new AuthRoleAddRequest { Name = "r" };
            if (!hasUsers)
                Assert.Null(await new LabCall(cluster.EtcdOf(cluster.Leader), role, login: null).End);
            if (hasSnapshot)
                cluster.Servers.ForEach(server => server.Replica.Snapshots.TakeNow());
            await rig.SleepAsync(Rig.Moment);
            var id = cluster.Follower.Replica.Raft.Id.Value;
            await cluster.StopAsync(id);
            cluster.Leader.Dispose();
            await cluster.StartAsync(id);
            var alone = cluster.Servers.Single(server => server.Replica.Raft.Id.Value == id);

            Assert.Equal(hasUsers, (await CallAsync(rig, alone, Client)).Detail?.Contains("permissions yet") == true);
            if (!hasUsers)
                return;
            Assert.Equal(KvStatus.Ok, (await CallAsync(rig, alone, Client with { Login = _root })).Status);
            Assert.NotEqual(
                KvStatus.Ok, (await CallAsync(rig, alone, Client with { Login = new("root", "x") })).Status);
        });

    private static RpcIdentity Client =>
        new(LabCluster.OptionsOf(new(new(1), "n", MemberRole.Voter)).ClusterId, default);

    private static LabCluster NewCluster(Rig rig, int count) => new(rig, count)
    {
        Etcd = new EtcdLimits(),
        Configure = options => LabCluster.WithTimeout(options, Rig.Ms(300)),
    };

    private static async Task<LabCluster> StartAsync(Rig rig, int count, params IMessage[] changes)
    {
        var cluster = NewCluster(rig, count);
        await EnableAsync(cluster, changes);
        return cluster;
    }

    private static async Task EnableAsync(LabCluster cluster, IMessage[] changes)
    {
        await cluster.StartAsync();
        IMessage[] all =
        [
            new AuthUserAddRequest { Name = _root.User, Password = _root.Password },
            new AuthUserGrantRoleRequest { User = "root", Role = "root" }, .. changes, new AuthEnableRequest(),
        ];
        foreach (var change in all)
            Assert.Null(await new LabCall(cluster.EtcdOf(cluster.Leader), change, login: null).End);
    }

    private static async Task AsRootAsync(LabCluster cluster, IMessage request)
    {
        var etcd = cluster.EtcdOf(cluster.Leader);
        var login = new LabCall(etcd, new AuthenticateRequest { Name = "root", Password = _root.Password }, null);
        await login.End;
        var token = ((AuthenticateResponse)login.Responses[0]).Token;
        Assert.Null(await new LabCall(etcd, request, new("", Token: token)).End);
    }

    private static Clerk ClerkOf(Rig rig, LabCluster cluster, Func<ClerkOptions, ClerkOptions> change) => new(
        rig.Platform, change(new ClerkOptions { ClusterId = Client.ClusterId, Endpoints = [cluster.AddressOf(1)] }));

    private static async Task<KvReply> CallAsync(
        Rig rig, KvServer server, RpcIdentity self, AdministrationRequest? request = null)
    {
        using var channel = new RpcChannel(rig.Platform, self, server.Node.Options.Address, NodeId.None, new());
        var patience = TimeSpan.FromSeconds(5);
        var result = request is null
            ? await channel.CallAsync(_get, patience, default)
            : await channel.CallAsync(request, patience, default);
        return result.Reply!;
    }
}
