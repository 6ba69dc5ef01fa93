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
    private const int NarrowBytesPerTimeout = 2000;

    private readonly List<Machine> _narrow = [];
    private bool _hasHit;

    private enum Fault
    {
        Crash,
        PowerLoss,
        Pause,
        DiskHangs,
        AppliesNothing,
        CutOff,
        Deaf,
        Mute,
        SomeLinksDown,
        LongLinks,
        NarrowLinks,
    }

    /// <summary>The voters that faults hit. A reduction may have left fewer servers than the seed has drawn.</summary>
    public IEnumerable<Machine> Victims =>
        cluster.Machines.Take(Math.Min(configuration.Availability!.FaultyVoters, (configuration.Nodes - 1) / 2));

    private TimeSpan Timeout => configuration.ElectionTimeout;

    public override void Start()
    {
        steady.Excuse(() => _narrow.Exists(machine => KnownCluster.ServersOf(machine).Any(Leads)), TimeSpan.MaxValue);
        // The first call also waits for the founding of the cluster, which may last until the first fault.
        steady.Excuse(() => steady.Served == 0 && !_hasHit, limit: Timeout * (FirstRoundAt + 1));
        for (var round = 0; round < Rounds; round++)
        {
            var isLast = round == Rounds - 1;
            Later(Timeout * (FirstRoundAt + (round * RoundLength)), () => BeginRound(isLast));
        }
    }

    private static bool Leads(KvServer server) => server.Replica is { IsStopped: false, Raft.Role: Role.Leader };

    private void BeginRound(bool isLast)
    {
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
        List<Fault> faults = [.. Enum.GetValues<Fault>(), Fault.DiskHangs, Fault.AppliesNothing, Fault.AppliesNothing];
        // The backlog of a narrow link would outlast its round.
        if (!isLast)
            faults.Remove(Fault.NarrowLinks);
        var fault = faults[Choose.Choose("fault", faults.Count)];
        var length = Timeout * (Choose.Choose("length", 8) == 0 ? 1 : LongFault);
        World.Scheduler.Record(
            null, TraceKind.Fault, victim.Host.Index, (int)fault,
            $"{victim.Host} has the fault {fault} for {Seconds.Duration(length)}");
        if (KnownCluster.ServersOf(victim).Any(Leads))
            cluster.Situations.Reach(Situation.LeaderOfHealthyMajorityFails);
        _hasHit = true;
        Inject(fault, victim, length);
        if (Swarm.Often(Choose, "leads again"))
            GiveLeadershipAgain(victim, steady.Served);
    }

    /// <summary>Waits until the cluster serves, so that one call does not have to outlast two failovers.</summary>
    private void GiveLeadershipAgain(Machine victim, int servedBefore) => Later(Timeout / 4, () =>
    {
        if (steady.Served > servedBefore + 2 && !steady.IsWaiting)
            GiveLeadership(victim);
        else
            GiveLeadershipAgain(victim, servedBefore);
    });

    private void Inject(Fault fault, Machine victim, TimeSpan length)
    {
        var host = victim.Host;
        switch (fault)
        {
            case Fault.Crash or Fault.PowerLoss:
                host.Crash(isPowerLoss: fault == Fault.PowerLoss);
                Later(length, host.StartIfDown);
                break;
            case Fault.Pause:
                host.Pause();
                Later(length, host.Resume);
                break;
            case Fault.DiskHangs:
                host.DiskFaults.HangsUntilTicks = (World.Now + length).Ticks;
                break;
            case Fault.AppliesNothing:
                HoldEntries(victim, length);
                break;
            case Fault.LongLinks:
                var latency = Choose.Between("latency", Timeout / 10, Timeout);
                SetConditions(host, World.Network.Options.Conditions with { LatencyLeast = latency });
                Later(length, () => SetConditions(host, World.Network.Options.Conditions));
                break;
            case Fault.NarrowLinks:
                var rate = (int)(NarrowBytesPerTimeout / Timeout.TotalSeconds);
                SetConditions(host, World.Network.Options.Conditions with { BytesPerSecond = rate });
                _narrow.Add(victim);
                Later(length, () => SetConditions(host, World.Network.Options.Conditions));
                break;
            default:
                foreach (var link in LinksOf(host).Where(link => IsLost(fault, isIncoming: link.To == host.Index)))
                    link.IsUp = false;
                Later(length, () => cluster.Reconnect(host));
                break;
        }
    }

    private void HoldEntries(Machine victim, TimeSpan length)
    {
        var end = World.Now + length;
        foreach (var replica in KnownCluster.ServersOf(victim).Select(server => server.Replica))
        {
            replica.HoldEntries(() => World.Now >= end);
            EvenLater(length, ((IReplicaLoop)replica).ScheduleTurn);
        }
    }

    private bool IsLost(Fault fault, bool isIncoming) => fault switch
    {
        Fault.Deaf => isIncoming,
        Fault.Mute => !isIncoming,
        Fault.SomeLinksDown => Swarm.Often(Choose, "lost link"),
        _ => true,
    };

    private void SetConditions(SimNode host, LinkConditions conditions)
    {
        foreach (var link in LinksOf(host))
            link.Conditions = conditions;
    }

    private IEnumerable<Link> LinksOf(SimNode host)
    {
        foreach (var other in cluster.Hosts.Where(each => each != host))
        {
            yield return World.Network.Link(host.Index, other.Index);
            yield return World.Network.Link(other.Index, host.Index);
        }
    }
}
