using RaftKv.Diagnostics;

namespace RaftKv.Sim.World;

/// <summary>
/// Runs a world on one thread. It first runs all work that is ready, in order. Then virtual time jumps to the next
/// event. So computing takes no virtual time.
/// </summary>
internal sealed class Scheduler(Trace trace)
{
    private const long Prime = 0x100000001B3;
    private const long MostEventsAtOneTime = 1_000_000;

    private readonly EventQueue _events = new();
    private readonly Queue<Work> _ready = [];
    private readonly ThreadGuard _thread = new();
    private long _order;
    private long _untilTicks;
    private long _eventsBeforeNow;
    private Func<bool>? _isDone;
    private bool _isMet;

    public Trace Trace { get; } = trace;

    public FaultCounts Faults { get; } = new();

    /// <summary>The virtual time since the start, in ticks of 100 ns.</summary>
    public long NowTicks { get; private set; }

    /// <summary>The loop whose callback runs now; null for events of the world itself.</summary>
    public SimLoop? Current { get; private set; }

    /// <summary>The failure that has ended the run; null if there is none.</summary>
    public WorldFailure? Failure { get; private set; }

    /// <summary>Called before each event, whose number is <see cref="EventCount"/>.</summary>
    public Action? Watch { get; set; }

    /// <summary>Called after each callback of a node.</summary>
    public Action<SimLoop>? CallbackEnded { get; set; }

    /// <summary>
    /// Called when code begins to wait for the world. It gets the callback of a post or a timer, the operation of a
    /// disk, or a packet.
    /// </summary>
    public Action<object>? WaitBegins { get; set; }

    /// <summary>Called before each callback of a node.</summary>
    public Action<SimLoop>? CallbackBegins { get; set; }

    /// <summary>Ends the run at the first trace line with this text; null: nothing does.</summary>
    public string? Until { get; set; }

    /// <summary>The number of events and callbacks that have run.</summary>
    public long EventCount { get; private set; }

    /// <summary>Runs the loop on other threads, so that simulated code may block; null: it never blocks.</summary>
    public ICarriers? Carriers { get; set; }

    /// <summary>Detects callbacks that use the thread pool or a real timer; null: nothing does.</summary>
    public EscapeDetector? Escapes { get; init; }

    /// <summary>Runs the work that .NET's own types give to the thread pool; null: such work is an escape.</summary>
    public PoolHops? Hops { get; set; }

    /// <summary>Watches the tasks that fail; null: nothing does.</summary>
    public UnawaitedTasks? Tasks { get; set; }

    /// <summary>The context of events that run on no node; null: they have none.</summary>
    public WorldContext? Context { get; set; }

    /// <summary>Whether nothing will ever happen again, unless the caller of the world does something.</summary>
    public bool IsIdle => _ready.Count == 0 && _events.Count == 0;

    /// <summary>Whether a node that starts from now on fails the run if it blocks for ever.</summary>
    public bool RefusesBlocking { get; set; }

    /// <summary>True from the beginning of a run to its end.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Schedules an event after a delay, on a loop or in the world itself (null).</summary>
    public EventHandle After(TimeSpan delay, SimLoop? loop, SimEvent target, long argument = 0) =>
        At(NowTicks + delay.Ticks, loop, target, argument);

    /// <summary>Schedules an event at a time. Events with equal times run in the order of scheduling.</summary>
    public EventHandle At(long timeTicks, SimLoop? loop, SimEvent target, long argument = 0)
    {
        if (!_thread.IsHome("an event was scheduled"))
            throw new EscapeException(_thread.Escape!);
        ArgumentOutOfRangeException.ThrowIfLessThan(timeTicks, NowTicks);
        if (target is Packet)
            WaitBegins?.Invoke(target);
        return _events.Add(timeTicks, loop, target, argument);
    }

