using System.IO.Hashing;
using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Pauses or restarts a server of a scenario just as a message arrives. After the pause, it acts on an old answer.
/// After the quick restart, it has forgotten promises that others still rely on. A fault at a random time rarely does
/// either.
/// </summary>
/// <remarks>All kinds of messages are equally likely targets. Otherwise heartbeats would draw most faults.</remarks>
internal sealed class ArrivalFaults : RepeatingFaults
{
    /// <summary>
    /// Few kinds of messages are dangerous, so these faults come more often than those at random times.
    /// </summary>
    private const int PerRandomFault = 4;

    private readonly FaultSettings _settings;
    private readonly bool _pauses;
    private readonly List<Target> _targets = [];

    /// <summary>By host; null for one that is no server.</summary>
    private readonly List<Target>?[] _targetsOfHost;

    private ArrivalFaults(
        SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings, TimeSpan every, Lane lane)
        : base(world, every, lane)
    {
        (_settings, _pauses) = (settings, lane == Lanes.Services.PausesAtArrivals);
        _targetsOfHost = [.. world.Nodes.Select(node => servers.Contains(node) ? new List<Target>() : null)];
    }

    /// <summary>Returns the faults that belong to the seed's pauses and to its crashes.</summary>
    public static IEnumerable<FaultInjector> Of(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    {
        if (settings is { AimsAtArrivals: true, PauseEvery.Ticks: > 0 })
            yield return Create(settings.PauseEvery, Lanes.Services.PausesAtArrivals);
        if (settings is { AimsAtArrivals: true, CrashEvery.Ticks: > 0 })
            yield return Create(settings.CrashEvery, Lanes.Services.RestartsAtArrivals);

        ArrivalFaults Create(TimeSpan every, Lane lane) => new(world, servers, settings, every / PerRandomFault, lane);
    }

    public override void Start()
    {
        World.Network.Ambushes.Add(Meet);
        base.Start();
    }

    public override void Stop()
    {
        World.Network.Ambushes.Remove(Meet);
        base.Stop();
    }

    protected override void Strike()
    {
        var prefersAnswers = _pauses && Choose.Choose("answer", 4) > 0;
        var draw = Choose.Bits("target");
        // The choice stays if a reduction removes the messages of other kinds.
        var answers = prefersAnswers ? _targets.FindAll(each => each.Arrival.IsAnswer) : [];
        var target = (answers.Count > 0 ? answers : _targets).MinBy(each => SplitMix64.Mix(each.Number ^ draw));
        if (target is not { Strike: null, Arrival: var arrival })
            return;
        var server = World.Nodes[arrival.Receiver];
        target.Strike = InThisIncident(() =>
        {
            if (_pauses)
                Pause(server);
            else if (arrival.Type is not null && Choose.Choose("before", 2) == 1)
                target.Delay = RestartBefore(server);
            else
                RestartAfter(server);
        });
    }

    /// <returns>The time by which the message is delayed.</returns>
    private TimeSpan Meet(Arrival arrival)
    {
        if (TargetOf(arrival) is not { Strike: { } strike } target
            || World.Nodes[arrival.Receiver] is not { IsRunning: true, IsPaused: false })
            return TimeSpan.Zero;
        (target.Strike, target.Delay) = (null, TimeSpan.Zero);
        strike();
        return target.Delay;
    }

    private Target? TargetOf(Arrival arrival)
    {
        if (arrival.Receiver >= _targetsOfHost.Length || _targetsOfHost[arrival.Receiver] is not { } targets)
            return null;
        foreach (var known in targets)
        {
            if (known.Arrival.IsLike(arrival))
                return known;
        }

        targets.Add(new Target(arrival));
        _targets.Add(targets[^1]);
        return targets[^1];
    }

    private void Pause(SimNode server)
    {
        var generation = server.Generation;
        server.Pause();
        Later(Choose.Exponential("pause", _settings.TimeScale * 2), () =>
        {
            if (server.Generation == generation)
                server.Resume();
        });
    }

    /// <summary>The message is among the first that the next process gets.</summary>
    /// <returns>The time that this process has for its start, which takes a few flushes.</returns>
    private TimeSpan RestartBefore(SimNode server) =>
        Restart(server) + Choose.Between("time to start", _settings.FlushLatency, _settings.FlushLatency * 20);

    /// <summary>The server dies while it handles the message, or just after its answer.</summary>
    private void RestartAfter(SimNode server)
    {
        var generation = server.Generation;
        Later(Choose.Exponential("until the crash", _settings.FlushLatency * 2), () =>
        {
            if (server.IsRunning && server.Generation == generation)
                Restart(server);
        });
    }

    /// <returns>The downtime.</returns>
    private TimeSpan Restart(SimNode server)
    {
        server.Crash(isPowerLoss: Choose.Choose("power loss", 100) < _settings.PowerLossPercent);
        var downtime = Choose.Exponential("downtime", _settings.Latency);
        Later(downtime, server.StartIfDown);
        return downtime;
    }

    private sealed class Target(Arrival arrival)
    {
        public Arrival Arrival { get; } = arrival;

        /// <summary>The same in every process.</summary>
        public ulong Number { get; } = XxHash3.HashToUInt64(
            Encoding.UTF8.GetBytes($"{arrival.Receiver} {arrival.Type?.Name} {arrival.IsAnswer} {arrival.Sender}"));

        /// <summary>The fault that waits for the next such message; null: none does.</summary>
        public Action? Strike { get; set; }

        public TimeSpan Delay { get; set; }
    }
}
