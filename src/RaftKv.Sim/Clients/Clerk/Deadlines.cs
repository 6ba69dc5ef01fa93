using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Says what is late in the first group. Under faults nothing is: it only has to happen in the end. But a watch that
/// nobody wakes also gets its event in the end, after its time-out. So some seeds have no faults, and demand more.
/// </summary>
internal sealed class Deadlines
{
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly TimeSpan _slack;
    private readonly List<(TimeSpan At, NodeId Leader)> _elections = [];

    public Deadlines(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    {
        (_world, _slack) = (world, configuration.ElectionTimeout * 2);
        _cluster = cluster;
        PageTime = (configuration.Faults.Latency * 4) + configuration.Faults.FlushLatency;
        IsFaultFree = configuration.Operations is { IsFaultFree: true };
        cluster.Elected += leader => _elections.Add((world.Now, leader.Member.Id));
    }

    public bool IsFaultFree { get; }

    /// <summary>The time for one page of a scan: to the leader, from there to a majority, and back.</summary>
    public TimeSpan PageTime { get; }

    /// <summary>When the last leader was elected.</summary>
    public TimeSpan ElectedAt => _elections is [.., var last] ? last.At : _world.Now;

    /// <summary>Whether something that takes a time is overdue. The time begins again with each leader.</summary>
    public bool IsLate(TimeSpan since, TimeSpan takes = default) =>
        IsFaultFree && _world.Now > (since > ElectedAt ? since : ElectedAt) + takes + _slack;

    /// <summary>Whether a server has led since a time. Under faults, an earlier leader may believe that, too.</summary>
    public bool HasLed(NodeId server, TimeSpan since) => _elections
        .Skip(IsFaultFree ? _elections.FindLastIndex(election => election.At < since - _slack) : 0)
        .Any(election => election.Leader == server);

    /// <summary>When the oldest leadership began in which a server still believes; now, if there is none.</summary>
    public TimeSpan OldestLeadership() => _cluster.Leaders
        .Select(leader => _elections.FindLast(election => election.Leader == leader.Member.Id).At)
        .DefaultIfEmpty(_world.Now)
        .Min();

    public bool WasElected(NodeId server, TimeSpan since) =>
        _elections.Exists(election => election.Leader == server && election.At >= since);
}
