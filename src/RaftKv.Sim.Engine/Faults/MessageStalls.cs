using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Stalls a request between two of its steps: a message is late, or its receiver is paused just as it arrives. The
/// receiver then goes on with an old answer. A pause at a random time rarely hits that millisecond.
/// </summary>
/// <remarks>All pairs of hosts that have talked are equally likely. Otherwise polling would draw most stalls.</remarks>
internal sealed class MessageStalls : RepeatingFaults
{
    /// <summary>A request with a transaction takes about this many messages.</summary>
    private const int MostSkipped = 8;

    /// <summary>A long stall often stops all work, and few steps are in danger. So several come in a row.</summary>
    private const int MostLongStalls = 6;

    private const int ShortLane = 8, LongLane = 10;

    private readonly IReadOnlyList<SimNode> _servers;
    private readonly FaultSettings _settings;
    private readonly List<(SimNode Receiver, int Sender)> _pairs = [];
    private readonly HashSet<(int Receiver, int Sender)> _seen = [];
    private readonly bool _areLong;
    private int _longStalls;
    private long _endTicks;
    private SimNode? _paused;

    private MessageStalls(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings, int lane)
        : base(world, settings.PauseEvery / 8, Concern.Crash, lane)
    {
        _servers = servers;
        _settings = settings;
        _areLong = lane == LongLane;
    }

    /// <summary>The time that all long stalls of a seed take at most.</summary>
    public static TimeSpan LongestSeries { get; } = TimeSpan.FromSeconds(MostLongStalls * 70);

    /// <summary>True during a long stall.</summary>
    public bool IsUnderWay => World.Scheduler.NowTicks < _endTicks && _paused?.IsPaused != false;

    public bool IsUsedUp => _longStalls == MostLongStalls;

    /// <summary>Returns stalls of about a second.</summary>
    public static MessageStalls Short(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings) =>
        new(world, servers, settings, ShortLane);

    /// <summary>Returns stalls that outlast the usual time-outs and leases, which have 30 or 60 seconds.</summary>
    /// <returns>Null in half of the seeds with pauses, because other faults hit little during a stall.</returns>
    public static MessageStalls? Long(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    {
        // The stream of an incident does not change with the noise of a schedule.
        var isChosen = world.Decisions.Stream(new Incident(Concern.Crash, LongLane, 0)).Choose("long stalls", 2) == 1;
        return isChosen && settings.PauseEvery > TimeSpan.Zero ? new(world, servers, settings, LongLane) : null;
    }

    /// <summary>Returns whether a host is in a long pause.</summary>
    public bool Holds(SimNode host) => IsUnderWay && host == _paused;

    public override void Start()
    {
        if (_settings.PauseEvery > TimeSpan.Zero)
            World.Network.Arriving += Remember;
        base.Start();
    }

    protected override void Strike()
    {
        if (_pairs.Count == 0 || IsUnderWay || IsUsedUp)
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
            if (!IsStopped && !IsUnderWay && !IsUsedUp)
                strike();
        }
    }

    private void Stall(SimNode receiver, SimConnection connection)
    {
        var isPause = Choose.Choose("pause", 2) == 1 && _servers.Contains(receiver);
        var length = _areLong ? DrawLongLength() : Choose.Exponential("length", _settings.TimeScale * 2);
        if (_areLong)
        {
            _longStalls++;
            _endTicks = World.Scheduler.NowTicks + length.Ticks;
            _paused = isPause ? receiver : null;
        }

        if (isPause)
            Pause(receiver, length);
        else
            Delay(receiver, connection, length);
    }

    private TimeSpan DrawLongLength()
    {
        var outlasted = TimeSpan.FromSeconds(Choose.Choose("a minute", 4) == 3 ? 60 : 30);
        return outlasted + Choose.Between("excess", TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10));
    }

    private void Pause(SimNode receiver, TimeSpan length)
    {
        var generation = receiver.Generation;
        receiver.Pause();
        EvenLater(length, () =>
        {
            if (receiver.Generation == generation)
                receiver.Resume();
        });
    }

    private void Delay(SimNode receiver, SimConnection connection, TimeSpan length)
    {
        World.Scheduler.Record(null, TraceKind.Fault, receiver.Index, length.Ticks,
            $"a message from {World.Nodes[connection.RemoteHost]} to {receiver} is {Seconds.Duration(length)} late");
        connection.Tcp!.Delay(length);
    }

    private void Remember(int host, SimConnection connection)
    {
        var sender = connection.RemoteHost;
        if (_seen.Add((host, sender)) && _servers.Any(server => server.Index == host || server.Index == sender))
            _pairs.Add((World.Nodes[host], sender));
    }
}
