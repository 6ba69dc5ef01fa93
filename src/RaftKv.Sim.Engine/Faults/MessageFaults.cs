using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Strikes at the moment when a message arrives at a server: the server dies just before it reads the message, or it
/// reads the message and its answer is lost. Most programs are idle most of the time, so a fault at a random time
/// rarely falls between a commit and its answer, or between two steps of a request.
/// </summary>
internal sealed class MessageFaults : RepeatingFaults
{
    /// <summary>A request with a transaction takes about this many messages.</summary>
    private const int MostSkipped = 8;

    private readonly IReadOnlyList<SimNode> _servers;
    private readonly FaultSettings _settings;
    private readonly bool _crashes;

    private MessageFaults(
        SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings, TimeSpan every, Lane lane)
        : base(world, every, lane) =>
        (_servers, _settings, _crashes) = (servers, settings, lane.Concern == Concern.Crash);

    /// <summary>True if only messages on connections that the victim has accepted count.</summary>
    private bool HitsOnlyRequests { get; init; }

    /// <summary>Returns the faults that belong to the seed's crashes and to its broken connections.</summary>
    public static FaultInjector[] Of(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings) =>
    [
        new MessageFaults(world, servers, settings, settings.CrashEvery * 2, Lanes.Services.CrashesAtMessages),
        new MessageFaults(world, servers, settings, BreakEvery(settings), Lanes.Services.BreaksAtMessages),
    ];

    /// <summary>Returns the faults that lose answers of the outside APIs on a host.</summary>
    public static FaultInjector OfApis(SimWorld world, SimNode host, FaultSettings settings) =>
        new MessageFaults(world, [host], settings, BreakEvery(settings), Lanes.Services.LostApiAnswers)
        {
            HitsOnlyRequests = true,
        };

    protected override void Strike()
    {
        var victim = _servers[Choose.Choose("victim", _servers.Count)];
        var skipped = Choose.Choose("skipped messages", MostSkipped);
        SimConnection? hit = null;
        var strike = InThisIncident(() =>
        {
            if (_crashes)
                Crash(victim);
            else
                LoseAnswer(victim, hit!);
        });
        World.Network.Arriving += Count;

        void Count(int host, SimConnection connection)
        {
            var isIgnored = HitsOnlyRequests && connection.Tcp is { IsAccepted: false };
            if (host != victim.Index || isIgnored || skipped-- > 0)
                return;
            World.Network.Arriving -= Count;
            hit = connection;
            if (!IsStopped)
                strike();
        }
    }

    private static TimeSpan BreakEvery(FaultSettings settings) =>
        settings.Break == Ratio.Zero ? default : settings.TimeScale * 4;

    private void Crash(SimNode victim)
    {
        victim.Crash(isPowerLoss: Choose.Choose("power loss", 100) < _settings.PowerLossPercent);
        Later(Choose.Exponential("downtime", _settings.TimeScale), () =>
        {
            if (!victim.IsRunning)
                victim.Start();
        });
    }

    private void LoseAnswer(SimNode victim, SimConnection connection)
    {
        World.Scheduler.Record(null, TraceKind.Fault, victim.Index, connection.RemoteHost,
            $"{victim} gets a message from {World.Nodes[connection.RemoteHost]}; their connection breaks before "
            + $"the next one");
        connection.BreakBeforeAnswer();
    }
}
