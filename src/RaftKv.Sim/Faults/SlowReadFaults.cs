using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes the disk of one server read slowly for a while. Half of the time it is the leader's disk. The server's loop
/// stands still for each value that it reads from there, so it applies and answers late.
/// </summary>
internal sealed class SlowReadFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.SlowReadsEvery, Lanes.Cluster.SlowReads)
{
    private SimNode? _victim;
    private TimeSpan _readTime;

    // The reads of the victim's running callback. No time passes within a callback, so it pauses afterwards.
    private int _unpaidReads;

    public override void Start()
    {
        cluster.ValueRead += OnRead;
        base.Start();
    }

    protected override void Strike()
    {
        if (_victim is not null)
            return;
        var timeout = configuration.ElectionTimeout;
        var length = Choose.Between("length", timeout, timeout * 8);
        _readTime = Choose.Between("time of a read", timeout / 100, timeout / 10);
        _victim = cluster.Hosts[Choose.Choose("victim", cluster.Hosts.Count)];
        if (Choose.Choose("leader", 2) == 1 && cluster.Leader(Choose) is { } leader)
            _victim = leader.Host;
        World.Scheduler.Record(
            null, TraceKind.Fault, _victim.Index, length.Ticks,
            $"{_victim}: each read of its disk takes {Seconds.Duration(_readTime)}, for {Seconds.Duration(length)}");
        Later(length, () => _victim = null);
    }

    private void OnRead(Machine machine)
    {
        if (!IsStopped && machine.Host == _victim && _unpaidReads++ == 0)
            EvenLater(TimeSpan.Zero, () => Pause(machine.Host));
    }

    private void Pause(SimNode host)
    {
        var time = _readTime * _unpaidReads;
        _unpaidReads = 0;
        if (IsStopped || !host.IsRunning || host.IsPaused)
            return;
        host.Pause();
        Later(time, host.Resume);
    }
}
