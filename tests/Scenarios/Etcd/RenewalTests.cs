using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The renewals of a member's clients share entries of the log.</summary>
public sealed class RenewalTests
{
    private static readonly TimeSpan _window = EtcdLimits.Default.RenewalWindow;

    [Theory]
    [InlineData(ProtocolVersions.WithSharedRenewals, 1)]
    [InlineData(ProtocolVersions.WithParts, 4)]
    public void The_first_renewal_goes_at_once_and_the_next_ones_go_together(int oldest, int entries) =>
        Run(oldest, async (rig, cluster, member) =>
        {
            foreach (var (id, seconds) in new[] { (1, 500), (2, 600), (-3, 700) })
                await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = id, TTL = seconds });
            var first = Renew(member, 1);
            await rig.SleepAsync(_window / 10);
            Assert.Equal(500, TtlOf(first));
            var before = cluster.Leader.Replica.Raft.LastIndex;

            LabCall[] later = [Renew(member, 2), Renew(member, -3), Renew(member, 4), Renew(member, 2)];

            await rig.SleepAsync(_window / 2);
            Assert.Equal(before, cluster.Leader.Replica.Raft.LastIndex);
            await rig.SleepAsync(_window / 2);
            Assert.Equal([600, 700, 0, 600], later.Select(TtlOf));
            Assert.Equal(entries, cluster.Leader.Replica.Raft.LastIndex - before);
            Assert.Single(cluster.Servers.Select(server => server.StateMachine.StateHash).Distinct());
        });

    [Fact]
    public void A_full_entry_does_not_wait_and_no_renewal_is_answered_before_its_commit() =>
        Run(ProtocolVersions.Supported.Newest, async (rig, cluster, member) =>
        {
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 1, TTL = 500 });
            var before = cluster.Leader.Replica.Raft.LastIndex;
            rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + (_window / 4)).Ticks;

            LabCall[] calls = [.. Enumerable.Range(0, 1 + 256).Select(_ => Renew(member, 1))];

            await rig.SleepAsync(_window / 5);
            Assert.Equal(2, cluster.Leader.Replica.Raft.LastIndex - before);
            Assert.All(calls, call => Assert.Empty(call.Responses));
            await rig.SleepAsync(_window / 5);
            Assert.All(calls, call => Assert.Equal(500, TtlOf(call)));
        });

    [Fact]
    public void A_lease_that_gets_a_forbidden_key_while_it_waits_fails_alone() => UsersLab.Run(async lab =>
    {
        await lab.AddUserAsync("eve", UsersLab.Owns("a"));
        for (var id = 1; id <= 2; id++)
            await lab.AsRootAsync(new LeaseGrantRequest { ID = id, TTL = 500 });
        lab.Begin(new LeaseKeepAliveRequest { ID = 1 }, "root");
        var ofRoot = lab.Begin(new LeaseKeepAliveRequest { ID = 2 }, "root");
        var permitted = lab.Begin(new LeaseKeepAliveRequest { ID = 1 }, "eve");
        var forbidden = lab.Begin(new LeaseKeepAliveRequest { ID = 2 }, "eve");
        await lab.Rig.SleepAsync(_window / 10);

        await lab.AsRootAsync(new PutRequest { Key = UsersLab.Bytes("b"), Lease = 2 });

        await lab.Rig.SleepAsync(_window * 2);
        Assert.Equal([500, 500], [TtlOf(ofRoot), TtlOf(permitted)]);
        Assert.Empty(forbidden.Responses);
        Assert.Equal(GrpcStatus.PermissionDenied, (await forbidden.End)?.Status);
    });

    [Theory]
    [InlineData(true, nameof(KvStatus.Busy))]
    [InlineData(false, nameof(KvStatus.Rejected))]
    public void A_leader_keeps_a_shared_renewal_from_older_members(bool isOfEtcd, string status) =>
        Run(ProtocolVersions.WithParts, async (_, cluster, _) =>
        {
            var request = KvRequest.RenewLease(1) with { FurtherLeases = [2], IsOfEtcd = isOfEtcd };

            Assert.Equal(status, $"{(await cluster.Leader.ExecuteAsync(LabCluster.Command(request))).Status}");
        });

    private static LabCall Renew(EtcdServices member, long id) =>
        new(member, new LeaseKeepAliveRequest { ID = id }, login: null);

    private static long TtlOf(LabCall call) => ((LeaseKeepAliveResponse)Assert.Single(call.Responses)).TTL;

    /// <summary>Runs a test with the services of a follower. The third member has the oldest protocol.</summary>
    private static void Run(int oldest, Func<Rig, LabCluster, EtcdServices, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Etcd = EtcdLimits.Default,
            Configure = options =>
                options.Replica.Raft.Id.Value == 3 ? options with { Versions = new(1, oldest) } : options,
        };
        await cluster.StartAsync();
        await test(rig, cluster, cluster.EtcdOf(cluster.Follower));
    });
}
