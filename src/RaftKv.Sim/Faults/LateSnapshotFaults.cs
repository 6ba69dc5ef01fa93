using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes a leader send a snapshot to a follower that has later entries, with a change of members. The follower's
/// replies are lost while the leader compacts its log and changes the members. Then the follower restarts, which makes
/// it forget what is committed, and misses an entry. So the leader goes back to the last entry that was acknowledged.
/// </summary>
internal sealed class LateSnapshotFaults(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, MembershipFaults membership)
    : RepeatingFaults(world, configuration.ClusterFaults.LateSnapshotEvery, Lanes.Cluster.LateSnapshots)
{
    private const int MostSteps = 10;

    private bool _isStriking;

    private TimeSpan Step => (configuration.Faults.Latency + configuration.Faults.FlushLatency) * 5;

    protected override void Strike()
    {
        if (_isStriking || cluster.Leader(Choose) is not { Server: { } server } leader)
            return;
        var followers = cluster.Machines.Where(each => each != leader && CanFallBehind(each, server)).ToArray();
        if (followers.Length == 0)
            return;
        var follower = Choose.One(followers).Host;
        _isStriking = true;
        World.Scheduler.Record(
            null, TraceKind.Fault, follower.Index, 0, $"{leader.Host} compacts its log, and does not hear {follower}");
        World.Network.Link(follower.Index, leader.Host.Index).IsUp = false;
        Compact(new Pair(leader, server, follower), server.Replica.Raft.LastIndex, MostSteps);
    }

    private static bool CanFallBehind(Machine machine, KvServer leader) => machine.Server?.Replica.Raft is { } raft
        && leader.Replica.Raft.Configuration.Find(raft.Id) is not null && Overtaking.IsPossible(raft);

    private void Compact(Pair pair, LogIndex acknowledged, int steps)
    {
        if (steps > 0 && pair.Server.Replica.Raft.Log.BaseIndex <= acknowledged)
        {
            var trailing = pair.Leader.Options.Replica.TrailingEntries;
            pair.Server.Node.Loop.Post(_ => Overtaking.DropLog(pair.Server, acknowledged, trailing), null);
            Later(Step, () => Compact(pair, acknowledged, steps - 1));
            return;
        }

        membership.Change(Choose);
        Later(Step, () => Restart(pair));
    }

    private void Restart(Pair pair)
    {
        if (pair.Follower.IsRunning)
            pair.Follower.Crash(isPowerLoss: false);
        pair.Server.Node.Loop.Post(_ => Overtaking.AppendFiller(pair.Server), null);
        Later(Step, () =>
        {
            cluster.Reconnect(pair.Follower);
            pair.Follower.StartIfDown();
            _isStriking = false;
        });
    }

    private sealed record Pair(Machine Leader, KvServer Server, SimNode Follower);
}
