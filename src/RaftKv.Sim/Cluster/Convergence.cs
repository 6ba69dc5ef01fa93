using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Cluster;

/// <summary>The state that a cluster must reach by itself when faults and clients have ended.</summary>
internal static class Convergence
{
    /// <summary>
    /// Says why the cluster has not converged yet; null when it has. Then each group has one leader and a final
    /// configuration, its members have applied the same log and have equal states, and all shards are in their places.
    /// </summary>
    public static string? Unsettled(this SimCluster cluster)
    {
        foreach (var group in cluster.Groups)
        {
            if (Unsettled(cluster, [.. cluster.ServersOf(group)]) is { } problem)
                return group.Id == GroupId.First ? problem : $"{group.Id}: {problem}";
        }

        return cluster.Current.Shards > 0 ? Misplaced(cluster.Current) : null;
    }

    /// <summary>Whether the cluster has converged. It is asked after each event, so cheap tests come first.</summary>
    public static bool IsSettled(this SimCluster cluster)
    {
        for (var host = 0; host < cluster.Machines.Count; host++)
        {
            if (cluster.ServerOn(host) is { Replica: { IsStopped: false, Raft.Role: Role.Leader } replica } leader)
            {
                return leader.StateMachine.LeaseCount == 0 && replica.Applied == replica.Raft.LastIndex
                    && !HasMemberBehind(cluster, leader) && cluster.Unsettled() is null;
            }
        }

        return false;
    }

    private static bool HasMemberBehind(SimCluster cluster, KvServer leader)
    {
        var raft = leader.Replica.Raft;
        for (var host = 0; host < cluster.Machines.Count; host++)
        {
            if (cluster.ServerOn(host) is { Replica: { IsStopped: false } replica } server
                && replica.Applied < raft.LastIndex && raft.Configuration.Find(replica.Raft.Id) is not null
                && !cluster.IsRefused(server, leader))
                return true;
        }

        return false;
    }

    private static string? Unsettled(SimCluster cluster, KvServer[] servers)
    {
        var leaders = Array.FindAll(servers, server => server.Replica.Raft.Role == Role.Leader);
        if (leaders is not [var leader])
            return $"{leaders.Length} servers lead";
        if (leader.StateMachine.LeaseCount > 0)
            return $"{leader.StateMachine.LeaseCount} leases have not ended";
        var configuration = leader.Replica.Raft.Configuration;
        if (configuration.IsJoint)
            return $"the change of members is not complete: {configuration}";
        foreach (var member in configuration.Members)
        {
            var server = Array.Find(servers, each => each.Replica.Raft.Id == member.Id);
            if (server is null)
                return $"{member.Id} does not run";
            if (Difference(server, leader) is { } problem && !cluster.IsRefused(server, leader))
                return problem;
        }

        return null;
    }

    private static string? Difference(KvServer server, KvServer leader)
    {
        var raft = server.Replica.Raft;
        var wanted = leader.Replica.Raft;
        var applied = server.Replica.Applied;
        if (raft.CommitIndex != raft.LastIndex || applied != raft.CommitIndex)
            return $"{raft.Id} has applied index {applied} and committed {raft.CommitIndex} of {raft.LastIndex}";
        if (raft.LastIndex != wanted.LastIndex || raft.Term != wanted.Term)
            return $"{raft.Id} ends at index {raft.LastIndex} in term {raft.Term}, the leader "
                + $"{wanted.Id} at {wanted.LastIndex} in {wanted.Term}";
        if (raft.Leader != wanted.Id)
            return $"{raft.Id} does not know the leader {wanted.Id}";
        if (!raft.Configuration.EqualsWithNotes(wanted.Configuration))
            return $"{raft.Id} has configuration {raft.Configuration}, not {wanted.Configuration}";
        if (ReplicaState.Of(server.StateMachine) != ReplicaState.Of(leader.StateMachine))
            return $"{raft.Id} and the leader {wanted.Id} differ in "
                + ReplicaState.Of(server.StateMachine).DifferenceFrom(ReplicaState.Of(leader.StateMachine));
        return null;
    }

    private static string? Misplaced(KnownCluster cluster)
    {
        if (cluster.Nodes.Find(node => node.Shards?.Map is null) is { } ignorant)
            return $"{ignorant.Address} has no map of the shards";
        var map = cluster.Nodes.Select(node => node.Shards!.Map!).MaxBy(each => each.Version)!;
        var problems = cluster.Nodes.Select(node => Misplaced(map, node.Member.Id, node.Shards!));
        return problems.FirstOrDefault(problem => problem is not null)
            ?? (cluster.HaveShardsArrived(map) ? null : $"the members of a shard are not those of map {map.Version}");
    }

    /// <summary>Says how a node differs from the last map; null if it has exactly its shards.</summary>
    private static string? Misplaced(ShardMap map, NodeId node, ShardHost host)
    {
        if (host.Map!.Version < map.Version)
            return $"{node} has map {host.Map.Version}, not {map.Version}";
        var wanted = map.Shards.Index().Where(shard => shard.Item.Contains(node.Value))
            .Select(shard => new GroupId(shard.Index + 1));
        var running = host.Shards.Select(server => server.Group);
        if (!running.SequenceEqual(wanted))
            return $"{node} runs [{string.Join(", ", running)}], but the map wants [{string.Join(", ", wanted)}]";
        string? kept = null;
        _ = FindKeptAsync();
        return kept;

        // The storage is open, so this completes at once.
        async Task FindKeptAsync() =>
            kept = await host.Node.FindStoppedAsync() is [var old, ..] ? $"{node} keeps its copy of {old.Group}" : null;
    }
}
