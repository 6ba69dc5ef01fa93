using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary><c>client status</c> with one address of a store with shards, while nodes are down.</summary>
internal sealed class StatusProcedures(Site site)
{
    private List<Machine> Nodes => site.Cluster.Nodes;

    /// <summary>Stops any nodes but one, checks the status, and starts them again.</summary>
    public bool Outage()
    {
        if (site.Cluster.Shards == 0)
            return false;
        site.Stabilize();
        site.Insist("the wait until all nodes have one map", () =>
            Nodes.Select(node => node.Shards?.Map?.Version).Distinct().ToArray() is [not null]);
        var down = site.Pick(Nodes, site.Choose.Choose("nodes down", Nodes.Count));
        site.Say($"finds that [{string.Join(", ", down.Select(node => node.Address))}] are down");
        site.InAnyOrder(down, node => node.Stop());
        RequireTruth();
        site.InAnyOrder(down, node => site.Serve(node));
        return true;
    }

    /// <summary>
    /// The status must fail at once for each shard without a majority, and pass soon for all others. No fault and no
    /// move may be under way.
    /// </summary>
    public void RequireTruth()
    {
        var asked = site.Pick(Nodes.FindAll(node => node.Shards?.Map is not null));
        site.Say($"asks {asked.Address} for the status");
        site.InsistOnNoProblem("client status", () => FindFalseAlarm(site.Health.AskStatus([asked.Address])));
    }

    private string? FindFalseAlarm(StoreStatus status)
    {
        var falseAlarm = Nodes.Find(node => !HasRow(node)) is { } missed ? $"it is wrong about {missed.Address}" : null;
        foreach (var shard in site.Cluster.Stores)
        {
            var voters = site.Cluster.Groups[shard].Members!.Voters;
            var running = voters.Where(voter => site.Cluster.ReplicasOf(shard).Any(each => each.Raft.Id == voter));
            var isDown = 2 * running.Count() <= voters.Count;
            var reported = status.Shards.ElementAtOrDefault(shard - 1);
            Promise.Health.Require(
                !isDown || (status.Problem() is not null && reported is not { HasMajority: true }),
                $"`client status` misses that shard {shard} has no majority");
            if (reported is null)
                falseAlarm = $"it says nothing about shard {shard}";
            else if (!isDown)
                falseAlarm ??= FindFalseAlarm(reported, running);
        }

        var stopped = ShardNames.Of(status.Shards.Where(shard => !shard.HasMajority).Select(shard => shard.Shard));
        Promise.Health.Require(
            status.Shards.All(shard => shard.HasMajority)
            || status.Problem()?.Contains($"{stopped}:", StringComparison.Ordinal) == true,
            $"`client status` does not name {stopped} without a majority");
        return falseAlarm;

        bool HasRow(Machine node) => status.First.Answers.Any(
            answer => answer.Address == node.Address && answer.Status is null == node.Node is null);
    }

    private string? FindFalseAlarm(ClusterStatus shard, IEnumerable<NodeId> running)
    {
        if (shard.Problem() is { } problem && !site.Health.IsOnlyFull(shard))
            return $"shard {shard.Shard} has a majority, but: {problem}";
        if (shard.Leader!.Id != site.Cluster.LeaderOf(shard.Shard)?.Raft.Id)
            return $"{shard.Leader.Id} does not lead shard {shard.Shard}";
        var working = shard.Members.Voters.Intersect(shard.Working);
        return working.SequenceEqual(running) ? null : $"it is wrong about the voters of shard {shard.Shard}";
    }
}
