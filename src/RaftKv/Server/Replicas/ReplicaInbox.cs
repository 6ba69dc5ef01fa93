using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>Collects a replica's inputs, and starts a turn when there is one or the core's deadline has come.</summary>
internal sealed class ReplicaInbox : IDisposable
{
    private readonly NodeLoop _loop;
    private readonly TurnMemory _memory;
    private readonly Func<long> _now;
    private readonly Action _runTurn;
    private readonly ITimer _timer;
    private List<Input>? _inputs;
    private long _armedFor = long.MaxValue;
    private bool _isTurnScheduled;
    private bool _isClosed;
    private bool _isWithdrawn;

    /// <param name="platform">The replica's platform.</param>
    /// <param name="memory">Has the lists for the inputs.</param>
    /// <param name="now">The clock of the deadlines.</param>
    /// <param name="runTurn">Runs a turn. It is not called after <see cref="Dispose"/>.</param>
    public ReplicaInbox(NodePlatform platform, TurnMemory memory, Func<long> now, Action runTurn)
    {
        (_loop, _memory, _now, _runTurn) = (platform.Loop, memory, now, runTurn);
        _timer = platform.Time.CreateTimer(
            static inbox => ((ReplicaInbox)inbox!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Keeps an input for the next turn.</summary>
    public void Add(in Input input)
    {
        if (_isClosed || (_isWithdrawn && !IsOfCaller(input.Kind)))
            return;
        (_inputs ??= _memory.Take()).Add(input);
        ScheduleTurn();
    }

    /// <summary>Takes the inputs, if any. Give the list to <see cref="TurnMemory.Return"/> after use.</summary>
    public List<Input>? Take()
    {
        (var inputs, _inputs) = (_inputs, null);
        return inputs;
    }

    /// <summary>Runs a turn soon, even without an input.</summary>
    public void ScheduleTurn()
    {
        if (_isTurnScheduled)
            return;
        _isTurnScheduled = true;
        _loop.Post(static inbox => ((ReplicaInbox)inbox!).OnTurn(), this);
    }

    /// <summary>Runs a turn at once. No turn of any replica may be running.</summary>
    public void RunTurn()
    {
        if (!_isClosed)
            _runTurn();
    }

    /// <summary>Replaces the time at which <see cref="Input.TimePassed"/> arrives; the largest value: never.</summary>
    public void WakeAt(long deadline)
    {
        if (deadline == _armedFor)
            return;
        _armedFor = deadline;
        var due = deadline == long.MaxValue
            ? Timeout.InfiniteTimeSpan
            : TimeSpan.FromTicks(Math.Max(0, deadline - _now()));
        _timer.Change(due, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Withdraws the core, and drops all inputs but the requests of callers, which it refuses.</summary>
    public void Withdraw(Raft raft)
    {
        raft.Withdraw();
        _isWithdrawn = true;
        _inputs?.RemoveAll(input => !IsOfCaller(input.Kind));
        ScheduleTurn();
    }

    /// <summary>Ends the turns, and drops later inputs.</summary>
    public void Dispose()
    {
        _isClosed = true;
        _timer.Dispose();
    }

    private static bool IsOfCaller(InputKind kind) =>
        kind is InputKind.Propose or InputKind.Read or InputKind.Transfer or InputKind.ChangeMembership;

    private void OnTimer()
    {
        _armedFor = long.MaxValue;
        Add(Input.TimePassed);
    }

    private void OnTurn()
    {
        _isTurnScheduled = false;
        RunTurn();
    }
}
