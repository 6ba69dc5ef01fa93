using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Keeps a server from applying committed entries for a while, as a long backlog does. It still stores entries, votes
/// and leads, so its state is older than its log says. A snapshot that it restores meanwhile is late, too.
/// </summary>
internal sealed class LateApplyFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.LateApplyEvery, Lanes.Cluster.LateApply)
{
    public override void Start()
    {
        base.Start();
        if (configuration.ClusterFaults.LateApplyEvery > TimeSpan.Zero)
            Moments.Listener += OnMoment;
    }

    protected override void Strike() => Delay(Choose.Choose("server", cluster.Hosts.Count));

    /// <summary>A server that restores a snapshot also misses entries, so that it soon needs the next one.</summary>
    private void OnMoment(Moment moment)
    {
        if (moment == Moment.SnapshotChunkStored && !IsStopped)
            SaveOldState();
        if (moment != Moment.SnapshotRestores || IsStopped || Choose.Choose("slow restore", 2) == 0)
            return;
        var here = World.Scheduler.Current?.Index;
        foreach (var (position, host) in cluster.Hosts.Index().Where(each => each.Item.Index == here))
        {
            Begin(() =>
            {
                Delay(position);
                cluster.SetLinks(host, isUp: false);
                Later(Choose.Exponential("cut off", configuration.ElectionTimeout / 2), () => cluster.Reconnect(host));
            });
        }
    }

    /// <summary>Lets a follower save its state while a snapshot arrives, as the request for a backup does.</summary>
    private void SaveOldState()
    {
        var here = cluster.Machines.FirstOrDefault(each => each.Server?.Node.Loop.IsCurrent == true);
        var replica = here?.Server?.Replica;
        if (replica is { IsStopped: false, Snapshots.IsSaving: false, State.IsConsistent: true }
            && replica.Applied > replica.Snapshots.LastCut.Index)
            BackupRequests.TakeSnapshot(replica);
    }

    private void Delay(int host)
    {
        if (cluster.ServerOn(host)?.Replica is not { } replica)
            return;
        var length = Choose.Between("length", configuration.ElectionTimeout / 10, configuration.ElectionTimeout * 3);
        var delay = new TaskCompletionSource();
        replica.HoldRestores(() => IsStopped ? Task.CompletedTask : delay.Task);
        replica.HoldEntries(() => IsStopped || delay.Task.IsCompleted);
        EvenLater(length, delay.SetResult);
        EvenLater(length, ((IReplicaLoop)replica).ScheduleTurn);
        World.Scheduler.Record(null, TraceKind.Fault, cluster.Hosts[host].Index, length.Ticks,
            $"{cluster.Hosts[host]} applies no entry for {Seconds.Duration(length)}");
    }
}
