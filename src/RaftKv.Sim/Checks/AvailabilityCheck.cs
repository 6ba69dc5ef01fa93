using System.Globalization;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Times what clients wait for at a healthy majority, with all their retries. Only a named cause may keep one waiting
/// for long.
/// </summary>
internal sealed class AvailabilityCheck(SimWorld world, TimeSpan electionTimeout)
{
    public const string Property = "a healthy majority serves";

    public const int LimitInTimeouts = 10;

    private readonly List<Cause> _causes = [];
    private readonly List<Wait> _waits = [];
    private bool _isTicking;

    /// <summary>The longest wait without a cause, in election timeouts.</summary>
    public double LongestWait { get; private set; }

    /// <summary>The number of waits that have ended.</summary>
    public int Served { get; private set; }

    public bool IsWaiting => _waits.Count > 0;

    /// <summary>Whether <see cref="Stop"/> was called. Clients then begin nothing new.</summary>
    public bool IsOver { get; private set; }

    private TimeSpan Step => electionTimeout / 4;

    /// <summary>Names a cause. While it holds, time does not count, up to a limit for each call.</summary>
    public void Excuse(Func<bool> holds, TimeSpan limit) => _causes.Add(new Cause(holds, limit));

    public void Stop()
    {
        _waits.ForEach(Judge);
        IsOver = true;
    }

    /// <summary>Writes and reads in turn until <see cref="Stop"/>. A call returns whether it was served.</summary>
    public async Task RunAsync(TimeProvider time, Func<Task<bool>> write, Func<Task<bool>> read)
    {
        while (!IsOver)
        {
            await InsistAsync("the steady client's write", write, time);
            await InsistAsync("the steady client's read", read, time);
            await Task.Delay(electionTimeout / 2, time);
        }
    }

    /// <summary>Repeats a call until it says that it was served, as an application does.</summary>
    public async Task InsistAsync(string what, Func<Task<bool>> call, TimeProvider time)
    {
        var end = Begin(what);
        while (!IsOver && !await call())
            await Task.Delay(Step, time);
        end();
    }

    /// <summary>Begins to time a wait, such as that of a watch for an event which is committed.</summary>
    /// <returns>Ends the wait.</returns>
    public Action Begin(string what)
    {
        if (!_isTicking)
            world.After(Step, Tick);
        _isTicking = true;
        var wait = new Wait(what, world.Now, []);
        _waits.Add(wait);
        return () =>
        {
            Judge(wait);
            _waits.Remove(wait);
            Served++;
        };
    }

    private void Tick()
    {
        if (IsOver)
            return;
        world.After(Step, Tick);
        foreach (var wait in _waits)
        {
            var cause = _causes.Find(each => each.Holds() && Step * wait.ExcusedSteps.Count(each.Equals) < each.Limit);
            if (cause is not null)
                wait.ExcusedSteps.Add(cause);
            Judge(wait);
        }
    }

    private void Judge(Wait wait)
    {
        if (IsOver)
            return;
        var timeouts = (world.Now - wait.Since - (Step * wait.ExcusedSteps.Count)) / electionTimeout;
        LongestWait = Math.Max(LongestWait, timeouts);
        if (timeouts <= LimitInTimeouts)
            return;
        var length = timeouts.ToString("F1", CultureInfo.InvariantCulture);
        world.Fail(Property, $"{wait.What} from {Seconds.Moment(wait.Since.Ticks)} has waited "
            + $"for {length} election timeouts without a cause");
    }

    private sealed record Cause(Func<bool> Holds, TimeSpan Limit);

    private sealed record Wait(string What, TimeSpan Since, List<Cause> ExcusedSteps);
}
