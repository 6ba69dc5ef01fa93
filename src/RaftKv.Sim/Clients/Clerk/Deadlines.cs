using RaftKv.Client;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Says what is late in a store or in a shard. Under faults nothing is: it only has to happen in the end. But a watch
/// that nobody wakes also gets its event in the end, after its time-out. So some seeds have no faults, and demand more.
/// </summary>
internal sealed class Deadlines(SimWorld world, SeedConfiguration configuration, bool isFaultFree)
{
    private readonly TimeSpan _slack = configuration.ElectionTimeout * 2;
    private readonly Dictionary<StoreOracle, TimeSpan> _electedAt = [];

    // When the store begins to serve; null while that is unknown.
    private TimeSpan? _opensAt = TimeSpan.Zero;

    public bool IsFaultFree => isFaultFree;

    /// <summary>The time for one page of a scan: to the leader, from there to a majority, and back.</summary>
    public TimeSpan PageTime { get; } = (configuration.Faults.Latency * 4) + configuration.Faults.FlushLatency;

    /// <summary>Notes the elections of the group that an oracle models.</summary>
    public void Follow(KnownGroup group, StoreOracle oracle) =>
        group.Checks.Elected += _ => _electedAt[oracle] = world.Now;

    /// <summary>A new store with shards serves when it has a map. Its nodes look for one in each timeout.</summary>
    public void AwaitMap(KnownGroup controller)
    {
        _opensAt = null;
        controller.CommandApplied += (_, command, _) =>
        {
            if (command.Request.Key == ShardMap.Key)
                _opensAt ??= world.Now + configuration.ElectionTimeout;
        };
    }

    /// <summary>When the last leader of an oracle's group was elected; now, if it has had none.</summary>
    public TimeSpan ElectedAt(StoreOracle oracle) => _electedAt.GetValueOrDefault(oracle, world.Now);

    /// <summary>Whether something that takes a time is overdue. The time begins again with each leader.</summary>
    public bool IsLate(StoreOracle oracle, TimeSpan since, TimeSpan takes = default)
    {
        if (!IsFaultFree || _opensAt is not { } opensAt)
            return false;
        TimeSpan[] beginnings = [since, opensAt, ElectedAt(oracle)];
        return world.Now > beginnings.Max() + takes + _slack;
    }
}
