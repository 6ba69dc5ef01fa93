using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;

namespace RaftKv.Sim.Faults;

/// <summary>The faults of a <see cref="PlainCluster"/> that pass by themselves. They run on no node's loop.</summary>
internal sealed class Hiccups(SimWorld world, PlainCluster cluster)
{
    public const int NarrowBytesPerSecond = 10_000;

    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);

    /// <summary>Holds back all messages from and to some members, as a congested switch does.</summary>
    public void Silence(IEnumerable<Machine> members, TimeSpan length)
    {
        Link[] links = [.. members.SelectMany(LinksOf).Distinct()];
        Tell($"the links of {string.Join(", ", members.Select(member => member.Host))} are silent", length);
        Array.ForEach(links, link => link.Hold());
        world.Sleep(length);
        Array.ForEach(links, link => link.Release());
    }

    public void Pause(Machine member, TimeSpan length)
    {
        member.Host.Pause();
        world.Sleep(length);
        member.Host.Resume();
    }

    /// <summary>Stops some members in order, and starts them again. They apply nothing at first.</summary>
    public void Restart(IReadOnlyList<Machine> members, TimeSpan catchUp)
    {
        cluster.StopInOrder(members);
        world.Sleep(world.Choose.Between("downtime", _second / 10, _second / 2));
        foreach (var member in members)
        {
            member.Serving += Hold;
            member.Start(shards: 0, joins: false, cluster.Machines);
        }

        world.Await("the restart", () => members.All(member => member.Server?.Replica.Condition.HasServed == true));
        foreach (var member in members)
            member.Serving -= Hold;

        void Hold(StoreNode node, NodePlatform platform) => HoldEntries(node.Server, catchUp);
    }

    /// <summary>
    /// Lets all members stop at the same entry for some time. One that stopped earlier would withhold a change that
    /// others have, and must send its clients there.
    /// </summary>
    public void HoldAll(TimeSpan length)
    {
        Tell("all members apply nothing", length);
        var last = cluster.Machines.Max(member => member.Server!.Replica.Applied);
        foreach (var member in cluster.Machines)
            HoldEntries(member.Server!, length, after: last);
        world.Sleep(length);
    }

    /// <summary>Lets each entry take a second at a member, from now on and for some time.</summary>
    public void SlowDown(Machine member, TimeSpan length)
    {
        Tell($"{member.Host} applies slowly", length);
        var replica = member.Server!.Replica;
        var end = world.Now + length;
        (LogIndex Applied, TimeSpan Until) running = (replica.Applied.Previous, default);
        replica.HoldEntries(() =>
        {
            if (replica.Applied != running.Applied && world.Now < end)
            {
                running = (replica.Applied, world.Now + _second);
                world.After(_second, ((IReplicaLoop)replica).ScheduleTurn);
            }

            return world.Now >= running.Until;
        });
    }

    /// <summary>Narrows the links to a member, from now on and for some time.</summary>
    public void Narrow(Machine member, TimeSpan length)
    {
        Tell($"the links to {member.Host} are narrow", length);
        var wire = new SharedWire(world.Scheduler) { BytesPerSecond = NarrowBytesPerSecond };
        foreach (var link in LinksOf(member).Where(link => link.To == member.Host.Index))
        {
            link.Wire = wire;
            world.After(length, () => link.Wire = null);
        }
    }

    /// <summary>Lets a member apply nothing for some time.</summary>
    public void HoldEntries(KvServer server, TimeSpan length, LogIndex after = default)
    {
        var end = world.Now + length;
        server.Replica.HoldEntries(() => world.Now >= end || server.Replica.Applied < after);
        world.After(length, ((IReplicaLoop)server.Replica).ScheduleTurn);
    }

    private IEnumerable<Link> LinksOf(Machine member) =>
        from other in cluster.Hosts
        where other != member.Host
        from ends in new[] { (From: member.Host, To: other), (From: other, To: member.Host) }
        select world.Network.Link(ends.From.Index, ends.To.Index);

    private void Tell(string fault, TimeSpan length) =>
        world.Scheduler.Remark(null, TraceKind.Fault, $"{fault} for {Seconds.Duration(length)}");
}
