using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Faults that look like the end of the leader's process, and the real thing. A firewall breaks the connections of some
/// followers to the leader, and may refuse new ones, while the leader lives and answers reads. The seed has no other
/// faults, so the checks can say who must lead afterwards, and how soon.
/// </summary>
internal sealed class RefusalFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.Refusals)
{
    private readonly TimeSpan _timeout = configuration.ElectionTimeout;

    public override void Start()
    {
        if (configuration.ClusterFaults.RefusesConnections)
            StrikeAfter(_timeout * 2);
    }

    /// <summary>The pause lets the cluster recover from the last fault, and open its connections again.</summary>
    private void StrikeAfter(TimeSpan pause) => Later(pause, () =>
    {
        Begin(Strike);
        StrikeAfter(_timeout * 6);
    });

    private void Strike()
    {
        if (cluster.Leader(Choose) is not { } machine || !Everybody(raft => raft.Leader == machine.Member.Id))
            return;
        var leader = machine.Host;
        SimNode[] followers = [.. cluster.Hosts.Where(host => host != leader).OrderBy(_ => Choose.Bits("order"))];
        switch (Choose.Choose("fault", 5))
        {
            case 0:
                Disturb(leader, followers, refuses: false);
                DemandSameLeader($"all connections of {leader} broke, and could be opened again");
                break;
            case 1:
                Disturb(leader, followers[..(followers.Length / 2)], refuses: true);
                DemandSameLeader($"only a minority was refused by {leader}");
                break;
            case 2:
                // The leader keeps its lease, if it takes one, and the read probes ask it.
                Disturb(leader, followers, refuses: true);
                foreach (var follower in followers)
                    World.Network.Link(leader.Index, follower.Index).Refuses = true;
                DemandWaiting(machine);
                break;
            case 3:
                // The followers forget that they have answered the leader, which still holds its lease.
                cluster.SetLinks(leader, isUp: false);
                Array.ForEach(followers, Restart);
                Later(_timeout * 2, () => cluster.Reconnect(leader));
                break;
            default:
                DemandWaiting(machine);
                Kill(leader);
                break;
        }
    }

    private static void Restart(SimNode host)
    {
        host.Crash(isPowerLoss: false);
        host.Start();
    }

    private bool Everybody(Func<Raft, bool> holds) => Enumerable.Range(0, cluster.Hosts.Count)
        .All(host => cluster.ServerOn(host) is { } one && holds(one.Replica.Raft));

    private void Disturb(SimNode leader, SimNode[] followers, bool refuses)
    {
        World.Scheduler.Record(null, TraceKind.Fault, leader.Index, followers.Length,
            $"{string.Join(", ", followers.AsEnumerable())} lose their connections to {leader}"
            + $"{(refuses ? ", and are refused" : "")}");
        foreach (var follower in followers)
        {
            World.Network.Link(follower.Index, leader.Index).Refuses = refuses;
            World.Network.BreakConnections(follower.Index, leader.Index);
        }

        Later(_timeout * 2, World.Network.Heal);
    }

    private void DemandSameLeader(string fault)
    {
        if (!Everybody(raft => raft.Options.CheckQuorum))
            return;
        var terms = cluster.Checks.LedTerms;
        Later(_timeout * 2, () =>
        {
            if (cluster.Checks.LedTerms != terms)
                World.Fail("a leader that a majority hears stays", $"another leader was elected after {fault}");
        });
    }

    /// <summary>A leader that takes leases, or is too old to say that it takes none, must be waited for.</summary>
    private void DemandWaiting(Machine machine)
    {
        var leader = machine.Member.Id;
        var raft = machine.Options.Replica.Raft;
        var terms = cluster.Checks.LedTerms;
        if (!raft.LeaseReads)
            return;
        Later((_timeout - raft.HeartbeatInterval) / 2, () =>
        {
            if (cluster.Checks.LedTerms > terms)
                World.Fail("a lease is waited for", $"{leader} may hold a lease, but was replaced without a time-out");
        });
    }

    private void Kill(SimNode leader)
    {
        var terms = cluster.Checks.LedTerms;
        var mayHurry = Everybody(raft => raft.Options.CheckQuorum);
        leader.Crash(isPowerLoss: false);
        Later(_timeout * 2, leader.Start);
        if (!mayHurry || configuration.Raft.LeaseReads)
            return;
        // No election time-out has ended by then. A split vote needs one, so a candidate is enough.
        Later(_timeout / 2, () =>
        {
            if (cluster.Checks.LedTerms > terms)
                cluster.Checks.Situations.Reach(Checks.Situation.ElectedWithoutTimeout);
            else if (!Enumerable.Range(0, cluster.Hosts.Count).Any(IsCandidate))
                World.Fail("a dead leader is replaced at once", $"{leader} died half an election time-out ago");
        });

        bool IsCandidate(int host) => cluster.ServerOn(host)?.Replica.Raft.Role == Role.Candidate;
    }
}
