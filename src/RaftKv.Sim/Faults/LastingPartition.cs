using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Takes random links between servers down, in one direction or both, but none within a majority. So the majority can
/// elect a leader and serve clients, whatever the other servers hear or send.
/// </summary>
internal static class LastingPartition
{
    public static void Begin(SimWorld world, IReadOnlyList<SimNode> servers)
    {
        var choose = world.Decisions.Stream(Lanes.Cluster.LastingPartition);
        var first = choose.Choose("majority", servers.Count);
        bool IsInMajority(int server) => (server - first + servers.Count) % servers.Count <= servers.Count / 2;
        for (var one = 0; one < servers.Count; one++)
        {
            for (var other = 0; other < servers.Count; other++)
            {
                if (one != other && !(IsInMajority(one) && IsInMajority(other)) && choose.Choose("lost link", 2) == 1)
                    world.Network.Partition([servers[one].Index], [servers[other].Index], isOneWay: true);
            }
        }
    }
}
