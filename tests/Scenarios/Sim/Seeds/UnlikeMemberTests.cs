using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>A check must not blame a correct member because its name, options or code differ from the seed's.</summary>
public sealed class UnlikeMemberTests
{
    private static readonly SeedConfiguration _plain = Schedule.Of(1, Benchmarks.Plain).Configuration;
    private static readonly TimeSpan _timeout = _plain.ElectionTimeout;

    private static readonly SeedConfiguration _calm = _plain with
    {
        Nodes = 3,
        Faults = new() { TimeScale = _timeout, FlushLatency = TimeSpan.FromMilliseconds(1) },
        ClusterFaults = new(),
    };

    private static readonly DirectorySettings _directories =
        new() { Command = StartCommand.Serve, LossEvery = default };

    [Fact]
    public void A_member_that_has_lost_the_name_of_its_cluster_may_refuse_a_read_that_asks_only_it()
    {
        var settings = _calm with { Directories = _directories with { LosesClusterName = true } };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new ClerkWorkload(run, cluster, settings);
        var misnamed = cluster.Machines[0];
        misnamed.Hooks.Options.Add(options => options with { Server = options.Server with { ClusterId = "default" } });
        misnamed.Install(shards: 0, FirstStart.Joins, others: []);
        Clusters.Start(run, cluster);
        Task? read = null;

        workload.AddGuest("guest", 100, GroupId.First).Run(job =>
        {
            job.AsksOneServer = true;
            var options = new ReadOptions { Consistency = ReadConsistency.Stale, Servers = [misnamed.Address] };
            return read = KeyOperations.ReadAsync(job, KvRequest.Get("k"), options);
        });
        run.World.RunFor(_timeout * 5);

        Assert.Null(run.World.Failure);
        Assert.IsType<ClerkRefusedException>(read?.Exception?.InnerException);
    }

    [Fact]
    public void A_member_without_a_leader_ends_a_stream_after_its_own_election_timeouts()
    {
        const int Longer = 4;
        var settings = _calm with { Etcd = new() { Limits = new(), Mix = new(), Window = 1 } };
        var (run, cluster) = Clusters.Create(settings);
        cluster.Configure(options => LabCluster.WithTimeout(options, _timeout * Longer));
        var workload = new EtcdWorkload(run, cluster, settings);
        Clusters.Start(run, cluster);
        run.World.RunFor(_timeout * Longer * 5);
        Exchange? watch = null;
        workload.AddClient("client", client =>
        {
            var request = new WatchRequest { CreateRequest = new() { Key = KeyRequests.Everything.Key } };
            watch = client.Open(request, member: 0, login: null, requiresLeader: true).Exchange;
        }).Start();
        run.World.RunFor(_timeout);

        cluster.Machines[1].Stop();
        cluster.Machines[2].Stop();
        run.World.RunFor(_timeout * Longer * 10);

        Assert.Null(run.World.Failure);
        Assert.Equal("etcdserver: no leader", watch?.Error?.Text);
    }

    [Fact]
    public void A_removed_member_may_stop_at_a_version_of_the_class_that_it_lacks()
    {
        var settings = _calm with { HostsClass = true, Class = new() { FirstRelease = 0 } };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new ClassWorkload(run, cluster, settings, RaftKv.Sim.Clients.Ledger.Test);
        Clusters.Start(run, cluster);
        var old = cluster.Machines.Except(cluster.Leaders).First();
        workload.Servers.DeployNext();
        foreach (var machine in cluster.Machines.Except([old]))
        {
            machine.Exit("gets newer code", _timeout / 4);
            run.World.RunFor(_timeout * 10);
        }

        var leader = cluster.Machines.First(machine => machine != old);
        var third = cluster.Machines.Last(machine => machine != old);
        var former = cluster.Leaders.Single();
        former.Host.Post(() => _ = former.Server!.Replica.TransferAsync(leader.Member.Id));
        run.World.RunFor(_timeout * 10);
        var process = old.Host.Platform!.Loop;

        // The removal stays uncommitted until the new version follows it in the log.
        third.Host.DiskFaults.HangsUntilTicks = (run.World.Now + (_timeout * 0.8)).Ticks;
        cluster.ChangeMembership(leader, [new(MemberChangeKind.Remove, old.Member.Id)]);
        run.World.RunFor(_timeout * 10);

        Assert.Null(run.World.Failure);
        Assert.True(process.IsStopped);
    }

    [Fact]
    public void The_leader_of_a_second_cluster_has_the_certificate_of_a_member_in_a_seed_with_users()
    {
        var directories = _directories with { Joiners = 1, HasSecondCluster = true };
        var (run, cluster) = Clusters.Create(_calm);
        var operations = new OperationSettings
        {
            Keys = 3,
            Interval = _timeout,
            Past = 0,
            Watches = 0,
            Leases = 0,
            Locks = 0,
            Administration = 0,
        };
        UserSetup.Begin(run.World, cluster, operations);
        HashSet<string> servers = [];
        cluster.MachineAdded += joiner => joiner.Hooks.Networks.Add((network, _) => new TappedNetwork(network, Note));
        Clusters.Start(run, cluster);

        new ClusterGrowth(run.World, cluster, _calm, directories).Start();
        run.World.RunFor(_timeout * 10);

        // Otherwise a member without data would rightly ignore a call that the check takes for a sign of a cluster.
        Assert.Contains(DirectorySettings.SecondLeader, servers);

        IFrameTap Note(IConnection connection)
        {
            if (connection.MayBeServer)
                servers.Add(connection.RemoteAddress);
            return new IdleTap();
        }
    }

    private sealed class IdleTap : IFrameTap
    {
        public void Receiving(in Frame frame)
        {
        }

        public void Sending(in Frame frame)
        {
        }
    }
}
