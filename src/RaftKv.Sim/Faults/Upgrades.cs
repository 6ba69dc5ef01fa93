using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets some machines begin with the last release, and upgrades each at any time, whatever else happens. Some are
/// rolled back afterwards, and upgraded again.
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
        if (configuration.ClusterFaults.UpgradesFrom == 0)
            return;
        _older.AddRange(cluster.Machines.Where(InstallOlder));
        cluster.MachineAdded += machine =>
        {
            if (IsRandom && !IsStopped && World.Now < configuration.Faults.Duration && InstallOlder(machine))
                UpgradeLater(machine);
        };

        bool InstallOlder(Machine machine)
        {
            machine.Protocol = Choose.Choose("release", 3) == 0 ? _newest : Machine.LastProtocol;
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
        Later(RandomRest(), () =>
        {
            Upgrade(machine, downtime);
            if (World.Now < _configuration.Faults.Duration && Choose.Choose("rolls back", 3) == 0)
                Later(RandomRest(), () => RollBack(machine, downtime));
        });
    }

    private TimeSpan RandomRest() => World.Now < _configuration.Faults.Duration
        ? Choose.Between("time", default, _configuration.Faults.Duration - World.Now)
        : TimeSpan.Zero;

    private void RollBack(Machine machine, TimeSpan downtime)
    {
        Install(machine, Machine.LastProtocol, downtime);
        UpgradeLater(machine);
    }

    private void Upgrade(Machine machine, TimeSpan downtime) => Install(machine, _newest, downtime);

    private void Install(Machine machine, int protocol, TimeSpan downtime)
    {
        if (machine.Protocol == protocol)
            return;
        var host = machine.Host;
        var change = protocol == _newest ? "upgraded" : "rolled back";
        World.Scheduler.Record(
            null, TraceKind.Fault, host.Index, 0, $"{host} is {change} from protocol {machine.Protocol}");
        machine.Protocol = protocol;
        if (!host.IsRunning)
            return;
        host.Crash(isPowerLoss: false);
        Later(downtime, host.StartIfDown);
    }
}
