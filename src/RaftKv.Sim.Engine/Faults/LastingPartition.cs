using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Takes links of a minority of the servers down, in one direction or both, but none within the majority. So the
/// majority can elect a leader and serve clients, whatever the other servers hear or send.
/// </summary>
internal static class LastingPartition
{
    /// <summary>Takes random links between the servers of the store down.</summary>
    public static void Begin(SimWorld world, IReadOnlyList<SimNode> servers)
    {
        var choose = world.Decisions.Stream(Lanes.Cluster.LastingPartition);
        CutSomeLinks(world, servers, DrawMajority(servers, choose), choose);
    }

    /// <summary>Draws the shape of the partition, too, and whether it includes the links to clients.</summary>
    /// <param name="world">The world.</param>
    /// <param name="servers">The servers.</param>
    /// <param name="isTotal">True if nothing may pass between the minority and the majority.</param>
    /// <param name="choose">The choices of this partition.</param>
    /// <returns>The majority.</returns>
    public static SimNode[] Begin(SimWorld world, IReadOnlyList<SimNode> servers, bool isTotal, IDecisions choose)
    {
        var majority = DrawMajority(servers, choose);
        SimNode[] minority = [.. servers.Except(majority)];
        // A client may still reach a server that is cut off from the others, and must then give it up by itself.
        SimNode[] others = choose.Choose("clients", 2) == 1 ? [.. world.Nodes.Except(minority)] : majority;
        switch (isTotal ? 0 : choose.Choose("shape", 4))
        {
            case 0:
                world.Partition(minority, others);
                break;
            case 1:
                world.Partition(minority, others, isOneWay: true);
                break;
            case 2:
                world.Partition(others, minority, isOneWay: true);
                break;
            default:
                CutSomeLinks(world, servers, majority, choose);
                break;
        }

        return majority;
    }

    private static SimNode[] DrawMajority(IReadOnlyList<SimNode> servers, IDecisions choose)
    {
        var first = choose.Choose("majority", servers.Count);
        return [.. servers.Where((_, index) => (index - first + servers.Count) % servers.Count <= servers.Count / 2)];
    }

    private static void CutSomeLinks(
        SimWorld world, IReadOnlyList<SimNode> servers, SimNode[] majority, IDecisions choose)
    {
        foreach (var one in servers)
        {
            foreach (var other in servers.Where(other => other != one))
            {
                if (!(majority.Contains(one) && majority.Contains(other)) && choose.Choose("lost link", 2) == 1)
                    world.Partition([one], [other], isOneWay: true);
            }
        }
    }
}
