namespace RaftKv.Sim.World;

/// <summary>One direction of the network between two hosts.</summary>
internal sealed class Link(Scheduler scheduler, int from, int to, LinkConditions conditions, Decisions decisions)
{
    /// <summary>A message never waits longer for its turn, so a repaired link is soon fast again.</summary>
    private const long LongestQueueTicks = TimeSpan.TicksPerSecond;

    /// <summary>Multiples of the usual delay of a late message. The longest outlasts most time-outs.</summary>
    private static readonly int[] _lateFactors = [1, 8, 64];

    private readonly Lane _lane = Lanes.Links[(from << 8) | to];
    private int _troubles;
    private long _busyUntilTicks;
    private readonly Queue<Work> _held = [];

    /// <summary>The sending host.</summary>
    public int From { get; } = from;

    /// <summary>The receiving host.</summary>
    public int To { get; } = to;

    /// <summary>When false, messages are lost, both when they are sent and when they would arrive.</summary>
    public bool IsUp
    {
        get;
        set
        {
            var comesUp = value && !field;
            field = value;
            if (comesUp)
                CameUp?.Invoke();
        }
    } = true;

    /// <summary>Called when the link was down, and is up again.</summary>
    public Action? CameUp { private get; init; }

    /// <summary>When true, a firewall refuses new connections as if nothing listened.</summary>
    public bool Refuses { get; set; }

    /// <summary>True while arriving messages wait for <see cref="Release"/>.</summary>
    public bool IsHeld { get; private set; }

    public LinkConditions Conditions { get; set; } = conditions;

    /// <summary>The delay that the distance adds to each message, under any <see cref="Conditions"/>.</summary>
    public TimeSpan ExtraLatency { get; set; }

    /// <summary>The bottleneck that ordered messages pass; null: none.</summary>
    public SharedWire? Wire { get; set; }

    /// <summary>The number of messages that were sent in order.</summary>
    public long Messages { get; private set; }

    /// <summary>The random choices of this link.</summary>
    public IDecisions Choose { get; } = decisions.Stream(Lanes.Links[(from << 8) | to]);

    /// <summary>The faults of its messages without a connection.</summary>
    public MessageFates Fates => field ??= new(scheduler, decisions, Lanes.Services.Messages[_lane.Number]);

    /// <summary>Holds arriving messages back.</summary>
    public void Hold() => IsHeld = true;

    /// <summary>Delivers all held messages at once, in order.</summary>
    public void Release()
    {
        IsHeld = false;
        while (_held.TryDequeue(out var work))
            scheduler.Enqueue(work);
    }

    /// <summary>Decides whether an arriving message goes through, waits or is lost.</summary>
    public Passage Admit(SimLoop? loop, SimEvent arrival, long argument)
    {
        if (!IsUp)
            return Passage.Lost;
        if (!IsHeld)
            return Passage.Free;
        _held.Enqueue(new Work(loop, arrival, null, argument));
        return Passage.Held;
    }

    /// <summary>Draws whether a fault hits a message. The fault is an incident, which a plan may leave out.</summary>
    /// <returns>The incident; null if there is no fault.</returns>
    public Incident? DrawTrouble(string what, Ratio probability)
    {
        if (!Choose.Chance(what, probability))
            return null;
        var incident = _lane.Incident(++_troubles);
        return decisions.Incidents.TryBegin(incident, scheduler.NowTicks) ? incident : null;
    }

    /// <summary>Like <see cref="DrawTrouble"/>, and tells the effect in the trace.</summary>
    public bool HasTrouble(string what, Ratio probability, string sender, string receiver, string effect)
    {
        if (DrawTrouble(what, probability) is not { } incident)
            return false;
        Tell(incident, sender, receiver, effect);
        return true;
    }

    /// <summary>Tells in the trace what a fault does to a message.</summary>
    public void Tell(Incident incident, string sender, string receiver, string effect)
    {
        if (scheduler.Trace.IsRecording)
            scheduler.Trace.Add(new TraceLine(
                scheduler.NowTicks, null, TraceKind.Fault, $"a message from {sender} to {receiver} {effect}")
            {
                Event = scheduler.EventCount - 1,
                Incident = incident,
            });
    }

    /// <summary>Lets a message use the bandwidth after those before it.</summary>
    /// <returns>The time at which its last byte has left.</returns>
    public long Transmit(int bytes)
    {
        Messages++;
        var now = scheduler.NowTicks;
        if (Conditions.BytesPerSecond == 0)
            return now;
        var end = Math.Max(now, _busyUntilTicks) + (bytes * TimeSpan.TicksPerSecond / Conditions.BytesPerSecond);
        _busyUntilTicks = Math.Min(end, now + LongestQueueTicks);
        return _busyUntilTicks;
    }

    /// <summary>Draws the delay of a message.</summary>
    public TimeSpan DrawLatency() => DrawLatency(Choose);

    /// <inheritdoc cref="DrawLatency()"/>
    public TimeSpan DrawLatency(IDecisions choose)
    {
        var latency = ExtraLatency + Conditions.LatencyLeast + choose.Exponential("jitter", Conditions.JitterMean);
        return choose.Chance("straggler", Conditions.Straggler)
            ? latency + choose.Exponential("straggler delay", Conditions.StragglerDelayMean)
            : latency;
    }

    /// <summary>Draws the additional delay of a late message without a connection.</summary>
    public TimeSpan DrawLateness(IDecisions choose)
    {
        var factor = _lateFactors[choose.Choose("how late", _lateFactors.Length)];
        return choose.Exponential("reorder delay", Conditions.ReorderDelayMean) * factor;
    }
}

/// <summary>The decision of a link on an arriving message.</summary>
internal enum Passage
{
    Free,
    Held,
    Lost,
}
