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

    /// <summary>It does not follow from the duration of the faults, which <c>minimize</c> shortens.</summary>
    private static readonly TimeSpan _latestBegin = TimeSpan.FromSeconds(20);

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
    public bool IsUnderWay =>
        World.Scheduler.NowTicks < _endTicks && (HitsFollowUps || _paused?.IsPaused != false);

    public bool IsUsedUp => _longStalls == MostLongStalls;

    private long BeginTicks { get; init; }

    /// <summary>
    /// True if only requests are hit that a host sends as soon as it has an answer. It acts on what it has just read,
    /// perhaps under a lease. Most other messages are polls, and a stall of those shows nothing.
    /// </summary>
    private bool HitsFollowUps { get; init; }

    private bool MayStall => !IsStopped && !IsUnderWay && !IsUsedUp;

    /// <summary>Returns stalls of about a second.</summary>
    public static MessageStalls Short(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings) =>
        new(world, servers, settings, ShortLane);

    /// <summary>Returns stalls that outlast the usual time-outs and leases, which have 30 or 60 seconds.</summary>
    /// <remarks>Other faults hit little during such a stall, so the first one may begin at any time.</remarks>
    public static MessageStalls Long(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    {
        // The stream of an incident does not change with the noise of a schedule.
        var choose = world.Decisions.Stream(new Incident(Concern.Crash, LongLane, 0));
        var delay = choose.Between("first long stall", TimeSpan.Zero, _latestBegin);
        return new(world, servers, settings, LongLane)
        {
            BeginTicks = world.Scheduler.NowTicks + delay.Ticks,
            HitsFollowUps = choose.Choose("follow-ups", 4) > 0,
        };
    }

    /// <summary>Returns whether a host is in a long pause.</summary>
    public bool Holds(SimNode host) => IsUnderWay && host == _paused && host.IsPaused;

    public override void Start()
    {
        World.Network.Arriving += Remember;
        base.Start();
    }

    protected override void Strike()
    {
        if (_pairs.Count == 0 || World.Scheduler.NowTicks < BeginTicks || !MayStall)
            return;
        if (HitsFollowUps)
            AimAtFollowUp();
        else
            AimAtArrival();
    }

    private void AimAtFollowUp()
    {
        var skipped = Choose.Choose("skipped messages", MostSkipped);
        SimConnection? hit = null;
        var strike = InThisIncident(() => Stall(World.Nodes[hit!.Peer.RemoteHost], hit.Peer));
        World.Network.FollowingUp += Count;

        void Count(int host, SimConnection connection)
        {
            if (!HasServer(host, connection.RemoteHost) || skipped-- > 0)
                return;
            World.Network.FollowingUp -= Count;
            hit = connection;
            if (MayStall)
                strike();
        }
    }

    private void AimAtArrival()
    {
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
            if (MayStall)
                strike();
        }
    }

    /// <param name="host">The host that may be paused: the sender of a follow-up, and otherwise the receiver.</param>
    /// <param name="receiving">The end at which the message arrives.</param>
    private void Stall(SimNode host, SimConnection receiving)
    {
        var isPause = Choose.Choose("pause", 2) == 1 && _servers.Contains(host);
        var length = _areLong ? DrawLongLength() : Choose.Exponential("length", _settings.TimeScale * 2);
        if (_areLong)
        {
            _longStalls++;
            _endTicks = World.Scheduler.NowTicks + length.Ticks;
            _paused = isPause ? host : null;
        }

        if (isPause)
            Pause(host, length);
        // A follow-up is on its way already. With the delay, it is as if the pause had begun just before it.
        if (!isPause || HitsFollowUps)
            Delay(receiving, length);
    }

    private TimeSpan DrawLongLength()
    {
        var outlasted = TimeSpan.FromSeconds(Choose.Choose("a minute", 4) == 3 ? 60 : 30);
        return outlasted + Choose.Between("excess", TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10));
    }

    private void Pause(SimNode host, TimeSpan length)
    {
        var generation = host.Generation;
        host.Pause();
        EvenLater(length, () =>
        {
            if (host.Generation == generation)
                host.Resume();
        });
    }

    private void Delay(SimConnection connection, TimeSpan length)
    {
        var receiver = World.Nodes[connection.Peer.RemoteHost];
        World.Scheduler.Record(null, TraceKind.Fault, receiver.Index, length.Ticks,
            $"a message from {World.Nodes[connection.RemoteHost]} to {receiver} is {Seconds.Duration(length)} late");
        connection.Tcp!.Delay(length);
    }

    private void Remember(int host, SimConnection connection)
    {
        var sender = connection.RemoteHost;
        if (_seen.Add((host, sender)) && HasServer(host, sender))
            _pairs.Add((World.Nodes[host], sender));
    }

    private bool HasServer(int one, int other) => _servers.Any(server => server.Index == one || server.Index == other);
}
