using RaftKv.Sim.World;

namespace RaftKv.Sim.Causes;

/// <summary>
/// Finds the event that made a failure likely. It repeats the run up to an event and draws new random choices from
/// there on. It does this many times, and compares the share of failing futures with the share after the next event.
/// </summary>
internal sealed class CauseFinder
{
    private const int Futures = 20;
    private const int FreshFutures = 80;
    private const int Beginnings = 8;
    private const int PointsMost = 40;
    private const double RiseLeast = 0.15;
    private const double DecisiveRiseLeast = 0.25;

    /// <summary>A future that fails later than the original run plus this time counts as passed.</summary>
    private static readonly TimeSpan _grace = TimeSpan.FromMilliseconds(500);

    private readonly Schedule _schedule;
    private readonly EscapeDetector? _escapes;
    private readonly SortedDictionary<long, double> _shares = [];
    private readonly TimeSpan? _horizon;

    private CauseFinder(
        Schedule schedule, SeedResult failure, Func<SeedResult, bool> isFailure, EscapeDetector? escapes)
    {
        (_schedule, Failure, IsFailure, _escapes) = (schedule, failure, isFailure, escapes);
        // Some properties are checked at the end only, so they need complete runs.
        var isCheckedAtEnd = failure.FailedAtTicks is null
            || failure.Property?.EndsWith("after the faults", StringComparison.Ordinal) != false;
        _horizon = isCheckedAtEnd ? null : new TimeSpan(failure.FailedAtTicks!.Value) + _grace;
    }

    /// <summary>The result of the original run.</summary>
    public SeedResult Failure { get; }

    /// <summary>Decides whether a future has the same failure as the original run.</summary>
    public Func<SeedResult, bool> IsFailure { get; }

    /// <summary>Asked before every future. True throws <see cref="OperationCanceledException"/>.</summary>
    public Func<bool>? MustStop { get; set; }

    /// <summary>The share of failing futures, by the number of the event before which the futures begin.</summary>
    public IReadOnlyDictionary<long, double> Shares => _shares;

    /// <summary>Prepares a search for the cause of a failure.</summary>
    /// <returns>Null if the schedule violates no property.</returns>
    public static CauseFinder? Of(Schedule schedule, EscapeDetector? escapes = null)
    {
        var result = schedule.Run(TextWriter.Null, escapes);
        return result.Verdict == SeedVerdict.Failed
            ? new CauseFinder(schedule, result, other => other.Property == result.Property, escapes)
            : null;
    }

    /// <summary>Prepares a search for the cause of any other result.</summary>
    /// <returns>Null if the schedule does not have this result.</returns>
    public static CauseFinder? Of(Schedule schedule, Func<SeedResult, bool> isWanted)
    {
        var result = schedule.Run(TextWriter.Null);
        return isWanted(result) ? new CauseFinder(schedule, result, isWanted, null) : null;
    }

    /// <summary>Searches for the event that made the failure likely.</summary>
    /// <returns>
    /// The event after which the failure was much more likely than before, confirmed by new futures; null if there is
    /// none.
    /// </returns>
    public DecidingEvent? Find()
    {
        _shares[Failure.Events] = 1;
        for (var part = 0; part < Beginnings; part++)
            Measure(Failure.Events * part / Beginnings);
        while (_shares.Count < PointsMost && SteepestGap() is { } middle)
            Measure(middle);
        return _shares.Zip(_shares.Skip(1))
            .Where(pair => pair.Second.Key == pair.First.Key + 1 && pair.Second.Value - pair.First.Value >= RiseLeast)
            // The largest of many differences is partly luck, so measure each again with new futures.
            .Select(pair => new DecidingEvent(
                pair.First.Key, Share(pair.First.Key, Futures + 1, FreshFutures),
                Share(pair.Second.Key, Futures + 1, FreshFutures), FreshFutures))
            .Where(found => found.After - found.Before >= DecisiveRiseLeast)
            .MaxBy(found => found.After - found.Before);
    }

    /// <summary>Runs one future.</summary>
    /// <param name="fromEvent">The first event with new random choices.</param>
    /// <param name="future">The number of the future, from 1.</param>
    /// <param name="trace">Whether to record the trace.</param>
    public SeedResult Run(long fromEvent, int future, bool trace = false) => MustStop?.Invoke() == true
        ? throw new OperationCanceledException()
        : (_schedule with { Branch = new Branch(fromEvent, (ulong)future, _horizon) })
        .Run(trace ? TextWriter.Null : null, _escapes);

    private void Measure(long fromEvent) => _shares[fromEvent] = Share(fromEvent, 1, Futures);

    private double Share(long fromEvent, int firstFuture, int count) =>
        Enumerable.Range(firstFuture, count)
            .Count(future => IsFailure(Run(fromEvent, future))) / (double)count;

    /// <summary>The middle of the largest increase that still covers several events; null if there is none.</summary>
    private long? SteepestGap() => _shares.Zip(_shares.Skip(1))
        .Where(pair => pair.Second.Key - pair.First.Key > 1 && pair.Second.Value - pair.First.Value >= RiseLeast)
        .OrderByDescending(pair => pair.Second.Value - pair.First.Value)
        .Select(pair => (long?)((pair.First.Key + pair.Second.Key) / 2)).FirstOrDefault();
}

/// <summary>The event that made a failure likely.</summary>
/// <param name="Number">The number of the event in the run.</param>
/// <param name="Before">The share of failing futures that begin before the event.</param>
/// <param name="After">The share of failing futures that begin after the event.</param>
/// <param name="Futures">The number of futures behind each share.</param>
internal sealed record DecidingEvent(long Number, double Before, double After, int Futures)
{
    /// <summary>The trace lines of the event, and those of the messages that it sent.</summary>
    public IReadOnlyList<TraceLine> LinesOf(SeedResult failure)
    {
        var own = failure.Trace.Where(line => line.Event == Number).ToArray();
        var before = failure.Trace.LastOrDefault(line => line.Event <= Number);
        var sent = failure.Trace.Where(line => line.Kind == TraceKind.Deliver && line.Event > Number
            && own.Any(cause => cause.TimeTicks == line.SentTicks && cause.Node == line.Peer));
        return own.Length > 0 ? [.. own, .. sent] : before == default ? [] : [before];
    }
}
