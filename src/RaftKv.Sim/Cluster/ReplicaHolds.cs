using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>Delays the work of a replica. If several faults do so, it goes on when the last one has ended.</summary>
internal static class ReplicaHolds
{
    /// <summary>Lets it apply no entry until a condition holds. The caller schedules a turn then.</summary>
    public static void HoldEntries(this Replica<KvResult> replica, Func<bool> isOver)
    {
        var earlier = replica.Applier.MayApply;
        replica.Applier.MayApply = entry => isOver() && earlier(entry);
    }

    /// <summary>Lets each restore wait before it reads, and before it ends.</summary>
    public static void HoldRestores(this Replica<KvResult> replica, Func<Task> wait)
    {
        var earlier = replica.Snapshots.Delay;
        replica.Snapshots.Delay = async () =>
        {
            await earlier();
            await wait();
        };
    }
}
