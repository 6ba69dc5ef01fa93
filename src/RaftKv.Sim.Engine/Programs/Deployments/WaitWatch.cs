using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Finds the <see cref="Symptoms"/> of long waits. Timeouts cut a long wait into short ones, so a series of requests to
/// one route that all time out counts as one wait.
/// </summary>
internal sealed class WaitWatch(
    SimWorld world, Symptoms symptoms, ServedRequests requests, IReadOnlyList<PostgresHost> databases,
    Func<bool> isClientWorking)
{
    private static readonly TimeSpan _defaultLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>After a longer time without a request, nobody knows whether the route was away all along.</summary>
    private static readonly TimeSpan _longestGap = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ServedRequest, LockChain> _locks = [];
    private readonly Dictionary<string, Wait> _series = [];

    private long NowTicks => world.Scheduler.NowTicks;

    /// <summary>Looks at the open requests again and again, for as long as a client may wait for them.</summary>
    public void Poll()
    {
        if (!isClientWorking())
            return;
        foreach (var request in requests.Open.TakeWhile(each => NowTicks - each.StartTicks >= _pollInterval.Ticks))
        {
            if (request.HasResponseStarted || KindOf(request) is not { } kind)
                continue;
            // A timeout ends the statement, so ask for its lock early.
            if (!_locks.ContainsKey(request) && LockChain.Of(databases, request.Process.Host.Node.Name) is { } chain)
                _locks[request] = chain;
            Judge(kind, request, new Wait(request.StartTicks, NowTicks, _locks.GetValueOrDefault(request)));
        }

        world.After(_pollInterval, Poll);
    }

    public void Ended(ServedRequest request)
    {
        _locks.Remove(request, out var chain);
        if (KindOf(request) is not { } kind)
            return;
        _series.Remove(kind, out var before);
        var hasTimedOut = request.Status == ServedRequest.Abandoned
            || (request.Exception is { } exception && Outages.Explain(exception));
        if (!hasTimedOut || !isClientWorking())
            return;
        _series[kind] = before is not null && request.StartTicks - before.EndTicks <= _longestGap.Ticks
            ? new Wait(before.StartTicks, NowTicks, chain ?? before.Lock)
            : new Wait(request.StartTicks, NowTicks, chain);
        Judge(kind, request, _series[kind]);
    }

    private string? KindOf(ServedRequest request) =>
        symptoms.WatchedServiceOf(request.Process) is { } service && !request.IsProbe
            ? $"{service} {request.Route} waits"
            : null;

    private void Judge(string kind, ServedRequest request, Wait wait)
    {
        var limit = symptoms.AllowedPause ?? _defaultLimit;
        var length = new TimeSpan(wait.EndTicks - wait.StartTicks);
        // Half the limit in a control run excuses a route, so that one near the limit does not fail by chance.
        if (length <= limit / 2)
            return;
        var rounded = TimeSpan.FromMilliseconds((long)length.TotalMilliseconds);
        var text = $"{request.Name} got no answer for {Seconds.Duration(rounded)}";
        symptoms.Note(kind, request.Process.Host, text);
        if (length <= limit)
            return;
        text += $", since {Seconds.Moment(wait.StartTicks)}{wait.Lock?.Text}"
            + $"\n  The limit is {Seconds.Duration(limit)}. "
            + "If the pause is planned, use WithAllowedPause or \"allowedPause\".";
        var startTicks = Math.Min(wait.StartTicks, wait.Lock?.StartTicks ?? long.MaxValue);
        symptoms.Fail(kind, request.Process.Host, text, waitStartTicks: startTicks);
    }

    private sealed record Wait(long StartTicks, long EndTicks, LockChain? Lock);
}
