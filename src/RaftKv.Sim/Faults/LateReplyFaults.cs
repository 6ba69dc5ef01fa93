using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes a server lead twice, and holds a follower's replies to the first leadership back until the second one. A new
/// leader is cut off together with one follower, which alone gets its entries. The others elect another leader, which
/// replaces these entries and hands over to the first. Now the replies arrive. If the leader took them for answers to
/// its present requests, it would count entries that the follower does not have.
/// </summary>
internal sealed class LateReplyFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.LateReplies)
{
    private NodeId _leader;
    private NodeId _follower;

    public override void Start()
    {
        if (configuration.ClusterFaults.HoldsReplies)
            cluster.Checks.Elected += leader => Begin(() => Later(default, () => OnElected(leader)));
    }

    private void OnElected(NodeId elected)
    {
        if (_leader == NodeId.None)
        {
            Separate(elected);
        }
        else if (_leader == elected)
        {
            cluster.Checks.Situations.Reach(Situation.RepliesToEarlierLeadership);
            End();
        }
        else
        {
            ReturnTo(_leader, successor: elected);
        }
    }

    private void Separate(NodeId leader)
    {
        var follower = new NodeId(1 + Choose.Choose("follower", cluster.Hosts.Count));
        if (follower == leader)
            return;
        (_leader, _follower) = (leader, follower);
        cluster.SetLinks(HostOf(leader), isUp: false, kept: HostOf(follower));
        cluster.SetLinks(HostOf(follower), isUp: false, kept: HostOf(leader));
        World.Network.Link(HostOf(follower).Index, HostOf(leader).Index).Hold();
        Later(configuration.ElectionTimeout * 20, () =>
        {
            if ((_leader, _follower) == (leader, follower))
                End();
        });
    }

    /// <summary>Connects the first leader again, and asks its successor to hand over to it.</summary>
    private void ReturnTo(NodeId leader, NodeId successor)
    {
        cluster.Reconnect(HostOf(leader), kept: HostOf(_follower));
        // The first leader needs the successor's log before it can take over, so one request may not be enough.
        for (var attempt = 1; attempt <= 4; attempt++)
            Later(configuration.ElectionTimeout * attempt, () =>
            {
                if (_leader == leader && HostOf(successor).IsRunning
                    && cluster.ServerOn(successor.Value - 1) is { } server)
                    HostOf(successor).Post(() => _ = server.Replica.TransferAsync(leader));
            });
    }

    private void End()
    {
        World.Network.Link(HostOf(_follower).Index, HostOf(_leader).Index).Release();
        cluster.Reconnect(HostOf(_leader), kept: HostOf(_follower));
        cluster.Reconnect(HostOf(_follower), kept: HostOf(_leader));
        (_leader, _follower) = (NodeId.None, NodeId.None);
    }

    private SimNode HostOf(NodeId server) => cluster.Hosts[server.Value - 1];
}
