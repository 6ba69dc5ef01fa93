using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Rare situations in which a check or the simulated operator could blame a correct cluster.</summary>
public sealed class FalseAlarmTests
{
    private readonly SeedConfiguration _settings;

    public FalseAlarmTests()
    {
        var calm = Schedule.Of(1, Benchmarks.Plain).Configuration;
        _settings = calm with { Inspects = true, Storage = calm.Storage with { SnapshotChunkBytes = 4096 } };
    }

    [Fact]
    public void The_operator_adds_a_node_although_an_abandoned_addition_at_its_address_takes_effect_late()
    {
        var hasTakenAddress = false;
        var scenario = new ClusterScenario(watch: DelayFirstAddition);
        var schedules = Enumerable.Sequence(1UL, 2000UL, 1UL).Select(seed => Schedule.Of(seed))
            .Where(schedule => schedule.Configuration is { Operator.UsesEtcdFlags: false, Shards: 0, Etcd: null });

        Assert.Contains(schedules, schedule =>
        {
            Assert.Null((schedule with { Scenario = scenario }).Run().Violation);
            return hasTakenAddress;
        });

        // The first new node is cut off. Its addition reaches the leader when the next one starts on that machine.
        void DelayFirstAddition(SimWorld world, SimCluster cluster)
        {
            var attempts = new List<MemberChange>();
            cluster.ServerStarted += (host, started, options, _) =>
            {
                if (started.Replica.Raft.LastIndex > LogIndex.Zero)
                    return;
                attempts.Add(new(MemberChangeKind.AddLearner, started.Replica.Raft.Id, options.Address));
                cluster.SetLinks(cluster.Hosts[host], isUp: attempts.Count > 1);
                var leader = cluster.ServersOf(cluster.Current.Groups[0]).FirstOrDefault(Leads);
                if (attempts.Count == 2 && leader is not null)
                    LabCluster.OnAsync(leader, () => AddAsync(leader, attempts[0]));
            };
        }

        async Task<bool> AddAsync(KvServer leader, MemberChange abandoned)
        {
            await leader.Replica.ChangeMembershipAsync([abandoned]);
            return hasTakenAddress = leader.Replica.Raft.Configuration.Find(abandoned.Id) is not null;
        }
    }

    [Fact]
    public void A_history_that_ends_for_a_restore_includes_a_revision_that_only_an_error_has_shown()
    {
        var settings = _settings with { Etcd = new() { Limits = new(), Mix = new(), Window = 1 } };
        var run = new ScenarioRun(Schedule.Of(1) with { Settings = settings }, false, false, escapes: null);
        var world = run.World;
        var cluster = new SimCluster(world, settings);
        var workload = new EtcdWorkload(run, cluster, settings);
        foreach (var host in cluster.Hosts)
            host.Start();
        world.RunFor(settings.ElectionTimeout * 10);
        Exchange? refused = null;
        workload.AddClient("client", async client => refused = await AddRoleTwiceAsync(client)).Start();
        world.RunFor(settings.ElectionTimeout * 10);
        Assert.Equal("etcdserver: role name already exists", refused?.Error?.Text);
        world.Nodes.Single(node => node.Name == "witness").Start();

        var end = workload.EndHistory();

        Assert.Null(world.Failure);
        Assert.Equal(2, end?.Revision);

        // The client gives up its first call when that has taken effect, so it gets no header with the revision.
        async Task<Exchange> AddRoleTwiceAsync(EtcdClient client)
        {
            var request = new RaftKv.Etcd.Protocol.AuthRoleAddRequest { Name = "r" };
            var first = client.Open(request, client.Member, Login.Root, requiresLeader: true);
            cluster.ServersOf(cluster.Current.Groups[0]).Single(Leads).StateMachine.Applied += (_, command, _) =>
            {
                if (command.Operation == KvOperation.CompareAndSwap)
                    client.Host.Post(first.Cancel);
            };
            Assert.Empty((await first.EndAsync()).Responses);
            return await client.RepeatAsync(request);
        }
    }

    private static bool Leads(KvServer server) => server.Replica.Raft.Role == Role.Leader;
}
