using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Ends the faults while the servers disagree, and repairs only a bare majority of them, which must elect a leader.
/// A full repair would let the server with the best log win, and hide that some of the others cannot agree.
/// </summary>
internal sealed class BareMajority(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    private readonly IDecisions _choose = world.Decisions.Stream(Lanes.Cluster.BareMajority);
    private readonly HashSet<NodeId> _absent = [];

    private IEnumerable<Raft> Servers =>
        cluster.ServersOf(cluster.Current.Groups[0]).Select(server => server.Replica.Raft);

    /// <summary>Runs half of the faults, and on until a new term or change of voters has reached a follower.</summary>
    public void RunFaults()
    {
        var half = configuration.Faults.Duration / 2;
        world.RunFor(half);
        var isDue = false;
        cluster.Commits += _ => isDue |= Servers.Any(one => Servers.Any(other => HaveDiverged(one, other)));
        Moments.Listener += moment => isDue |= moment == Moment.MembersChanged && DoFollowersDisagreeOnVoters();
        world.RunUntil(() => isDue, half);
    }

    /// <summary>Call this right after the repair.</summary>
    public void RequireLeader(Settling settling)
    {
        var leadersFirst = cluster.Machines.OrderBy(machine => machine.Server?.Replica.Raft.Role != Role.Leader)
            .ThenBy(_ => _choose.Bits("order")).ToList();
        var cutOff = leadersFirst.FindAll(TryCutOff);
        if (cutOff.Count == 0)
            return;
        var ledTerms = cluster.Checks.LedTerms;
        settling.RequireElection(FindProblem);
        if (cluster.Checks.LedTerms > ledTerms)
            cluster.Situations.Reach(Situation.ElectedByBareMajority);
        cutOff.ForEach(machine => cluster.Reconnect(machine.Host));
    }

    private static bool HaveDiverged(Raft one, Raft other) =>
        one.Log.LastTerm < other.Log.LastTerm && one.LastIndex > other.LastIndex;

    private bool DoFollowersDisagreeOnVoters() => Servers.Any(one => one.Role == Role.Follower && Servers.Any(
        other => one.ConfigurationIndex > other.ConfigurationIndex
            && one.Configuration.IsVoter(other.Id) != other.Configuration.IsVoter(other.Id)));

    private bool TryCutOff(Machine machine)
    {
        _absent.Add(machine.Member.Id);
        if (!cluster.Checks.IsQuorumWithout(_absent))
        {
            _absent.Remove(machine.Member.Id);
            return false;
        }

        cluster.SetLinks(machine.Host, isUp: false);
        return true;
    }

    private string? FindProblem()
    {
        // A change that was asked for before the repair may still take the majority away.
        var hasLeader = Servers.Any(raft => raft.Role == Role.Leader && !_absent.Contains(raft.Id));
        // A founder whose cluster has begun without it gives no vote until it has met a leader.
        var waiting = cluster.Machines.Where(machine => machine.Server?.Node.Incarnations.WaitsForLeader == true);
        return hasLeader || !cluster.Checks.IsQuorumWithout(_absent.Union(waiting.Select(IdOf)).ToHashSet())
            ? null
            : $"the majority without {string.Join(", ", _absent.Order())} has no leader";

        static NodeId IdOf(Machine machine) => machine.Member.Id;
    }
}
