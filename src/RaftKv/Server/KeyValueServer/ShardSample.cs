using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The shards of a node at one moment. It is taken on the loop, so that any thread can report it.</summary>
internal sealed class ShardSample
{
    /// <summary>A follower counts as absent after so many election timeouts without an answer.</summary>
    private const int TimeoutsOfSilence = 2;

    /// <param name="shards">The number of shards of the whole store.</param>
    /// <param name="running">The shards that run on the node.</param>
    public ShardSample(int shards, IEnumerable<KvServer> running)
    {
        Shards = shards;
        Servers = [.. running];
        Raft[] rafts = [.. Servers.Select(server => server.Replica.Raft)];
        var leaders = Array.FindAll(rafts, raft => raft.Role == Role.Leader);
        Led = leaders.Length;
        WithoutLeader = rafts.Count(raft => raft.Configuration.IsVoter(raft.Id) && raft.Leader == NodeId.None);
        WithoutSpareVoter = leaders.Count(leader => !HasSpareVoter(leader));
        var unapplied = Servers.Select(server => server.Replica.Raft.CommitIndex - server.Replica.Applied);
        LagEntries = unapplied.Concat(leaders.SelectMany(LagsOfFollowers)).Append(0).Max();
        var usedBytes = Servers.Sum(server => server.UsedBytes);
        var capacities = Servers.Select(server => server.Capacity.OfNodeAt(usedBytes));
        CapacityBytes = capacities.Where(bytes => bytes > 0).Min(bytes => (long?)bytes);
    }

    public int Shards { get; }

    public KvServer[] Servers { get; }

    public int Led { get; }

    public int WithoutLeader { get; }

    public int WithoutSpareVoter { get; }

    public long LagEntries { get; }

    /// <summary>The total size at which a shard of this node refuses to grow, if one has a limit.</summary>
    public long? CapacityBytes { get; }

    private static bool HasSpareVoter(Raft leader)
    {
        NodeId[] working = [leader.Id, .. WorkingFollowersOf(leader)];
        return working.All(
            absent => leader.Configuration.Reached(voter => voter != absent && working.Contains(voter) ? 1 : 0) >= 1);
    }

    private static IEnumerable<long> LagsOfFollowers(Raft leader) =>
        from follower in leader.Followers.IntersectBy(WorkingFollowersOf(leader), follower => follower.Id)
        where leader.Configuration.IsVoter(follower.Id)
        select leader.CommitIndex - follower.Match;

    private static IEnumerable<NodeId> WorkingFollowersOf(Raft leader) =>
        from follower in leader.DescribeFollowers()
        where follower.Works(TimeoutsOfSilence * leader.Options.ElectionTimeout)
        select follower.Id;
}
