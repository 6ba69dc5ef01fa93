using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Reports;

/// <summary>
/// Explains a failing seed on one page: the violated property, the picture, the smallest schedule that still violates
/// it, the event that decided, and the commands to go on with.
/// </summary>
internal static class FailureReport
{
    /// <summary>The time limit of a report that a user has asked for.</summary>
    public static readonly TimeSpan DefaultTimeLimit = TimeSpan.FromMinutes(5);

    /// <summary>The time limit of the reports that sweeps and tests write.</summary>
    public static readonly TimeSpan AutomaticTimeLimit = TimeSpan.FromSeconds(90);

    /// <summary>Where the report of a seed goes.</summary>
    public static string PageOf(ulong seed) =>
        Path.Combine("failures", string.Create(CultureInfo.InvariantCulture, $"seed-{seed}.html"));

    /// <summary>Where the report of any schedule goes.</summary>
    public static string PageOf(Schedule schedule) => Path.Combine("failures", $"{schedule.FileName}.html");

    /// <summary>Writes the page, and the schedule beside it as JSON.</summary>
    /// <param name="schedule">The schedule.</param>
    /// <param name="page">The path of the page.</param>
    /// <param name="escapes">The detector of this thread; null: none.</param>
    /// <param name="timeLimit">The time for all steps; null: <see cref="DefaultTimeLimit"/>.</param>
    /// <param name="isInterrupted">Whether to finish at once; null: never.</param>
    /// <param name="command">Writes a command with its arguments; null: for a shell.</param>
    /// <returns>False when the schedule violates nothing: then nothing is written.</returns>
    public static bool Write(
        Schedule schedule, string page, EscapeDetector? escapes = null, TimeSpan? timeLimit = null,
        Func<bool>? isInterrupted = null, Func<string[], string>? command = null)
    {
        var time = new ReportTime(timeLimit ?? DefaultTimeLimit, isInterrupted);
        using var deadline = new CommandDeadline(timeLimit ?? DefaultTimeLimit);
        if (Minimizer.Of(schedule, escapes) is not { } minimizer)
            return false;
        ScheduleFile.RequireWritable(page);
        minimizer.Run(mustStop: time.BeginStep(2.0 / 3));
        Write(minimizer, CauseFinder.Of(minimizer.Smallest, escapes)!, page, time, command);
        return true;
    }

    /// <summary>Writes the page of a schedule that is reduced already.</summary>
    public static void Write(
        Minimizer minimizer, CauseFinder finder, string page, ReportTime time, Func<string[], string>? command = null)
    {
        command ??= arguments =>
            $"{minimizer.Original.Scenario.Command} {string.Join(' ', arguments.Select(ThisProgram.Quote))}";
        var failure = finder.Failure with
        {
            Trace = [.. finder.Failure.Trace.Where(finder.Failure.ConcernsFailure)],
            InFlight = [.. finder.Failure.InFlight.Where(finder.Failure.ConcernsFailure)],
        };
        var path = Path.ChangeExtension(page, ".json");
        var file = ScheduleFile.Of(minimizer.Smallest, finder.Failure, finder.Failure.Trace);
        file.Write(path);
        var title = minimizer.Smallest.Title + (minimizer.HasReduced ? ", reduced to a smaller run" : "");
        var timeline = Timeline.Of(failure, minimizer.Smallest.Plan) with { Title = title };
        Timeline.Section[] known =
        [
            .. Demand(failure),
            .. timeline.Sections,
            .. NamedEntry.SectionOf(timeline),
            Incidents(file, minimizer.WasStopped),
            .. Operations(failure),
            InFlight(failure),
        ];
        long? causeAt = null;
        // The searches take many runs. If the process is killed meanwhile, the page has everything else.
        WritePage([], isComplete: false);
        var settings = Settings(minimizer, time.BeginStep(1.0 / 3), out var hasSettings);
        var hasCause = true;
        var mayHaveCause = minimizer.Smallest.Scenario.WhyNoCause(failure) is null;
        var likely = mayHaveCause ? Likely(finder, time.BeginStep(1), out hasCause, out causeAt) : [];
        WritePage([.. settings, .. likely], hasSettings && hasCause);

        void WritePage(Timeline.Section[] found, bool isComplete) => File.WriteAllText(page, TimelinePage.Of(
            timeline with
            {
                OpensAt = failure.WaitStartTicks is null ? DecisiveEvents.StartOf(timeline, causeAt) : timeline.OpensAt,
                DecisiveTimes = [.. timeline.DecisiveTimes, causeAt ?? timeline.End],
                Sections = [.. known, .. found, new("Go on", "", [.. Commands(minimizer, path, isComplete, command)])],
            }));
    }

    private static IEnumerable<Timeline.Section> Demand(SeedResult failure)
    {
        if (failure.Property is { } property && failure.Vocabulary.Explain(property) is var text && text != property)
            yield return new("What must hold", text, []) { IsAboveEvents = true };
    }