    /// <summary>Cancels an event.</summary>
    /// <returns>False if it has already run or was cancelled before.</returns>
    public bool Cancel(EventHandle handle) => _events.Cancel(handle);

    /// <summary>Queues work that is ready to run.</summary>
    public void Enqueue(in Work work)
    {
        if (_thread.IsHome("a callback was posted"))
            _ready.Enqueue(work);
    }

    /// <summary>Ends the run with a failure. Only the first failure counts.</summary>
    public void Fail(SimLoop? loop, Exception cause) => Fail(loop, loop?.Name, cause);

    /// <summary>
    /// Records a failure that happened before now, and removes what came after it from the trace. It replaces any later
    /// failure.
    /// </summary>
    public void FailEarlier(long atTicks, Exception cause, string? node = null)
    {
        (Failure, NowTicks) = (null, Math.Min(NowTicks, atTicks));
        Trace.CutAfter(NowTicks);
        Fail(null, node, cause);
    }

    /// <summary>Makes a failure that was found late the run's own, unless that one is at least as early.</summary>
    public void FailIfFirst(WorldFailure? found)
    {
        if (found is not null && !(Failure?.AtTicks <= found.AtTicks))
            FailEarlier(found.AtTicks, found.Cause, found.Node);
    }

    /// <summary>
    /// Adds the numbers of an event to the trace hash, and its text to the trace if that is recorded.
    /// </summary>
    public void Record(
        SimLoop? loop,
        TraceKind kind,
        long first,
        long second,
        [System.Runtime.CompilerServices.InterpolatedStringHandlerArgument("")] ref TraceText text,
        long sentTicks = 0,
        string? peer = null)
    {
        Trace.Hash.Add(NowTicks, ((long)kind << 32) | (uint)(loop?.Index ?? -1), first, second);
        Faults.AddLine(kind, first, second);
        if (Trace.IsRecording)
            Add(loop, new TraceLine(NowTicks, loop?.Name, kind, text.ToStringAndClear())
            {
                First = first,
                Second = second,
                SentTicks = sentTicks,
                Peer = peer,
            });
    }

    /// <summary>Adds a line that only recorded traces have. It must not change the hash.</summary>
    public void Remark(SimLoop? loop, TraceKind kind, string text) =>
        Add(loop, new TraceLine(NowTicks, loop?.Name, kind, text));

    /// <summary>The messages on their way, with their times of arrival.</summary>
    public IEnumerable<(long TimeTicks, Packet Packet)> PendingPackets =>
        _events.Pending.Where(pending => pending.Target is Packet)
            .Select(pending => (pending.TimeTicks, (Packet)pending.Target));

    /// <summary>The messages without a connection that are on their way, with their times of arrival.</summary>
    public IEnumerable<(long TimeTicks, Datagram Datagram)> PendingDatagrams =>
        _events.Pending.Where(pending => pending.Target is Datagram)
            .Select(pending => (pending.TimeTicks, (Datagram)pending.Target));

    /// <summary>
    /// Runs until <paramref name="isDone"/> returns true, the given time has come, or a failure occurs.
    /// </summary>
    /// <returns>Whether <paramref name="isDone"/> returned true.</returns>
    public bool Run(long untilTicks, Func<bool>? isDone = null)
    {
        (_untilTicks, _isDone, _isMet, IsRunning) = (untilTicks, isDone, false, true);
        _eventsBeforeNow = EventCount;
        if (Carriers is null)
            Go();
        else
            Carriers.Run(this);
        if (!_isMet && Failure is null && untilTicks != long.MaxValue)
            NowTicks = Math.Max(NowTicks, untilTicks);
        return _isMet;
    }

