using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Gives each machine a release of its own, and upgrades it at any time, whatever else happens. The cluster may have to
/// refuse an added machine until then.
/// </summary>
internal sealed class Upgrades : FaultInjector
{
    private static readonly int _newest = ProtocolVersions.Supported.Newest;

    private readonly List<Machine> _older = [];
    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;

    public Upgrades(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
        : base(world, Lanes.Cluster.Upgrades)
    {
        _cluster = cluster;
        _configuration = configuration;
        var oldest = configuration.ClusterFaults.UpgradesFrom;
        if (oldest == 0 || oldest >= _newest)
            return;
        _older.AddRange(cluster.Machines.Where(InstallOlder));
        cluster.MachineAdded += machine =>
        {
            if (IsRandom && !IsStopped && World.Now < configuration.Faults.Duration && InstallOlder(machine))
                UpgradeLater(machine);
        };

        bool InstallOlder(Machine machine)
        {
            machine.Protocol = oldest + Choose.Choose("release", _newest - oldest + 1);
            return machine.Protocol < _newest;
        }
    }

    /// <summary>Beside a steady client, an operator upgrades one machine after the other.</summary>
    private bool IsRandom => _configuration.Availability is null;

    public override void Start()
    {
        if (IsRandom)
            _older.ForEach(UpgradeLater);
    }

    /// <summary>The faults may end before their time. The repair then starts the upgraded machines.</summary>
    public override void Stop()
    {
        base.Stop();
        if (_configuration.ClusterFaults.UpgradesFrom == 0)
            return;
        foreach (var machine in _cluster.Machines)
            Upgrade(machine, TimeSpan.Zero);
    }

    /// <summary>Whether the cluster can begin its newer format while a machine keeps running.</summary>
    public bool CanFinishWithout(Machine machine) =>
        machine.Protocol == _newest && _older.Exists(other => other.Protocol < _newest);

    /// <summary>Upgrades all remaining founders now.</summary>
    public void Finish(TimeSpan downtime) => _older.ForEach(machine => Upgrade(machine, downtime));

    /// <summary>An upgrade is no incident that a reduction could remove: some calls wait for the last one.</summary>
    private void UpgradeLater(Machine machine)
    {
        var downtime = Choose.Exponential("downtime", _configuration.ElectionTimeout / 2);
        var delay = Choose.Between("time", default, _configuration.Faults.Duration - World.Now);
        Later(delay, () => Upgrade(machine, downtime));
    }

    private void Upgrade(Machine machine, TimeSpan downtime)
    {
        if (machine.Protocol == _newest)
            return;
        var host = machine.Host;
        World.Scheduler.Record(
            null, TraceKind.Fault, host.Index, 0, $"{host} is upgraded from protocol {machine.Protocol}");
        machine.Protocol = _newest;
        if (!host.IsRunning)
            return;
        host.Crash(isPowerLoss: false);
        Later(downtime, host.StartIfDown);
    }
}