    private static Timeline.Section Incidents(ScheduleFile file, bool wasStopped) => new(
        "What it takes",
        file.Incidents is [] ? "The run fails without any fault."
            : wasStopped
            ? "The run fails with these faults and operations, but it may not need all of them: the time "
                + "for the reduction ran out. The first command under 'Go on' continues it."
            : "The run fails with these faults and operations alone. Without any one of them, it passes.",
        [.. file.Incidents!.Select(line => string.Create(
            CultureInfo.InvariantCulture, $"{line.At,9:F4} s  {line.What}"))])
    {
        IsAboveEvents = true,
    };

    private static Timeline.Section InFlight(SeedResult failure)
    {
        const int MostLines = 100;
        var messages = failure.InFlight;
        var text = messages.Count switch
        {
            0 => "No message was on its way at the failure.",
            <= MostLines => "These messages were on their way at the failure. Each has the time at which it was sent.",
            _ => $"{messages.Count} messages were on their way at the failure. These were sent first.",
        };
        var lines = messages.Take(MostLines).Select(line => Timeline.Describe(line, failure.Vocabulary));
        return new("Messages in flight", text, [.. lines]);
    }

    /// <summary>If operations contradict each other: everything that clients did with these keys.</summary>
    private static IEnumerable<Timeline.Section> Operations(SeedResult failure)
    {
        if (failure.Contradiction is not [{ Key: { } key }, ..])
            yield break;
        var namesKey = new Regex($"(?<![^ :,]){Regex.Escape(key)}(?![^ :,])");
        yield return new($"What clients did with {key}", "", [
            .. failure.Trace
                .Where(line => line.Kind == TraceKind.Client && namesKey.IsMatch(line.Text))
                .Select(line => Timeline.Describe(line, failure.Vocabulary)),
        ]);
    }

    private static Timeline.Section[] Settings(Minimizer minimizer, Func<bool> mustStop, out bool isComplete)
    {
        var (settings, needsTiming) = (new List<string>(), false);
        isComplete = Completes(() =>
        {
            foreach (var setting in minimizer.NeededSettings(mustStop))
                settings.Add(setting);
            needsTiming = settings.Count > 0 && minimizer.NeedsExactTiming(mustStop);
        });
        var text = (settings.Count > 0 ? "Each of these changes removes the failure. " : "")
            + (needsTiming ? "But the failure also depends on exact timing, and some changes may only shift that." : "")
            + (isComplete ? "" : "The time ran out before all settings and timings were tried.");
        return text.Length == 0 ? [] : [new("Settings that the failure needs", text.TrimEnd(), settings)];
    }

    private static Timeline.Section[] Likely(
        CauseFinder finder, Func<bool> mustStop, out bool isComplete, out long? causeAt)
    {
        const string Title = "When it became likely";
        const string OutOfTime = "The time ran out before the search for the deciding event was complete.";
        var (found, lines) = (default(DecidingEvent), new List<string>());
        finder.MustStop = mustStop;
        isComplete = Completes(() =>
        {
            found = finder.Find();
            foreach (var line in found is null ? [] : CauseText.Explain(finder, found))
                lines.Add(line);
        });
        causeAt = found?.LinesOf(finder.Failure) is [var first, ..] ? Timeline.Micros(first.TimeTicks) : null;
        // The end of the run is always a point of the curve.
        if (!isComplete && finder.Shares.Count < 2)
            return [new(Title, OutOfTime, [])];
        var text = "The curve shows how often the run still fails if all random choices after a moment are drawn "
            + "again. " + (found is not null
                ? "The marked event brought the servers into the situation in which they fail. The mistake itself may "
                    + "be in what they did before or after it."
                : isComplete ? CauseText.NoDecidingEvent(finder) : OutOfTime);
        var curve = new Timeline.Section(Title, text, []) { Picture = CauseCurve.Of(finder, found) };
        return lines is [var summary, ..]
            ? [new("The cause", summary, lines[1..]) { IsAboveEvents = true }, curve]
            : [curve];
    }

    /// <returns>False if the search has run out of time.</returns>
    private static bool Completes(Action search)
    {
        try
        {
            search();
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private static IEnumerable<string> Commands(
        Minimizer minimizer, string file, bool isComplete, Func<string[], string> command)
    {
        var original = minimizer.Original;
        if (minimizer.WasStopped)
            yield return $"{command(["minimize", file, "-o", file])}    # continue the reduction";
        if (!isComplete)
            yield return $"{command(["report", file, "--time-limit", "3600"])}    # search for longer";
        yield return $"{command(["replay", file, "--trace"])}    # this run";
        var halfway = (minimizer.Failure.SimulatedTime.TotalSeconds / 2).ToString("F3", CultureInfo.InvariantCulture);
        yield return $"{command(["debug", file, "--at", halfway])}    # stop in it and look around";
        // On the command line, a bare seed never stands for compiled programs.
        if (original.Scenario.ReplaysBySeed && original == original.Scenario.ScheduleOf(original.Seed))
            yield return $"{command(["replay", $"{original.Seed}", "--trace"])}    # the unchanged seed";
    }
}
