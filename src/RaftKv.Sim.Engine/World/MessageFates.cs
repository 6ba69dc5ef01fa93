namespace RaftKv.Sim.World;

/// <summary>Draws what <see cref="MessageConditions"/> do to each message on one link.</summary>
/// <remarks>
/// Each message has random choices of its own, which depend on when it is sent. With one stream for the link, a
/// reduction could hardly remove an operation: the faults of all later messages would move to other messages.
/// </remarks>
internal sealed class MessageFates(Scheduler scheduler, Decisions decisions, Lane lane)
{
    /// <summary>A message keeps its choices if it moves within such a period, and keeps its place in it.</summary>
    private const long PeriodTicks = 100 * TimeSpan.TicksPerMillisecond;

    private const int MessagesPerPeriod = 1000;

    /// <summary>Each message has one number for its choices, and one for each of its three faults.</summary>
    private const int NumbersPerMessage = 4;

    /// <summary>
    /// A link with so many messages on their way repeats none. If each reply causes a request, copies would otherwise
    /// multiply until the memory is full.
    /// </summary>
    private const int MostInFlightToRepeat = 64;

    private long _period;
    private int _sentInPeriod;

    /// <summary>The number of messages that are on their way.</summary>
    public int InFlight { get; set; }

    /// <summary>Draws the fate of the next message.</summary>
    /// <param name="link">The link.</param>
    /// <param name="faults">The rates of its faults.</param>
    public MessageFate Draw(Link link, MessageConditions faults)
    {
        var number = NextNumber();
        var (choose, noise) = (decisions.Stream(lane.Incident(number)), decisions.Noise(lane.Incident(number)));
        var delay = faults.Delay / 2;
        var latency = link.DrawLatency(noise) + delay + noise.Exponential("message delay", delay);
        var (untilCopy, lateness) = (link.DrawLateness(choose), link.DrawLateness(choose));
        var loss = DrawFault(number + 1, faults.Drop);
        var mayRepeat = loss is null && InFlight < MostInFlightToRepeat;
        var repeat = DrawFault(number + 2, mayRepeat ? faults.Duplicate : Ratio.Zero);
        var late = DrawFault(number + 3, loss is null ? faults.Late : Ratio.Zero);
        return new(late is null ? latency : latency + lateness, latency + untilCopy, repeat, loss, late);

        // A rate of zero draws a number, too, so that the other faults stay when a reduction turns one kind off.
        Incident? DrawFault(int fault, Ratio rate) =>
            choose.Choose("fault", Math.Max(rate.Denominator, 1)) < rate.Numerator
            && decisions.Incidents.TryBegin(lane.Incident(fault), scheduler.NowTicks)
                ? lane.Incident(fault)
                : null;
    }

    /// <summary>In a run of many hours or a flood, two messages may share their choices. That does no harm.</summary>
    private int NextNumber()
    {
        var period = scheduler.NowTicks / PeriodTicks;
        if (period != _period)
            (_period, _sentInPeriod) = (period, 0);
        return unchecked((int)(((period * MessagesPerPeriod) + _sentInPeriod++) * NumbersPerMessage));
    }
}

/// <summary>What happens to one message.</summary>
/// <param name="Delay">The time until it arrives, unless it is lost.</param>
/// <param name="DelayOfCopy">The time until its copy arrives, if it has one.</param>
/// <param name="Repeat">The incident that makes a copy; null: there is none.</param>
/// <param name="Loss">The incident that loses it; null: none does.</param>
/// <param name="Late">The incident that has made its delay long; null: none has.</param>
internal readonly record struct MessageFate(
    TimeSpan Delay, TimeSpan DelayOfCopy, Incident? Repeat, Incident? Loss, Incident? Late);
