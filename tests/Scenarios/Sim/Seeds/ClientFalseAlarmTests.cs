using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;
using Role = RaftKv.Consensus.Role;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Rare sequences of calls after which a check could blame a correct cluster, or give no verdict.</summary>
public sealed class ClientFalseAlarmTests
{
    private static readonly SeedConfiguration _plain = Schedule.Of(1, Benchmarks.Plain).Configuration;

    [Fact]
    public void The_keys_of_a_lease_that_a_removed_member_still_has_are_no_leak()
    {
        const int Keys = 40;
        var (run, cluster) = Clusters.Create(_plain);
        var workload = new ClerkWorkload(run, cluster, _plain);
        Clusters.Start(run, cluster);
        var removed = cluster.Machines.First(machine => machine.Server!.Replica.Raft.Role == Role.Follower);

        workload.AddGuest("guest", 100, GroupId.First).Run(async job =>
        {
            var lease = await job.Clerk.GrantLeaseAsync(TimeSpan.FromMinutes(1));
            for (var key = 0; key < Keys; key++)
                await job.ExecuteAsync(KvRequest.Put($"{key}", "v") with { Lease = lease.Id });
            await job.Clerk.ChangeMembersAsync([new(MemberChangeKind.Remove, removed.Member.Id)]);
            await job.WaitAsync(_plain.ElectionTimeout * 4);
            await job.ExecuteAsync(KvRequest.RevokeLease(lease.Id));
        });
        run.World.RunFor(_plain.ElectionTimeout * 30);
        Census.RequireNoLeak(run.World, cluster);

        Assert.Null(run.World.Failure);
        Assert.Empty(workload.Store.Oracle.Leases);
        Assert.Equal(1, removed.Server!.StateMachine.LeaseCount);
    }

    [Fact]
    public void A_fault_writes_another_value_than_the_operation_with_its_number()
    {
        const int Faults = 5;
        var puts = new WorkloadMix { Gets = 0, Appends = 0 };
        var settings = _plain with { Workload = _plain.Workload with { Clerks = 1, Mix = puts } };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new ClerkWorkload(run, cluster, settings);
        Clusters.Start(run, cluster);
        workload.Start();
        run.World.RunFor(settings.ElectionTimeout * 10);
        workload.Stop();
        var ofOperations = Values().Count;

        for (var number = 1; number <= Faults; number++)
        {
            var fault = new Incident(Concern.Clock, Lane: 1, number);
            run.World.Trace.Incident = fault;
            workload.Compact(run.World.Decisions.Stream(fault));
            run.World.Trace.Incident = null;
        }

        run.World.RunFor(settings.ElectionTimeout);
        Assert.Null(run.World.Failure);
        Assert.InRange(ofOperations, Faults, Values().Count - Faults);
        Assert.Distinct(Values());

        List<string> Values() => workload.Store.Oracle.Changes(new KvScan(), from: 0)
            .Select(change => Convert.ToHexString(change.Event.Item.Value.Span)).ToList();
    }

    [Fact]
    public void An_exchange_of_roles_does_not_count_if_it_reaches_another_cluster()
    {
        var (run, cluster) = Clusters.Create(_plain);
        Clusters.Start(run, cluster);
        foreach (var machine in cluster.Machines)
            machine.Stop();
        var users = new ClerkUsers();
        new RoleExchanges(run.World, cluster, users, meanInterval: default).BeginExchange();
        run.World.RunFor(_plain.ElectionTimeout / 10);

        var lent = cluster.Lent = cluster.Machines[0];
        lent.Directory = "other";
        lent.Configure = cluster.NewCluster("another cluster", shards: 0).Observe;
        lent.Install(shards: 0, RaftKv.Storage.FirstStart.Founds(new([lent.Member])), others: []);
        lent.Host.Exit();
        lent.Host.Start();
        run.World.RunFor(_plain.ElectionTimeout * 10);

        Assert.Null(run.World.Failure);
        Assert.Equal(Role.Leader, lent.Server!.Replica.Raft.Role);
        Assert.Null(users.Settled);
    }

    [Fact]
    public void A_lost_AuthEnable_before_many_lost_changes_of_the_users_gets_a_verdict()
    {
        const int LostChanges = 12;
        var settings = _plain with { Etcd = new() { Limits = new(), Mix = new(), Window = 1 } };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new EtcdWorkload(run, cluster, settings);
        Clusters.Start(run, cluster);
        Exchange? last = null;
        workload.AddClient("client", async client => last = await CallAsync(client)).Start();
        run.World.RunFor(settings.ElectionTimeout * (LostChanges + 10));
        run.World.Nodes.Single(node => node.Name == "witness").Start();

        var end = workload.EndHistory();

        Assert.Equal("etcdserver: role name not found", last?.Error?.Text);
        Assert.Equal((null, null), (run.Undecided, run.World.Failure));
        Assert.Equal((3 + LostChanges, false), (end!.Revision, end.State.Accounts.IsEnabled));

        // AuthEnable fails, because there is no user root yet. Only the last answer shows that it has changed nothing.
        async Task<Exchange> CallAsync(EtcdClient client)
        {
            await LoseAnswerAsync(client, new AuthEnableRequest());
            await client.RepeatAsync(new AuthUserAddRequest { Name = "root", Password = "first" });
            await client.RepeatAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
            for (var n = 0; n < LostChanges; n++)
                await LoseAnswerAsync(client, new AuthUserChangePasswordRequest { Name = "root", Password = $"{n}" });
            await client.RepeatAsync(KeyRequests.Everything);
            return await client.RepeatAsync(new AuthRoleDeleteRequest { Role = "root" });
        }

        async Task LoseAnswerAsync(EtcdClient client, IMessage request)
        {
            var back = run.World.Network.Link(cluster.Hosts[client.Member].Index, client.Host.Index);
            back.Hold();
            var call = client.Open(request, client.Member, Login.Root, requiresLeader: true);
            await client.EndAsync(call, settings.ElectionTimeout);
            back.Release();
        }
    }

    [Fact]
    public void A_logged_command_of_an_etcd_user_that_covers_all_keys_arrives_as_it_was_sent()
    {
        var deletion = new KvRequest(KvOperation.DeleteRange, KvKey.Empty)
        {
            Range = new KvScan().WithoutInternalKeys(),
            Forbidden = [KvScan.Of("secret")],
        };
        var command = new KvCommand(deletion, new ClientId(1), new RequestId(1), new RequestId(1));
        var logged = KvCommandCodec.Decode(KvCommandCodec.Encode(command with { Limits = KvLimits.Default }));

        Assert.Throws<InvariantViolationException>(() => Encodings.Check(logged));
        Encodings.CheckLogged(logged);
    }
}
