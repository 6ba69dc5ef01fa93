using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>
/// A server with a damaged log gets new data from the others. The cluster is watched by all checks of the simulator.
/// </summary>
public sealed class NodeRepairTests
{
    private const int Victim = 2;
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repair_can_be_interrupted_after_every_disk_operation(bool isPowerLoss)
    {
        for (var (last, isReached) = (1, true); isReached; last++)
        {
            var (world, cluster) = Start();
            var left = last;
            DamageLog(world, cluster);
            cluster.Machines[Victim].Disk.Volume.Faults.Operated = () =>
            {
                if (--left != 0)
                    return;
                cluster.Hosts[Victim].Crash(isPowerLoss);
                world.After(TimeSpan.FromMilliseconds(100), cluster.Hosts[Victim].Start);
            };
            AwaitRepair(world, cluster);
            isReached = left <= 0;
        }
    }

    [Fact]
    public void Without_a_majority_of_the_others_the_data_stays_as_it_is()
    {
        var (world, cluster) = Start();
        cluster.Hosts[0].Crash(isPowerLoss: false);
        DamageLog(world, cluster);
        var before = Files(cluster);
        world.RunFor(_patience);
        Assert.Null(cluster.ServerOn(Victim));
        Assert.Equal(before, Files(cluster));

        cluster.Hosts[0].Start();
        AwaitRepair(world, cluster);
    }

    /// <summary>The server forgets its votes. Only this entry keeps a candidate from winning with one.</summary>
    [Fact]
    public void The_repaired_server_starts_with_an_entry_that_no_earlier_candidate_can_have()
    {
        var (world, cluster) = Start();
        var last = cluster.Checks.LastCommitted;
        DamageLog(world, cluster);
        AwaitRepair(world, cluster);
        // The repair's own entry is a configuration. Other entries may come by chance, and prove nothing.
        Assert.InRange(
            cluster.ServerOn(0)!.Replica.Raft.ConfigurationIndex.Value, last.Next.Value,
            cluster.ServerOn(Victim)!.Replica.Raft.Snapshot.Index.Value);
    }

    [Fact]
    public void A_repair_does_not_count_as_a_backup()
    {
        var (world, cluster) = Start();
        DamageLog(world, cluster);
        AwaitRepair(world, cluster);
        Assert.All([0, 1, 2], at => Assert.Equal(0, cluster.ServerOn(at)!.Node.LastBackupSeconds));
    }

    private static (SimWorld World, SimCluster Cluster) Start()
    {
        var world = new SimWorld(1);
        var drawn = Benchmarks.Plain(world.Decisions.Stream(Concern.Configuration));
        var cluster = new SimCluster(world, drawn with { Nodes = 3, SideGroups = 0 });
        foreach (var host in cluster.Hosts)
            host.Start();
        Settle(world, cluster);
        return (world, cluster);
    }

    private static void DamageLog(SimWorld world, SimCluster cluster) =>
        DiskLossFaults.DamageLog(world, cluster, cluster.Machines[Victim], world.Choose);

    private static void AwaitRepair(SimWorld world, SimCluster cluster)
    {
        // Until the new process has taken its first step, the cluster still looks settled.
        Assert.True(
            world.RunUntil(() => cluster.Checks.Situations.Reached.Contains(Situation.DamagedLogRepaired), _patience),
            $"no repair: {world.Failure}");
        Settle(world, cluster);
    }

    private static void Settle(SimWorld world, SimCluster cluster) =>
        Assert.True(
            world.RunUntil(() => cluster.Unsettled() is null, _patience), $"{world.Failure} {cluster.Unsettled()}");

    private static string[] Files(SimCluster cluster) =>
    [
        .. cluster.Machines[Victim].Disk.Volume.Files.Values.Select(file =>
        {
            var bytes = new byte[file.Length];
            file.Read(0, bytes);
            return $"{file.Name} {Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(bytes))}";
        }),
    ];
}
