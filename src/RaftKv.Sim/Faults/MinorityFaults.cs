using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Hits a fixed minority of the voters, and the learner, in rounds. One victim gets the leadership first, and often
/// again during its fault. Most faults outlast the limit of a wait, or their repair would hide an outage.
/// </summary>
internal sealed class MinorityFaults(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, AvailabilityCheck steady)
    : FaultInjector(world, Lanes.Cluster.MinorityFaults)
{
    // In election timeouts.
    public const int Duration = FirstRoundAt + (Rounds * RoundLength);
    private const int FirstRoundAt = 2;
    private const int RoundLength = 21;
    private const int LongFault = 18;

    private const int Rounds = 2;

    private readonly List<Machine> _narrow = [];

    /// <summary>The victims that are given the leadership again while they have long links.</summary>
    private readonly List<Machine> _distantSuccessors = [];
    private bool _hasHit;

    /// <summary>The voters that faults hit. A reduction may have left fewer servers than the seed has drawn.</summary>
    public IEnumerable<Machine> Victims =>
        cluster.Machines.Take(Math.Min(configuration.Availability!.FaultyVoters, (configuration.Nodes - 1) / 2));

    private TimeSpan Timeout => configuration.ElectionTimeout;

    public override void Start()
    {
        steady.Excuse(() => _narrow.Exists(machine => KnownCluster.ServersOf(machine).Any(Leads)), TimeSpan.MaxValue);
        // The seed orders this transfer. Its election and the end of its term take several of the long round trips.
        steady.Excuse(() => _distantSuccessors.Exists(TakesOver), limit: Timeout * AvailabilityCheck.LimitInTimeouts);
        // The first call also waits for the founding of the cluster, which may last until the first fault.
        steady.Excuse(() => steady.Served == 0 && !_hasHit, limit: Timeout * (FirstRoundAt + 1));
        for (var round = 0; round < Rounds; round++)
        {
            var isLast = round == Rounds - 1;
            Later(Timeout * (FirstRoundAt + (round * RoundLength)), () => BeginRound(isLast));
        }
    }

    private static bool Leads(KvServer server) => server.Replica is { IsStopped: false, Raft.Role: Role.Leader };

    private bool TakesOver(Machine victim) => KnownCluster.ServersOf(victim).Any(voter =>
        Leads(voter) || voter.Replica.Raft is { IsTransfer: true, Role: Role.Candidate }
        || cluster.Machines.SelectMany(KnownCluster.ServersOf).Any(
            other => other.Group == voter.Group && other.Replica.Raft.Successor == voter.Replica.Raft.Id));

    private void BeginRound(bool isLast)
    {
        _distantSuccessors.Clear();
        foreach (var victim in Victims)
        {
            Begin(() =>
            {
                if (Choose.Choose("leads", 8) > 0)
                    GiveLeadership(victim);
                Later(Choose.Between("delay", TimeSpan.Zero, Timeout), () => Hit(victim, isLast));
            });
        }

        if (configuration.ClusterFaults.HasLearner && cluster.Machines.Count > configuration.Nodes
            && Choose.Choose("learner", 3) == 1)
            Begin(() => Hit(cluster.Machines[configuration.Nodes], isLast));
    }

    private void GiveLeadership(Machine victim)
    {
        foreach (var successor in KnownCluster.ServersOf(victim))
        {
            if (cluster.Current.LeaderOf(successor.Group.Value) is not var (machine, _))
                continue;
            var leader = KnownCluster.ServersOf(machine).First(server => server.Group == successor.Group);
            machine.Host.Post(() => _ = leader.Replica.TransferAsync(successor.Replica.Raft.Id));
        }
    }

    private void Hit(Machine victim, bool isLast)
    {
        // Raft cannot see these two faults, so they need rules of their own, and get more seeds.
        List<Sickness> faults =
            [.. Enum.GetValues<Sickness>(), Sickness.DiskHangs, Sickness.AppliesNothing, Sickness.AppliesNothing];
        // The backlog of a narrow link would outlast its round.
        if (!isLast)
            faults.Remove(Sickness.NarrowLinks);
        var fault = faults[Choose.Choose("fault", faults.Count)];
        var length = Timeout * (Choose.Choose("length", 8) == 0 ? 1 : LongFault);
        if (KnownCluster.ServersOf(victim).Any(Leads))
            cluster.Situations.Reach(Situation.LeaderOfHealthyMajorityFails);
        _hasHit = true;
        if (fault == Sickness.NarrowLinks)
            _narrow.Add(victim);
        Later(length, new SickMembers(World, cluster.Hosts, Timeout).Begin(victim, fault, length, Choose));
        if (Swarm.Often(Choose, "leads again"))
            GiveLeadershipAgain(victim, fault, steady.Served);
    }

    /// <summary>Waits until the cluster serves, so that one call does not have to outlast two failovers.</summary>
    private void GiveLeadershipAgain(Machine victim, Sickness fault, int servedBefore) => Later(Timeout / 4, () =>
    {
        if (steady.Served <= servedBefore + 2 || steady.IsWaiting)
        {
            GiveLeadershipAgain(victim, fault, servedBefore);
            return;
        }

        if (fault == Sickness.LongLinks)
            _distantSuccessors.Add(victim);
        GiveLeadership(victim);
    });
}
