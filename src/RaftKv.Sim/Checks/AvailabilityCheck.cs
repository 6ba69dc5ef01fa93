using System.Globalization;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Times the calls of a steady client, with all their retries. Only a named cause may keep one waiting for long.
/// </summary>
internal sealed class AvailabilityCheck(SimWorld world, TimeSpan electionTimeout)
{
    public const string Property = "a healthy majority serves";

    private const int LimitInTimeouts = 10;

    private readonly List<Cause> _causes = [];
    private Wait? _wait;
    private bool _isOver;

    /// <summary>The longest wait without a cause, in election timeouts.</summary>
    public double LongestWait { get; private set; }

    /// <summary>The number of calls that have got their answers.</summary>
    public int Served { get; private set; }

    public bool IsWaiting => _wait is not null;

    private TimeSpan Step => electionTimeout / 4;

    /// <summary>Names a cause. While it holds, time does not count, up to a limit for each call.</summary>
    public void Excuse(Func<bool> holds, TimeSpan limit) => _causes.Add(new Cause(holds, limit));

    public void Stop()
    {
        Judge();
        _isOver = true;
    }

    /// <summary>Writes and reads in turn until <see cref="Stop"/>. A call returns whether it was served.</summary>
    public async Task RunAsync(TimeProvider time, Func<Task<bool>> write, Func<Task<bool>> read)
    {
        world.After(Step, Tick);
        while (!_isOver)
        {
            await InsistAsync("write", write, time);
            await InsistAsync("read", read, time);
            await Task.Delay(electionTimeout / 2, time);
        }
    }

    private async Task InsistAsync(string kind, Func<Task<bool>> call, TimeProvider time)
    {
        _wait = new Wait(kind, world.Now, []);
        while (!_isOver && !await call())
            await Task.Delay(Step, time);
        Judge();
        _wait = null;
        Served++;
    }

    private void Tick()
    {
        if (_isOver)
            return;
        world.After(Step, Tick);
        if (_wait is not { } wait)
            return;
        var cause = _causes.Find(each => each.Holds() && Step * wait.ExcusedSteps.Count(each.Equals) < each.Limit);
        if (cause is not null)
            wait.ExcusedSteps.Add(cause);
        Judge();
    }

    private void Judge()
    {
        if (_isOver || _wait is not { } wait)
            return;
        var timeouts = (world.Now - wait.Since - (Step * wait.ExcusedSteps.Count)) / electionTimeout;
        LongestWait = Math.Max(LongestWait, timeouts);
        if (timeouts <= LimitInTimeouts)
            return;
        var length = timeouts.ToString("F1", CultureInfo.InvariantCulture);
        world.Fail(Property, $"the steady client's {wait.Kind} from {Seconds.Moment(wait.Since.Ticks)} has waited "
            + $"for {length} election timeouts without a cause");
    }

    private sealed record Cause(Func<bool> Holds, TimeSpan Limit);

    private sealed record Wait(string Kind, TimeSpan Since, List<Cause> ExcusedSteps);
}
