using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>Lets the operator act at a bad time: while the logs have diverged, or while a member is starting.</summary>
internal sealed class UnrestProcedures(Site site)
{
    /// <summary>So many entries usually make the old leader's log the longest.</summary>
    private const int UncommittedEntries = 12;

    private Action? _end;

    /// <summary>Disturbs the cluster, and runs a procedure. The unrest ends by itself if that waits for it.</summary>
    public bool During(Func<bool> procedure)
    {
        if (site.Cluster.Nodes.Count < 3)
            return false;
        site.Settle();
        site.IsInUnrest = true;
        var end = site.Choose.Choose("diverged logs", 3) > 0 ? Diverge() : StartSlowly();
        _end = end;
        site.World.After(site.ElectionTimeout * 4, () => End(end));
        var hasRun = procedure();
        End(end);
        site.Settle();
        site.IsInUnrest = false;
        return hasRun;
    }

    private void End(Action end)
    {
        if (_end != end)
            return;
        _end = null;
        end();
    }

    /// <summary>Cuts a leader off with entries that no other node has, and waits while the others go on.</summary>
    private Action Diverge()
    {
        var cluster = site.Cluster;
        var node = cluster.LeaderOf(site.Pick(cluster.Stores.ToArray()))?.Machine ?? cluster.Nodes[0];
        site.Say($"acts while {node.Address} is cut off with entries of its own");
        site.CutOff(node);
        var one = new RequestId(1);
        var read = new KvCommand(KvRequest.Get("k0"), default, one, one) { Consistency = ReadConsistency.Log };
        foreach (var server in KnownCluster.ServersOf(node).Where(each => each.Replica.Raft.Role == Role.Leader))
        {
            for (var entry = 0; entry < UncommittedEntries; entry++)
                node.Host.Post(() => _ = server.ExecuteAsync(read).AsTask());
        }

        site.World.Sleep(site.ElectionTimeout * 2.5);
        return () => site.Reconnect(node);
    }

    /// <summary>Restarts a node, which then listens for some time before it has read its data.</summary>
    private Action StartSlowly()
    {
        var node = site.Pick(site.Cluster.Nodes);
        site.Say($"acts while {node.Address} is starting");
        node.OpenDelay = site.ElectionTimeout / 2;
        node.Host.Crash(node.LosesPower);
        node.Host.Start();
        return () => node.OpenDelay = TimeSpan.Zero;
    }
}
