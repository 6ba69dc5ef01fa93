using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Stalls a request between two of its steps: a message is late, or its receiver is paused just as it arrives. The
/// receiver then goes on with an old answer. A pause at a random time rarely hits that millisecond.
/// </summary>
/// <remarks>
/// All pairs of hosts that have talked are equally likely. Otherwise polling would draw most stalls. In a test with
/// properties, long stalls go on after the other faults, and <c>Always</c> then runs only once a second.
/// docs/reference/simulated-programs.md says what a test must allow for.
/// </remarks>
internal sealed class MessageStalls : RepeatingFaults
{
    /// <summary>A request with a transaction takes about this many messages.</summary>
    private const int MostSkipped = 8;

    /// <summary>A long stall often stops all work, and few steps are in danger. So several come in a row.</summary>
    private const int MostLongStalls = 6;

    /// <summary>This many come even if the client has ended. Workers with leases do not wait for clients.</summary>
    private const int FewestLongStalls = 4;

    /// <summary>The time after a long pause in which each message pauses the host again.</summary>
    private static readonly TimeSpan _wakeUpTime = TimeSpan.FromSeconds(5);

    private readonly IReadOnlyList<SimNode> _servers;
    private readonly FaultSettings _settings;
    private readonly List<(SimNode Receiver, int Sender)> _pairs = [];
    private readonly HashSet<(int Receiver, int Sender)> _seen = [];
    private readonly bool _areLong;
    private int _longStalls;
    private long _endTicks;
    private long _awakeTicks;
    private SimNode? _paused;

    private MessageStalls(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings, Lane lane)
        : base(world, settings.PauseEvery / 8, lane)
    {
        _servers = servers;
        _settings = settings;
        _areLong = lane == Lanes.Services.LongStalls;
    }

    /// <summary>The time that all long stalls of a seed take at most.</summary>
    public static TimeSpan LongestSeries => (TimeSpan.FromSeconds(70) + _wakeUpTime) * MostLongStalls;

    /// <summary>True during a long stall, and while its host wakes up.</summary>
    public bool HasEffect => IsUnderWay || World.Scheduler.NowTicks < _awakeTicks;

    public bool IsUsedUp => _longStalls == MostLongStalls;

    public bool HasHadEnough => _longStalls >= FewestLongStalls;

    private bool IsUnderWay => World.Scheduler.NowTicks < _endTicks && _paused?.IsPaused != false;

    /// <summary>Returns stalls of about a second.</summary>
    public static MessageStalls Short(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings) =>
        new(world, servers, settings, Lanes.Services.ShortStalls);

    /// <summary>Returns stalls that outlast the usual time-outs and leases, which have 30 or 60 seconds.</summary>
    /// <returns>Null in a seed with crashes. They would break the stalled connection before the stall ends.</returns>
    public static MessageStalls? Long(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings) =>
        settings is { PauseEvery.Ticks: > 0, CrashEvery.Ticks: 0 }
            ? new(world, servers, settings, Lanes.Services.LongStalls)
            : null;

    /// <summary>Takes the crashes out of half of the seeds with pauses, so that those have long stalls.</summary>
    public static FaultSettings MakeRoom(FaultSettings settings, IDecisions choose) =>
        settings.PauseEvery > TimeSpan.Zero && choose.Choose("long stalls", 2) == 1
            ? settings with { CrashEvery = TimeSpan.Zero, PowerLossPercent = 0 }
            : settings;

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
        if (_pairs.Count == 0 || HasEffect || IsUsedUp)
            return;
        var (receiver, sender) = _pairs[Choose.Choose("pair", _pairs.Count)];
        var skipped = Choose.Choose("skipped messages", MostSkipped);
        SimConnection? hit = null;
        var strike = InThisIncident(() =>
        {
            if (_areLong)
                StallForLong(receiver, hit!);
            else
                StallBriefly(receiver, hit!);
        });
        World.Network.Arriving += Count;

        void Count(int host, SimConnection connection)
        {
            if (host != receiver.Index || connection.RemoteHost != sender || skipped-- > 0)
                return;
            World.Network.Arriving -= Count;
            hit = connection;
            if (!IsStopped && !HasEffect && !IsUsedUp)
                strike();
        }
    }

    private void StallBriefly(SimNode receiver, SimConnection connection)
    {
        if (Choose.Choose("pause", 2) == 1 && _servers.Contains(receiver))
            Pause(receiver, DrawShortLength());
        else
            Delay(receiver, connection, DrawShortLength());
    }

    /// <summary>
    /// Mostly pauses a host that gets an answer, because it then acts on old knowledge for several steps. A stalled
    /// request is one such step, so half of them are spared. A late answer would only time out, as a lost one does.
    /// </summary>
    private void StallForLong(SimNode receiver, SimConnection connection)
    {
        var isAnswer = !connection.Tcp!.IsAccepted;
        var canPause = _servers.Contains(receiver);
        var isSpared = isAnswer ? !canPause : Choose.Choose("stalled request", 2) == 0;
        if (isSpared)
            return;
        var isPause = isAnswer || (canPause && Choose.Choose("pause", 4) == 3);
        var length = DrawLongLength();
        _longStalls++;
        _endTicks = World.Scheduler.NowTicks + length.Ticks;
        _paused = isPause ? receiver : null;
        if (!isPause)
        {
            Delay(receiver, connection, length);
            return;
        }

        _awakeTicks = _endTicks + _wakeUpTime.Ticks;
        Pause(receiver, length);
        EvenLater(length, () => WakeSlowly(receiver));
    }

    /// <summary>
    /// Pauses a host briefly at each message, as if its memory came back from a swap file. It may have lost a lease
    /// without knowing it, so all its next steps can race with the new owner, and not only the stalled one.
    /// </summary>
    private void WakeSlowly(SimNode host)
    {
        var pause = InThisIncident(() => Pause(host, DrawShortLength()));
        World.Network.Arriving += PauseAgain;
        EvenLater(_wakeUpTime, () => World.Network.Arriving -= PauseAgain);

        void PauseAgain(int receiver, SimConnection connection)
        {
            if (receiver == host.Index)
                pause();
        }
    }

    private TimeSpan DrawShortLength() => Choose.Exponential("length", _settings.TimeScale * 2);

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
