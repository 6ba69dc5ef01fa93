using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>The leaders that the first group has had.</summary>
internal sealed class Leaderships
{
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly TimeSpan _slack;
    private readonly List<(TimeSpan At, NodeId Leader)> _elections = [];

    public Leaderships(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    {
        _world = world;
        _cluster = cluster;
        _slack = configuration.ElectionTimeout * 2;
        IsFaultFree = configuration.Operations is { IsFaultFree: true };
        cluster.Elected += leader => _elections.Add((world.Now, leader.Member.Id));
    }

    public bool IsFaultFree { get; }

    /// <summary>Whether a server has led since a time. Under faults, an earlier leader may believe that, too.</summary>
    public bool HasLed(NodeId server, TimeSpan since) => _elections
        .Skip(IsFaultFree ? _elections.FindLastIndex(election => election.At < since - _slack) : 0)
        .Any(election => election.Leader == server);

    /// <summary>When the oldest leadership began in which a server still believes; now, if there is none.</summary>
    public TimeSpan OldestLeadership() => _cluster.Leaders
        .Select(leader => _elections.FindLast(election => election.Leader == leader.Member.Id).At)
        .DefaultIfEmpty(_world.Now)
        .Min();

    /// <summary>Whether two servers were elected since a time.</summary>
    public bool HaveChanged(TimeSpan since) =>
        _elections.Where(election => election.At >= since).DistinctBy(election => election.Leader).Count() > 1;

    public bool WasElected(NodeId server, TimeSpan since) =>
        _elections.Exists(election => election.Leader == server && election.At >= since);
}
