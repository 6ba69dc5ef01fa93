using RaftKv.Consensus;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Strikes at the end of a turn in which a node has begun to wait. The nth wait of a kind has an nth of the first one's
/// chance, so that rare waits get nearly as many faults as heartbeats do.
/// </summary>
internal sealed class WaitFaults(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients, MembershipFaults membership)
    : FaultInjector(world, Concern.Crash, lane: 8)
{
    private readonly PlatformWaits _waits = new();
    private readonly IDecisions _aim = world.Decisions.Stream(Concern.Crash, lane: 9);
    private readonly TimeSpan _timeout = configuration.ElectionTimeout;
    private (Term Term, LogIndex Index) _lastEntry;
    private object? _target;
    private TimeSpan _pausesUntil;

    public override void Start()
    {
        if (configuration.ClusterFaults.WaitsPerFault == 0)
            return;
        // At first, all waits are new.
        _pausesUntil = World.Now + _aim.Exponential("first aim", _timeout * 2);
        World.Scheduler.WaitBegins += Aim;
        World.Scheduler.CallbackEnded += _ => EndTurn();
    }

    /// <summary>The machine whose turn it is; null if no fault may hit it.</summary>
    private Machine? Running()
    {
        for (var position = 0; !IsStopped && position < cluster.Hosts.Count; position++)
        {
            if (cluster.Hosts[position].Index == World.Scheduler.Current?.Index)
                return cluster.Machines[position];
        }

        return null;
    }

    private void Aim(object awaited)
    {
        if (Running() is not { } machine)
            return;
        var odds = (long)_waits.Count(machine, awaited) * configuration.ClusterFaults.WaitsPerFault;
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
        _pausesUntil = World.Now + _aim.Exponential("next aim", _timeout * 2);
        if (machine.Host.IsRunning)
            Begin(() => Strike(machine.Host, awaited));
    }

    private void Strike(SimNode host, string awaited)
    {
        var length = Choose.Exponential("length", _timeout * 1.5);
        switch (Choose.Choose("fault", 6))
        {
            case 0:
                Tell("its power fails");
                host.Crash(isPowerLoss: true);
                Later(length, host.StartIfDown);
                break;
            case 1 when cluster.Leader(Choose) is { Host: var leader }:
                Tell("the leader is cut off");
                cluster.SetLinks(leader, isUp: false);
                Later(length + _timeout, () => cluster.Reconnect(leader));
                break;
            case 2 when cluster.Leader(Choose) is { Host: var leader, Server: { } server }:
                Tell("the leader is told to hand over");
                leader.Post(() => _ = server.Replica.TransferAsync());
                Prolong(host, leader);
                break;
            case 3 or 4 when configuration.ClusterFaults.MembershipEvery > TimeSpan.Zero:
                Tell("the members change");
                membership.Change(Choose);
                Prolong(host, cluster.Leader(Choose)?.Host);
                break;
            default:
                Tell("its callers leave");
                cluster.Waits.Record(host, InterruptionKind.LostCaller);
                clients.CancelCalls(host);
                foreach (var client in World.Nodes.Except(cluster.Hosts))
                    World.Network.BreakConnections(host.Index, client.Index);
                break;
        }

        void Tell(string fault) => World.Scheduler.Record(
            null, TraceKind.Fault, host.Index, 0, $"while {host} waits for {awaited}, {fault}");
    }

    /// <summary>A follower's wait would be over before the leader's news arrives.</summary>
    private void Prolong(SimNode host, SimNode? leader)
    {
        if (host == leader || host.IsPaused)
            return;
        host.Pause();
        Later((configuration.Faults.Latency + configuration.Faults.FlushLatency) * 6, host.Resume);
    }
}
