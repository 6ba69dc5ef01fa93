using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Cuts the links between hosts, including those of clients. A partition isolates one server or separates two sides.
/// With a bridge, one server still reaches both sides. Some partitions lose one direction only. Other faults hold the
/// traffic of some links back, and it arrives later all at once.
/// </summary>
internal sealed class PartitionFaults(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    : RepeatingFaults(world, settings.PartitionEvery, Lanes.Partitions)
{
    protected override void Strike()
    {
        World.Network.Heal();
        var oneWay = Choose.Choose("one way", 4) == 3;
        switch (Choose.Choose("shape", 4))
        {
            case 0:
                Isolate(oneWay);
                break;
            case 1:
                Split(oneWay, bridge: null);
                break;
            case 2:
                Split(oneWay, bridge: RandomServer());
                break;
            default:
                HoldLinks();
                break;
        }

        Later(Choose.Exponential("partition", settings.TimeScale * 4), World.Network.Heal);
    }

    private void Isolate(bool oneWay)
    {
        int[] alone = [RandomServer()];
        var others = Hosts().Except(alone).ToArray();
        if (oneWay && Choose.Choose("deaf or mute", 2) == 1)
            World.Network.Partition(others, alone, isOneWay: true);
        else
            World.Network.Partition(alone, others, oneWay);
    }

    private void Split(bool oneWay, int? bridge)
    {
        var sides = Hosts().Where(host => host != bridge).ToLookup(_ => Choose.Choose("side", 2));
        if (sides.Count < 2)
            Isolate(oneWay);
        else
            World.Network.Partition([.. sides[0]], [.. sides[1]], oneWay);
    }

    private void HoldLinks()
    {
        var server = RandomServer();
        var others = Hosts().Where(host => host != server && Choose.Choose("hold", 2) == 1).ToArray();
        foreach (var host in others)
        {
            World.Network.Link(server, host).Hold();
            World.Network.Link(host, server).Hold();
        }

        if (!World.Trace.IsRecording)
            return;
        var names = string.Join(' ', others.Select(host => World.Nodes[host].Name));
        World.Scheduler.Remark(null, TraceKind.Fault, others.Length == 0
            ? "a new partition hits no link"
            : $"messages between {World.Nodes[server].Name} and {names} are held back");
    }

    private int RandomServer() => servers[Choose.Choose("server", servers.Count)].Index;

    private IEnumerable<int> Hosts() => World.Nodes.Select(node => node.Index);
}
