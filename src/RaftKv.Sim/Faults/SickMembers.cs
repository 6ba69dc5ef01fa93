using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;

namespace RaftKv.Sim.Faults;

/// <summary>Makes a member sick. Only its links to the other members suffer, so its clients still reach it.</summary>
/// <param name="world">The world.</param>
/// <param name="members">The hosts of all members.</param>
/// <param name="timeout">Their election timeout.</param>
internal sealed class SickMembers(SimWorld world, IReadOnlyList<SimNode> members, TimeSpan timeout)
{
    private const int NarrowBytesPerTimeout = 2000;

    /// <summary>The conditions of a link without a fault.</summary>
    public LinkConditions HealthyLink { get; init; } = world.Network.Options.Conditions;

    /// <summary>Begins a fault. Those of a disk or a state machine end after a time by themselves.</summary>
    /// <returns>Ends any other fault.</returns>
    public Action Begin(Machine victim, Sickness sickness, TimeSpan length, IDecisions choose)
    {
        var host = victim.Host;
        world.Scheduler.Record(
            null, TraceKind.Fault, host.Index, (int)sickness,
            $"{host} has the fault {sickness} for {Seconds.Duration(length)}");
        switch (sickness)
        {
            case Sickness.Crash or Sickness.PowerLoss:
                host.Crash(isPowerLoss: sickness == Sickness.PowerLoss);
                return host.StartIfDown;
            case Sickness.Pause:
                host.Pause();
                return host.Resume;
            case Sickness.DiskHangs:
                host.DiskFaults.HangsUntilTicks = (world.Now + length).Ticks;
                return static () => { };
            case Sickness.DiskFull:
                host.DiskFaults.CapacityBytes = victim.Disk.Volume.UsedBytes;
                return () => host.DiskFaults.CapacityBytes = long.MaxValue;
            case Sickness.AppliesNothing:
                HoldEntries(victim, world.Now + length);
                return static () => { };
            case Sickness.SlowReturn:
                return RestartSlowly(victim, world.Now + length);
            case Sickness.LongLinks:
                var latency = choose.Between("latency", timeout / 10, timeout);
                return SlowDown(host, HealthyLink with { LatencyLeast = latency });
            case Sickness.NarrowLinks:
                var rate = (int)(NarrowBytesPerTimeout / timeout.TotalSeconds);
                return SlowDown(host, HealthyLink with { BytesPerSecond = rate });
            default:
                foreach (var link in LinksOf(host).Where(link => IsLost(sickness, link.To == host.Index, choose)))
                    link.IsUp = false;
                return () => Reconnect(host);
        }
    }

    private static bool IsLost(Sickness sickness, bool isIncoming, IDecisions choose) => sickness switch
    {
        Sickness.Deaf => isIncoming,
        Sickness.Mute => !isIncoming,
        Sickness.SomeLinksDown => Swarm.Often(choose, "lost link"),
        _ => true,
    };

    private Action RestartSlowly(Machine victim, TimeSpan end)
    {
        victim.Serving += Hold;
        victim.Host.Crash(isPowerLoss: false);
        victim.Host.Start();
        return () => victim.Serving -= Hold;

        void Hold(StoreNode node, NodePlatform platform) => HoldEntries(victim, end);
    }

    private void HoldEntries(Machine victim, TimeSpan end)
    {
        if (end <= world.Now)
            return;
        foreach (var replica in KnownCluster.ServersOf(victim).Select(server => server.Replica))
        {
            replica.HoldEntries(() => world.Now >= end);
            world.After(end - world.Now, ((IReplicaLoop)replica).ScheduleTurn);
        }
    }

    private Action SlowDown(SimNode host, LinkConditions conditions)
    {
        Set(conditions);
        return () => Set(HealthyLink);

        void Set(LinkConditions wanted)
        {
            foreach (var link in LinksOf(host))
                link.Conditions = wanted;
        }
    }

    private void Reconnect(SimNode host)
    {
        foreach (var link in LinksOf(host))
            link.IsUp = true;
        world.Scheduler.Record(null, TraceKind.CutOff, host.Index, 1, $"{host} is back");
        // The old connections have lost bytes, and would be blocked until both ends give them up.
        foreach (var other in members)
            world.Network.BreakConnections(host.Index, other.Index);
    }

    private IEnumerable<Link> LinksOf(SimNode host)
    {
        foreach (var other in members.Where(each => each != host))
        {
            yield return world.Network.Link(host.Index, other.Index);
            yield return world.Network.Link(other.Index, host.Index);
        }
    }
}
