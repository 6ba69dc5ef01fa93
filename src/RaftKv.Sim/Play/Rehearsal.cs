namespace RaftKv.Sim.Play;

/// <summary>Tries the steps of a lesson with one seed, and compares each text's claims with the picture.</summary>
internal sealed class Rehearsal(Schedule start)
{
    private const string Deviation = "Here the run departs from the lesson: these servers have a bug. Compare "
        + "the logs and the newest sentences with the rules of the paper, and continue.";

    private const string Failure = "The run ends here, because a property is violated. Its mark is red. *Step back* "
        + "shows how it came to that.";

    private static readonly TimeSpan _stepTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(1);

    private readonly List<Lesson.Caption> _captions = [];
    private Schedule _schedule = start;
    private Film _film = FilmRecorder.Record(start);
    private TimeSpan _now;

    /// <summary>The first claims that did not hold; null: all did.</summary>
    public string? Problem { get; private set; }

    /// <returns>Null if the story does not happen, and no property is violated either.</returns>
    public Lesson.Performance? Run(IEnumerable<Lesson.Step> steps)
    {
        foreach (var step in steps)
        {
            if (!TryPerform(step))
                break;
        }

        if (_film.Result.FailedAtTicks is not { } ticks)
            return Problem is null ? new(_schedule.With(_schedule.Actions, _now + _stepTimeout), _captions) : null;
        var failure = new Lesson.Caption(new TimeSpan(ticks), Failure, Chooses: null);
        return new(_schedule, [.. _captions.Where(caption => caption.At < failure.At), failure]);
    }

    private bool TryPerform(Lesson.Step step)
    {
        _now += TimeSpan.FromMilliseconds(step.WaitMs);
        if (!TryWaitUntil(step.Until))
            return false;
        // A server with a planted bug makes a claim false before it violates a property, so the story goes on.
        var isTrue = Check(step.Shows);
        if (step.Text is not null)
            _captions.Add(new Lesson.Caption(_now, isTrue ? step.Text : Deviation, step.Chooses));
        if (step.Do.Count == 0)
            return true;

        var actions = step.Do.Select(action => action with { At = _now });
        _schedule = _schedule.With([.. _schedule.Actions, .. actions], _now + (_stepTimeout * 2));
        _film = FilmRecorder.Record(_schedule);
        return true;
    }

    private bool TryWaitUntil(IReadOnlyDictionary<string, string[]> claims)
    {
        var deadline = _now + _stepTimeout;
        while (_now < deadline && Facts.Missing(claims, _film, _now).Any())
            _now += _tick;
        var hasFailed = _film.Result.FailedAtTicks <= _now.Ticks;
        return !hasFailed && Check(claims);
    }

    private bool Check(IReadOnlyDictionary<string, string[]> claims)
    {
        var missing = Facts.Missing(claims, _film, _now).ToList();
        if (missing.Count > 0)
            Problem ??= $"after {_captions.Count} texts, {string.Join(" and ", missing)}";
        return missing.Count == 0;
    }
}
