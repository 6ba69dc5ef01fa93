using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Asks any server for a backup now and then. The requests begin on its loop, so that they suit every kind of seed.
/// </summary>
internal sealed class BackupRequests(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.BackupEvery, Lanes.Cluster.BackupRequests)
{
    private const string Property = "optional work that is given up leaves no trace";
    private const long AmpleBytes = 1L << 40;

    /// <summary>Lets a replica save its whole state, if its disk has room.</summary>
    public static void TakeSnapshot(Replica<KvResult> replica) => replica.Background.Run(async _ =>
    {
        try
        {
            await replica.Snapshots.TakeOptionalAsync();
        }
        catch (DiskFullException)
        {
            // Nobody waits for this snapshot.
        }
    });

    protected override void Strike()
    {
        var host = Choose.Choose("host", cluster.Machines.Count);
        if (cluster.ServersOn(host).ToArray() is not [_, ..] servers)
            return;
        var server = Choose.One(servers);
        var machine = cluster.Machines[host];
        World.Scheduler.Record(
            null, TraceKind.Fault, host, server.Group.Value, $"{machine.Host} is asked for a backup of {server.Group}");
        var shrinks = Swarm.Often(Choose, "free space shrinks");
        var leaves = Swarm.Often(Choose, "the client leaves");
        machine.Host.Post(() => server.Replica.Background.Run(_ => shrinks && CanBeginAtOnce(machine, server)
            ? ShrinkAsync(machine, server)
            : ReadAsync(server, leaves)));
    }

    private static bool CanBeginAtOnce(Machine machine, KvServer server) =>
        machine.Size.SpareBytes > 0 && machine.Host.DiskFaults.CapacityBytes == long.MaxValue
        && server.Replica is { IsStopped: false, State.IsConsistent: true, Owner.Difference: null }
        && server.Replica.Snapshots is { IsSaving: false, CanSaveChanges: true };

    /// <summary>
    /// Lets the backup's snapshot begin on an ample disk, and then takes the free space away. A routine snapshot must
    /// need no more room afterwards than before.
    /// </summary>
    private async Task ShrinkAsync(Machine machine, KvServer server)
    {
        var snapshots = server.Replica.Snapshots;
        var newest = snapshots.Newest;
        var state = server.StateMachine.State;
        var wasCatchingUp = snapshots.CatchUp.IsRunning;
        machine.Size.LeaveFree(AmpleBytes);
        var saving = snapshots.TakeOptionalAsync();
        machine.Size.LeaveFree(server.StateMachine.StateBytes / 8);
        try
        {
            await saving;
        }
        catch (DiskFullException)
        {
            cluster.Situations.Reach(Situation.BackupRefused);
            // A class is always saved whole, and the leader's snapshot has its own files.
            var hasOtherCause = state.Class.IsUsed || snapshots.Newest != newest || server.StateMachine.State != state;
            // The end of a catch-up makes a snapshot due that the replica has put off.
            hasOtherCause |= wasCatchingUp && !snapshots.CatchUp.IsRunning;
            if (!snapshots.CanSaveChanges && !hasOtherCause)
                World.Fail(Property, $"{machine.Host} must save the whole state of {server.Group} next time");
        }
    }

    /// <summary>
    /// Reads the beginning, and the end unless the client leaves. The operator's backups check the content.
    /// </summary>
    private async Task ReadAsync(KvServer server, bool leaves)
    {
        var replica = server.Replica;
        var wanted = new SnapshotId(replica.Applied, Term.Zero);
        var offset = 0L;
        try
        {
            while (wanted.Index > LogIndex.Zero && replica is { IsStopped: false, Owner.Difference: null })
            {
                if (await replica.Backups.ReadAsync(new(wanted, offset)) is not { } chunk)
                {
                    await Task.Delay(configuration.ElectionTimeout / 4, server.Node.Time);
                    continue;
                }

                if (leaves || chunk.Offset + chunk.Data.Length == chunk.TotalBytes)
                    return;
                wanted = chunk.Snapshot;
                offset = chunk.TotalBytes;
            }
        }
        catch (DiskFullException)
        {
            cluster.Situations.Reach(Situation.BackupRefused);
        }
    }
}
