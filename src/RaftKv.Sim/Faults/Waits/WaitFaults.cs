using RaftKv.Consensus;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Strikes at the end of a turn in which a node has begun to wait for its platform. The nth wait of a kind has an nth
/// of the first one's chance, so that rare waits get nearly as many faults as heartbeats do.
/// </summary>
internal sealed class WaitFaults(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients, MembershipFaults membership)
    : InterruptingFaults(world, cluster, configuration, clients, Lanes.Cluster.WaitFaults)
{
    private readonly PlatformWaits _waits = new();
    private readonly IDecisions _aim = world.Decisions.Stream(Lanes.Cluster.WaitAims);
    private (Term Term, LogIndex Index) _lastEntry;
    private object? _target;
    private TimeSpan _pausesUntil;

    public override void Start()
    {
        if (Configuration.ClusterFaults.WaitsPerFault == 0)
            return;
        // At first, all waits are new.
        _pausesUntil = World.Now + _aim.Exponential("first aim", Timeout * 2);
        World.Scheduler.WaitBegins += Aim;
        World.Scheduler.CallbackEnded += _ => EndTurn();
    }

    /// <summary>The machine whose turn it is; null if no fault may hit it.</summary>
    private Machine? Running()
    {
        for (var position = 0; !IsStopped && position < Cluster.Hosts.Count; position++)
        {
            if (Cluster.Hosts[position].Index == World.Scheduler.Current?.Index)
                return Cluster.Machines[position];
        }

        return null;
    }

    private void Aim(object awaited)
    {
        if (Running() is not { } machine)
            return;
        var odds = (long)_waits.Count(machine, awaited) * Configuration.ClusterFaults.WaitsPerFault;
        if (World.Now >= _pausesUntil && _aim.Choose("aim", (int)Math.Min(odds, int.MaxValue)) == 0)
            _target = awaited;
    }

    private void EndTurn()
    {
        if (Running() is not { } machine)
            return;
        if (machine.Server?.Replica.Raft is { Role: Role.Leader } raft && raft.LastIndex > raft.CommitIndex
            && _lastEntry != (raft.Term, raft.LastIndex))
        {
            _lastEntry = (raft.Term, raft.LastIndex);
            Aim(raft.Log[raft.LastIndex]);
        }

        if (_target is not null)
            StrikeNow(machine, PlatformWaits.Describe(_target));
        _target = null;
    }

    private void StrikeNow(Machine machine, string awaited)
    {
        // The cluster needs time between these faults, or it would never get to its rare waits.
        _pausesUntil = World.Now + _aim.Exponential("next aim", Timeout * 2);
        if (machine.Host.IsRunning)
            Begin(() => Strike(machine.Host, awaited));
    }

    private void Strike(SimNode host, string awaited)
    {
        var length = Choose.Exponential("length", Timeout * 1.5);
        switch (Choose.Choose("fault", 6))
        {
            case 0:
                Tell(host, awaited, "its power fails");
                CutPower(host, length);
                break;
            case 1 when Cluster.Leader(Choose) is { Host: var leader }:
                Tell(host, awaited, "the leader is cut off");
                CutOff(leader, length);
                break;
            case 2 when Cluster.Leader(Choose) is { Host: var leader, Server: { } server }:
                Tell(host, awaited, "the leader is told to hand over");
                leader.Post(() => _ = server.Replica.TransferAsync());
                Prolong(host, leader);
                break;
            case 3 or 4 when Configuration.ClusterFaults.MembershipEvery > TimeSpan.Zero:
                Tell(host, awaited, "the members change");
                membership.Change(Choose);
                Prolong(host, Cluster.Leader(Choose)?.Host);
                break;
            default:
                Tell(host, awaited, "its callers leave");
                LoseCallers(host);
                break;
        }
    }
}
