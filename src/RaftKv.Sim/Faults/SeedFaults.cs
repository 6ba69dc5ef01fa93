using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>All kinds of faults. Each one does nothing unless the settings of the seed ask for it.</summary>
internal sealed class SeedFaults
{
    private readonly ScenarioRun _run;
    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly FaultInjector[] _injectors;
    private readonly TurnStalls _stalls;

    public SeedFaults(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration, IWorkload clients)
    {
        _run = run;
        _cluster = cluster;
        _configuration = configuration;
        var world = run.World;
        var membership = new MembershipFaults(world, cluster, configuration);
        var heap = new FullHeapFaults(world, cluster, configuration);
        var upgrades = new Upgrades(world, cluster, configuration);
        _stalls = new TurnStalls(world, cluster, configuration);
        var causes = new PairFaults.Causes(_stalls, membership, upgrades, heap);
        _injectors =
        [
            new PartitionFaults(world, cluster.Hosts, configuration.Faults),
            new SlowConnectFaults(world, configuration),
            new SilentProxyFaults(world, cluster, configuration),
            new SlowLinkFaults(world, cluster, configuration),
            new CrashFaults(world, cluster.Hosts, configuration.Faults),
            new LeaderFaults(world, cluster, configuration),
            new RivalFaults(world, cluster, configuration),
            new RefusalFaults(world, cluster, configuration),
            new TransferFaults(world, cluster, configuration),
            new PauseFaults(world, cluster.Hosts, configuration.Faults),
            new LateReplyFaults(world, cluster, configuration),
            new LockReplyFaults(world, cluster, configuration),
            new ClockFaults(world, cluster, configuration),
            new StandstillFaults(world, cluster, configuration),
            DiskErrors(world, cluster, configuration),
            new StartFaults(world, cluster, configuration),
            new DiskHangFaults(world, cluster, configuration),
            new DiskLossFaults(world, cluster, configuration),
            .. DirectoryFaults.Of(world, cluster, configuration),
            new HeldFileFaults(world, cluster, configuration),
            new BackupRequests(world, cluster, configuration),
            membership,
            new LongTurnFaults(world, cluster, configuration),
            new LateApplyFaults(world, cluster, configuration),
            new SlowReadFaults(world, cluster, configuration),
            heap,
            new MemoryPressureFaults(world, cluster, configuration),
            new PoorLinkFaults(world, cluster, configuration),
            new IdleStretches(world, cluster, configuration),
            new StrangerFaults(world, cluster, configuration),
            new ConnectionFloods(world, cluster, configuration),
            upgrades,
            _stalls,
            new WaitFaults(world, cluster, configuration, clients, membership),
            new PairFaults(world, cluster, configuration, clients, causes),
            new FileCrashFaults(world, cluster, configuration),
            new LateSnapshotFaults(world, cluster, configuration, membership),
            new SnapshotEchoFaults(world, cluster, configuration),
            new AbsenceFaults(world, cluster, configuration, clients),
            new ReadProbes(world, cluster, configuration),
            .. AimedFaults.At(configuration.ClusterFaults.AimedAt, world, cluster, configuration.Faults),
        ];
    }

    public static DiskErrorFaults DiskErrors(SimWorld world, SimCluster cluster, SeedConfiguration configuration) =>
        new(world, cluster.Hosts, configuration.Faults)
        {
            // An operator's machine may run no node, whose restart would repair the disk.
            RepairAfter = configuration.Operator is null ? TimeSpan.Zero : TimeSpan.FromSeconds(1),
            // No node exits on a full disk, and so short a lack of space must cause no refusal.
            FullFor = configuration.ElectionTimeout * 2,
        };

    public void Begin()
    {
        SizeDisks(_configuration.ClusterFaults.SpareDiskBytes);
        _cluster.MachineAdded += SizeNewDisk;
        _run.Inject(_injectors);
    }

    /// <summary>Begins no further fault.</summary>
    public void Stop()
    {
        Array.ForEach(_injectors, injector => injector.Stop());
        FreeDisks();
        _stalls.EndAll();
    }

    /// <summary>Ends the faults, repairs links, disks and clocks, and starts the hosts that are down.</summary>
    public void Repair()
    {
        _run.Repair(_cluster.Hosts);
        FreeDisks();
        _stalls.EndAll();
        if (_configuration is { Operations.HasCrowdedClerks: true, Storage.Limits.SessionTimeout.TotalSeconds: < 1 })
            SpeedUpDisks();
    }

    private void SizeNewDisk(Machine machine) => machine.Size.SpareBytes = _configuration.SpareBytesOfNewDisks;

    private void FreeDisks()
    {
        _cluster.MachineAdded -= SizeNewDisk;
        SizeDisks(spareBytes: 0);
    }

    private void SizeDisks(long spareBytes)
    {
        foreach (var machine in _cluster.Machines)
            machine.Size.SpareBytes = spareBytes;
    }

    /// <summary>
    /// A crowd never gives up. If its commits take longer than a session lives, each new session expires before its
    /// first write, and the retries keep the commits slow. No cluster can serve that, so such a disk counts as a fault.
    /// </summary>
    private void SpeedUpDisks()
    {
        foreach (var host in _cluster.Hosts)
            host.DiskFaults.MeanLatency = TimeSpan.FromMilliseconds(0.5);
    }
}
