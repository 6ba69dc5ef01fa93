using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// From some moment on, every connection takes longer to open than any first time-out, as behind a slow name server.
/// Nobody repairs that: servers that restart and new clients must connect all the same.
/// </summary>
internal sealed class SlowConnectFaults(SimWorld world, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.SlowConnects)
{
    public override void Start()
    {
        if (!configuration.ClusterFaults.ConnectsSlowly)
            return;
        Later(Choose.Between("begin", TimeSpan.Zero, configuration.Faults.Duration / 2), () => Begin(Strike));
    }

    private void Strike()
    {
        var delay = Choose.Between("delay", TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
        World.Network.ConnectDelay = delay;
        World.Scheduler.Record(
            null, TraceKind.Fault, 0, 0, $"from now on, a connection takes {Seconds.Duration(delay)} to open");
    }
}
