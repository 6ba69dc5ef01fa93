using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// Lets the operator act at a bad time: while the logs have diverged, a voter is starting, down or lagging, or a change
/// of members is half done.
/// </summary>
internal sealed class UnrestProcedures(Site site, MemberProcedures members)
{
    /// <summary>So many entries usually make the old leader's log the longest.</summary>
    private const int UncommittedEntries = 12;

    private bool IsUntidy => site.Configuration.Operator!.IsUntidy;

    /// <summary>Disturbs the cluster, and runs a procedure. The unrest ends by itself if that waits for it.</summary>
    public bool During(Func<bool> procedure)
    {
        var canGrowToTwo = site.Cluster is { Nodes.Count: 1, Learner: not null };
        if (site.Cluster.Nodes.Count < 3 && !canGrowToTwo)
            return false;
        site.Settle();
        site.IsInUnrest = true;
        var end = site.Choose.Choose("diverged logs", IsUntidy ? 8 : 3) switch
        {
            _ when canGrowToTwo => InterruptChange(),
            0 => StartSlowly(),
            1 or 2 => Diverge(),
            3 => Crash(),
            4 => Lag(),
            _ => InterruptChange(),
        };
        site.Troubles.Unrest = end;
        site.Troubles.UnnoticedAt = IsUntidy ? site.World.Now : null;
        site.World.After(site.ElectionTimeout * 4, () => End(end));
        var hasRun = procedure();
        End(end);
        site.Settle();
        site.IsInUnrest = false;
        return hasRun;
    }

    private void End(Action end)
    {
        if (site.Troubles.Unrest == end)
            site.Troubles.EndUnrest();
    }

    private Action Crash()
    {
        var node = site.Pick(site.Cluster.Nodes);
        site.Say($"acts while {node.Address} is down");
        node.Host.Crash(node.LosesPower);
        site.World.Sleep(site.ElectionTimeout * site.Choose.Choose("absence", 3));
        return () => node.Host.StartIfDown();
    }

    private Action Lag()
    {
        var release = site.DelayMessagesTo(site.Pick(site.Cluster.Nodes));
        site.World.Sleep(site.ElectionTimeout);
        return release;
    }

    /// <summary>
    /// Promotes the learner or demotes a voter, while the leader hears no answer. Once all voters have the joint
    /// configuration, any later leader completes the change.
    /// </summary>
    private Action InterruptChange()
    {
        var cluster = site.Cluster;
        site.Troubles.HelpLearner();
        site.World.Sleep(site.ElectionTimeout);
        var voters = cluster.Nodes.FindAll(KnownCluster.IsVoter);
        if (voters.Count < Math.Min(3, cluster.Nodes.Count) || cluster.LeaderOf(0) is not var (leader, _))
            return Lag();
        var node = cluster.Learner ?? site.Pick(voters);
        var kind = cluster.Learner is null ? MemberChangeKind.Demote : MemberChangeKind.Promote;
        site.Say($"acts while the change {kind} {node.Member.Id} is half done");
        var release = site.DelayMessagesTo(leader);
        var replica = leader.Server!.Replica;
        leader.Host.Post(() => _ = replica.ChangeMembershipAsync([new(kind, node.Member.Id)]));
        site.World.Sleep(site.ElectionTimeout / 4);
        if (voters.TrueForAll(HasJointConfiguration))
        {
            members.NoteVote(node, kind);
            return release;
        }

        release();
        members.ChangeVote(node, kind);
        site.Settle();
        return Lag();

        static bool HasJointConfiguration(Machine voter) => voter.Server?.Replica.Raft is { } raft
            && raft.Configuration.IsJoint && raft.DurableIndex >= raft.ConfigurationIndex;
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
