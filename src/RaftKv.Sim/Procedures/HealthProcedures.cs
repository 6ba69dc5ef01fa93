using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>One fault at a time in a calm cluster. The check that the manual names for it must fail.</summary>
internal sealed class HealthProcedures(Site site)
{
    private HealthWatch Health => site.Health;

    public bool ProvokeFailure()
    {
        site.Stabilize();
        var cluster = site.Cluster;
        var node = site.Pick(cluster.Nodes.Where(KnownCluster.IsVoter).ToArray());
        var hasPeers = node.Server!.Replica.Raft.Configuration.Voters.Count > 1;
        Health.IsQuiet = true;
        switch (site.Choose.Choose("drill", 5))
        {
            case 0 when hasPeers:
                Isolate(node);
                break;
            case 1 when hasPeers && cluster.Shards == 0:
                HangOtherDisks(cluster.LeaderOf(0)!.Value.Machine);
                break;
            case 2:
                site.Say($"finds that the disk of {node.Address} hangs");
                Hang([node], () => Health.RequireFailure(node, "disk", "its disk hangs"));
                break;
            case 3:
                Pause(node);
                break;
            default:
                ExpireCertificate(node);
                break;
        }

        Health.IsQuiet = false;
        new StatusProcedures(site).Outage();
        return true;
    }

    private void Isolate(Machine node) => site.DelayMessagesTo(node, () =>
    {
        site.World.Sleep(HealthCheck.Timeout);
        Health.RequireFailure(node, "linearizable_read", "it hears no other node");
        Promise.Health.Require(Health.Live(node).IsHealthy, $"{node.Address} is not alive without the others");
    });

    private void HangOtherDisks(Machine leader)
    {
        site.Say($"finds that all disks but that of {leader.Address} hang");
        Hang([.. site.Cluster.Nodes.Where(node => node != leader)], () =>
        {
            if (leader.Server!.Replica.Raft is var raft && raft.LastIndex > raft.CommitIndex)
                Health.RequireFailure(leader, "commit", "no other node can store its entries");
        });
    }

    private void Hang(Machine[] nodes, Action check)
    {
        var end = site.World.Now + (HealthCheck.Timeout * 2.2);
        foreach (var node in nodes)
            node.Host.DiskFaults.HangsUntilTicks = end.Ticks;
        site.World.Sleep(HealthCheck.Timeout * 1.1);
        check();
        if (end > site.World.Now)
            site.World.Sleep(end - site.World.Now);
    }

    private void Pause(Machine node)
    {
        // The end of a stalled turn would end this pause, too.
        site.World.Await($"the end of a stall of {node.Address}", () => !node.Host.IsPaused);
        site.Say($"finds that {node.Address} stands still");
        node.Host.Pause();
        Promise.Health.Require(!Health.Live(node).IsHealthy, $"{node.Address} is alive although it stands still");
        Health.RequireFailure(node, "loop", "it stands still");
        node.Host.Resume();
    }

    private void ExpireCertificate(Machine node)
    {
        site.Say($"lets the certificate of {node.Address} expire");
        var (health, now) = (node.Server!.Node.Health, node.Host.Time.GetUtcNow());
        // A client may have raised an alarm, or the node may still wait for one of its shards.
        var faults = health.Faults.Count;
        foreach (var days in (int[])[365, 1])
        {
            health.Certificate = () => new CertificateExpiry("node.crt", now.AddDays(days));
            Promise.Health.Require(
                health.Faults.Count == faults && health.Warnings.Count == (days == 1 ? 1 : 0),
                $"{days} days before the end of its certificate, {node.Address} has {health.Warnings.Count} warnings "
                + $"and {health.Faults.Count} faults");
        }

        health.Certificate = () => new CertificateExpiry("node.crt", now.AddSeconds(-1));
        Health.RequireFailure(node, NodeHealth.Certificates, "it has expired");
        Promise.Health.Require(Health.Status() is not null, "`client status` passes with an expired certificate");
        health.Certificate = static () => null;
    }
}