    /// <summary>
    /// Goes on with the current run until it ends. If the code of an event blocks, another thread calls this method
    /// while the first one is still in it.
    /// </summary>
    public void Go()
    {
        var outside = SynchronizationContext.Current;
        var (outerTasks, outerHops) = (Tasks?.Listen(), Escapes?.Hops);
        Escapes?.Hops = Hops;
        Adopt();
        try
        {
            while (IsRunning)
                IsRunning = RunNext();
        }
        finally
        {
            Hops?.Abandon();
            Escapes?.Hops = outerHops;
            if (Tasks is not null)
                UnawaitedTasks.HandBackTo(outerTasks);
            SynchronizationContext.SetSynchronizationContext(outside);
        }
    }

    /// <summary>Makes the current thread the one that may use this scheduler.</summary>
    public void Adopt() => _thread.Adopt();

    private void Fail(SimLoop? loop, string? node, Exception cause)
    {
        if (Failure is not null)
            return;
        Failure = new WorldFailure(NowTicks, node, cause);
        Record(loop, TraceKind.Failure, 0, 0, $"{Failure}");
    }

    private void Add(SimLoop? loop, TraceLine line)
    {
        Trace.Add(line with { Event = EventCount - 1 });
        if (Until is not null && $"{line}".Contains(Until, StringComparison.Ordinal))
            Fail(loop, new InvariantViolationException("reached", line.Text));
    }

    private bool RunNext()
    {
        if (Failure is not null)
            return false;
        if (_isDone is not null && _isDone())
        {
            _isMet = true;
            return false;
        }

        Watch?.Invoke();
        if (_ready.TryDequeue(out var work))
            Dispatch(work);
        else if (_events.TryTake(_untilTicks, out var due))
            Advance(due);
        else
            return false;
        if (_thread.Escape is { } escape)
            Fail(null, new EscapeException(escape));
        return IsRunning;
    }

    private void Advance(in DueEvent due)
    {
        if (due.TimeTicks > NowTicks)
            _eventsBeforeNow = EventCount;
        NowTicks = due.TimeTicks;
        var where = ((long)TraceKind.Event << 32) | (uint)(due.Loop?.Index ?? -1);
        Trace.Hash.Add(NowTicks, where, due.Argument, _order);
        Dispatch(new Work(due.Loop, due.Target, null, due.Argument));
    }

    private void Dispatch(in Work work)
    {
        var loop = work.Loop;
        if (loop is not null)
        {
            if (loop.IsStopped)
            {
                work.Discard();
                return;
            }

            if (loop.IsPaused)
            {
                loop.Hold(work);
                return;
            }
        }

        // The hash includes the order of all callbacks, so it changes if a continuation runs on another loop or too
        // early.
        _order = (_order ^ (loop?.Index ?? -1)) * Prime;
        EventCount++;
        Current = loop;
        var context = (SynchronizationContext?)loop ?? Context;
        SynchronizationContext.SetSynchronizationContext(context);
        try
        {
            if (loop is not null)
                CallbackBegins?.Invoke(loop);
            RunOn(loop, work);
            Hops?.RunAll();
            if (Escapes?.Take() is { } escape)
                throw new EscapeException(escape);
            if (loop is not null)
                CallbackEnded?.Invoke(loop);
            if (SynchronizationContext.Current != context)
                throw new EscapeException("a callback left another synchronization context behind");
            // A program may switch threads any number of times at one instant, so skip this check for programs.
            if (EventCount - _eventsBeforeNow > MostEventsAtOneTime && Carriers is null)
            {
                throw new InvariantViolationException("time passes",
                    $"{MostEventsAtOneTime} callbacks ran while simulated time stood still; look for a timer that is "
                    + "always due, or a callback that posts itself");
            }
        }
        catch (Exception exception)
        {
            Fail(loop, exception);
        }

        Tasks?.EndCallback(loop);
        Current = null;
    }

    private static void RunOn(SimLoop? loop, in Work work)
    {
        try
        {
            work.Run();
        }
        catch (Exception exception) when (exception is not (InvariantViolationException or EscapeException))
        {
            if (loop?.FaultHandler is not { } handler || !handler(exception))
                throw;
        }
    }
}
