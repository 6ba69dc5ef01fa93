using RaftKv.Diagnostics;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Aims faults at one of the moments that the code names. Independent faults rarely meet a rare operation. The fault
/// usually hits the server that has reached the moment, at once or within a round trip.
/// </summary>
internal sealed class AimedFaults(SimWorld world, SimCluster cluster, FaultSettings settings, Moment moment)
    : FaultInjector(world, Lanes.Cluster.AimedFaults[(int)long.Log2((long)moment)])
{
    private readonly IReadOnlyList<SimNode> _servers = cluster.Hosts;
    private long _nextTicks;

    /// <summary>Returns the faults for some moments.</summary>
    public static IEnumerable<FaultInjector> At(
        Moment moments, SimWorld world, SimCluster cluster, FaultSettings settings) =>
        Enum.GetValues<Moment>().Where(each => (each & moments) != Moment.None)
            .Select(each => new AimedFaults(world, cluster, settings, each));

    public override void Start() => Moments.Listener += OnMoment;

    private void OnMoment(Moment reached)
    {
        if (reached != moment || IsStopped || World.Scheduler.NowTicks < _nextTicks)
            return;
        // Pauses keep a frequent moment from stopping the whole cluster. A rare one is still hit half of the time.
        _nextTicks = World.Scheduler.NowTicks + Choose.Exponential("next aim", settings.TimeScale * 3).Ticks;
        if (Choose.Choose("aim", 2) == 0)
            return;
        var here = World.Scheduler.Current?.Index;
        Begin(() =>
        {
            var other = _servers[Choose.Choose("victim", _servers.Count)];
            var own = _servers.FirstOrDefault(server => server.Index == here);
            var victim = own is not null && Choose.Choose("here", 4) > 0 ? own : other;
            var roundTrip = (settings.Latency * 2) + settings.FlushLatency;
            Later(Choose.Exponential("delay", roundTrip * Choose.Choose("at once", 2)), () => Strike(victim));
        });
    }

    private void Strike(SimNode victim)
    {
        // Other faults take majorities away. These show more when the cluster goes on.
        var unavailable = _servers.Count(server => !server.IsRunning || server.IsPaused);
        if (!victim.IsRunning || unavailable > _servers.Count / 2)
            return;
        World.Scheduler.Record(null, TraceKind.Fault, victim.Index, (long)moment, $"aimed at the moment {moment}");
        var mean = Choose.Choose("short", 4) == 3 ? settings.Latency : settings.TimeScale * 2;
        var length = Choose.Exponential("length", mean);
        switch (Choose.Choose("fault", 6))
        {
            case 0:
                foreach (var other in World.Nodes)
                    World.Network.BreakConnections(victim.Index, other.Index);
                break;
            case 1:
                cluster.SetLinks(victim, isUp: false);
                Later(length, () => cluster.SetLinks(victim, isUp: true));
                break;
            case 2:
                victim.Pause();
                Later(length, victim.Resume);
                break;
            case var kind:
                victim.Crash(isPowerLoss: kind > 3);
                Later(length, victim.StartIfDown);
                break;
        }
    }
}
