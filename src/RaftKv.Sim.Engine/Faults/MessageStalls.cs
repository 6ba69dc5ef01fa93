using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Stalls a request between two of its steps: a message is late, or its receiver is paused just as it arrives. The
/// receiver then goes on with an old answer. A pause at a random time rarely hits that millisecond.
/// </summary>
/// <remarks>All pairs of hosts that have talked are equally likely. Otherwise polling would draw most stalls.</remarks>
internal sealed class MessageStalls(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    : RepeatingFaults(world, settings.PauseEvery / 8, Concern.Crash, Lane)
{
    private const int Lane = 8;

    /// <summary>A request with a transaction takes about this many messages.</summary>
    private const int MostSkipped = 8;

    /// <summary>Long stalls outlast the usual time-outs and leases, which have 30 or 60 seconds.</summary>
    private static readonly TimeSpan _longLeast = TimeSpan.FromSeconds(31), _longMost = TimeSpan.FromSeconds(70);

    private readonly List<(SimNode Receiver, int Sender)> _pairs = [];
    private readonly HashSet<(int Receiver, int Sender)> _seen = [];
    private readonly List<(SimNode? Paused, long EndTicks)> _long = [];

    /// <summary>A long stall takes a host out of the rest of the faults, so half of the seeds have none.</summary>
    private readonly bool _hasLongStalls =
        world.Decisions.Stream(new Incident(Concern.Crash, Lane, 0)).Choose("long stalls", 2) == 1;

    /// <summary>The time until the last long stall ends. They go on when the other faults are repaired.</summary>
    public TimeSpan Remaining => new(Math.Max(0, _long.Select(stall => stall.EndTicks).DefaultIfEmpty().Max() - Now));

    private long Now => World.Scheduler.NowTicks;

    /// <summary>Returns whether a host is in a long pause.</summary>
    public bool Holds(SimNode host) =>
        host.IsPaused && _long.Exists(stall => stall.Paused == host && stall.EndTicks > Now);

    public override void Start()
    {
        if (settings.PauseEvery > TimeSpan.Zero)
            World.Network.Arriving += Remember;
        base.Start();
    }

    protected override void Strike()
    {
        if (_pairs.Count == 0)
            return;
        var (receiver, sender) = _pairs[Choose.Choose("pair", _pairs.Count)];
        var skipped = Choose.Choose("skipped messages", MostSkipped);
        SimConnection? hit = null;
        var strike = InThisIncident(() => Stall(receiver, hit!));
        World.Network.Arriving += Count;

        void Count(int host, SimConnection connection)
        {
            if (host != receiver.Index || connection.RemoteHost != sender || skipped-- > 0)
                return;
            World.Network.Arriving -= Count;
            hit = connection;
            if (!IsStopped)
                strike();
        }
    }

    private void Stall(SimNode receiver, SimConnection connection)
    {
        var isPause = Choose.Choose("pause", 2) == 1 && servers.Contains(receiver);
        var isLong = Choose.Choose("long", 4) == 3 && _hasLongStalls;
        var length = isLong
            ? Choose.Between("length", _longLeast, _longMost)
            : Choose.Exponential("length", settings.TimeScale * 2);
        if (isLong)
            _long.Add((isPause ? receiver : null, Now + length.Ticks));
        if (isPause)
        {
            var generation = receiver.Generation;
            receiver.Pause();
            EvenLater(length, () =>
            {
                if (receiver.Generation == generation)
                    receiver.Resume();
            });
            return;
        }

        World.Scheduler.Record(null, TraceKind.Fault, receiver.Index, length.Ticks,
            $"a message from {World.Nodes[connection.RemoteHost]} to {receiver} is {Seconds.Duration(length)} late");
        connection.Tcp!.Delay(length);
    }

    private void Remember(int host, SimConnection connection)
    {
        var sender = connection.RemoteHost;
        if (_seen.Add((host, sender)) && servers.Any(server => server.Index == host || server.Index == sender))
            _pairs.Add((World.Nodes[host], sender));
    }
}
