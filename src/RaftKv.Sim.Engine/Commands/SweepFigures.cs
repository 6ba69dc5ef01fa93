using System.Globalization;

namespace RaftKv.Sim.Commands;

/// <summary>The lines above the verdict of a sweep: what was simulated, which faults struck, and the cost.</summary>
internal static class SweepFigures
{
    private const int Columns = 80;
    private const int LabelColumns = 12;

    /// <param name="sweep">The result.</param>
    /// <param name="situations">What to say about the rare situations.</param>
    public static IEnumerable<string> Of(SweepResult sweep, SituationDetail situations) =>
    [
        .. Wrap("Simulated", Simulated(sweep)),
        .. Faults(sweep.Faults),
        .. Wrap("Waited", LongestWait(sweep)),
        .. Restarts(sweep.Restarts),
        .. Deployments(sweep.Deployments),
        .. RareSituations(sweep, situations),
        .. Wrap("Took", Cost(sweep)),
        .. from each in sweep.Expectations ?? []
           where each.Value is { IsMissed: true, IsAdvice: true }
           select $"{"Warning",-LabelColumns}{each.Value.Problem}",
    ];

    /// <summary>The faults that have struck.</summary>
    public static IEnumerable<string> Faults(OrderedDictionary<string, long>? counts) => counts is not { Count: > 0 }
        ? []
        : Wrap("Faults", counts.Where(fault => fault.Value > 0)
            .Select(fault => CountFaults(fault.Value, SweepReport.NameOf(fault.Key))).DefaultIfEmpty("none"));

    /// <summary>The exceptions that have failed no seed only because their programs may start again.</summary>
    public static IEnumerable<string> Restarts(OrderedDictionary<string, long>? counts) =>
        Wrap("Restarts", (counts ?? []).Select(each => $"{Number(each.Value)} after {each.Key}"));

    public static IEnumerable<string> Deployments(IEnumerable<DeploymentCount>? counts)
    {
        foreach (var count in counts ?? [])
        {
            var finished = $"{Number(count.Finished)} of {Count(count.Seeds, "seed")}";
            var back = count.PlannedRollbacks > 0 ? $", and rolled back in {Number(count.RolledBack)}," : "";
            yield return $"{"Deployed",-LabelColumns}{count.Service} in {finished}{back} while the client worked";
            if (count.HasRequests)
                yield return $"{"Served",-LabelColumns}after the migration, {Count(count.ServedByPrevious, "request")} "
                    + $"by the previous build and {Number(count.ServedByNew)} by the new one";
            foreach (var note in NotesOf(count))
                yield return $"{"Note",-LabelColumns}{note}";
        }
    }

    private static IEnumerable<string> NotesOf(DeploymentCount count)
    {
        if (count.HasEqualBuilds)
            yield return $"both builds of {count.Service} have the same assemblies";
        if (count.Missed is (var stage, IsDueToWaits: true) && !count.IsUntested)
            yield return $"the {stage} of {count.Service} had to wait, so the client has missed its end. "
                + "Let the client work for longer.";
        foreach (var note in count.Notes)
            yield return $"in seed {note.Seed}, but with neither build alone: {note.Text}";
    }

    private static IEnumerable<string> Simulated(SweepResult sweep)
    {
        yield return $"{Number(sweep.SimSeconds)} s";
        // The simulator cannot count operations and elections for most programs.
        if (sweep.Operations > 0)
        {
            var unknown = Number(sweep.UnknownOperations);
            yield return $"{Count(sweep.Operations, "operation")} ({unknown} of unknown outcome)";
        }

        if (sweep.Elections > 0)
            yield return Count(sweep.Elections, "election");
        yield return Count(sweep.Events, "event");
    }

    private static IEnumerable<string> LongestWait(SweepResult sweep) => sweep.LongestWait is { } wait
        ?
        [
            string.Create(CultureInfo.InvariantCulture, $"at most {wait:F1} election timeouts at a healthy majority"),
            $"in {Count(sweep.TimedCalls, "call")} with a deadline under faults",
        ]
        : [];

    private static List<string> RareSituations(SweepResult sweep, SituationDetail detail)
    {
        var all = sweep.Situations;
        if (all.Count == 0)
            return [];
        var reached = $"{all.Count(each => each.Value > 0)} of {all.Count} rare situations";
        var list = all.OrderBy(each => each.Value)
            .Select(each => $"{Number(each.Value),LabelColumns - 2}  {SweepReport.NameOf(each.Key)}");
        return detail switch
        {
            SituationDetail.List => [.. Wrap("Reached", [$"{reached}, each in so many seeds:"]), .. list],
            SituationDetail.Number when sweep.Verdict == SeedVerdict.Passed =>
                Wrap("Reached", [$"{reached} (sweep --situations lists them)"]),
            _ => [],
        };
    }

    private static IEnumerable<string> Cost(SweepResult sweep)
    {
        var cpu = Math.Max(sweep.CpuSeconds, 1e-9);
        yield return string.Create(CultureInfo.InvariantCulture, $"{sweep.WallSeconds:N1} s");
        yield return string.Create(CultureInfo.InvariantCulture, $"{cpu:N1} s of CPU");
        // A seed of compiled programs may take several CPU-seconds.
        var rate = sweep.Seeds / cpu;
        var seeds = rate is > 0 and < 0.95
            ? string.Create(CultureInfo.InvariantCulture, $"{rate:G2} seeds")
            : Count(rate, "seed");
        yield return $"{seeds} per CPU-second";
    }

    /// <summary>Lists items after a label, on as many lines as they need. Without items, there is no line.</summary>
    private static List<string> Wrap(string label, IEnumerable<string> items)
    {
        List<string> lines = [];
        foreach (var item in items)
        {
            if (lines.Count == 0)
            {
                lines.Add(label.PadRight(LabelColumns) + item);
                continue;
            }

            lines[^1] += ",";
            if ($"{lines[^1]} {item},".Length <= Columns)
                lines[^1] += $" {item}";
            else
                lines.Add(new string(' ', LabelColumns) + item);
        }

        return lines;
    }

    private static string CountFaults(long count, string plural)
    {
        if (count > 1)
            return $"{Number(count)} {plural}";
        var hasLongEnding = plural.EndsWith("hes", StringComparison.Ordinal)
            || plural.EndsWith("sses", StringComparison.Ordinal);
        return $"1 {plural[..^(hasLongEnding ? 2 : 1)]}";
    }

    private static string Count(double number, string noun) =>
        Number(number) == "1" ? $"1 {noun}" : $"{Number(number)} {noun}s";

    private static string Number(double number) => number.ToString("N0", CultureInfo.InvariantCulture);
}
