namespace RaftKv.Torture.Drills;

/// <summary>Words what the clients saw as a table in Markdown. A cell has one figure for each run.</summary>
internal static class ComparisonTable
{
    public static IEnumerable<string> Lines(IReadOnlyList<Comparison> comparisons)
    {
        string[][] rows =
        [
            ["drill", "client", .. comparisons[0].Contestants.Select(contestant => contestant.Name), "verdict"],
            .. comparisons.SelectMany(RowsOf),
        ];
        var widths = rows[0].Select((_, column) => rows.Max(row => row[column].Length)).ToArray();
        widths[^1] = rows[0][^1].Length;
        string[] rule = [.. widths.Select(width => new string('-', width))];
        return rows.Take(1).Append(rule).Concat(rows.Skip(1))
            .Select(row => $"| {string.Join(" | ", row.Zip(widths, (cell, width) => cell.PadRight(width)))} |");
    }

    public static string VerdictOn(Comparison comparison) => comparison.HasFailed ? "FAILED"
        : comparison.Undecided is [_, ..] undecided
            ? $"no verdict beside {string.Join(" and ", undecided.Select(control => control.Name))}"
        : "passed";

    private static IEnumerable<string[]> RowsOf(Comparison comparison)
    {
        var outcomes = comparison.Contestants.SelectMany(comparison.OutcomesOf).ToList();
        yield return Row("all", outcome => outcome.Counts.Values.Sum(), VerdictOn(comparison));
        foreach (var count in outcomes.SelectMany(each => each.Counts.Keys).Distinct().OrderBy(each => $"{each}"))
            yield return Row($"{count}", outcome => outcome[count], comparison.VerdictOn(count));
        foreach (var client in outcomes.SelectMany(each => each.Waits.Keys).Distinct())
            yield return Row($"{client}: longest wait, s", outcome => WaitOf(outcome, client), "");

        string[] Row(string what, Func<Outcome, object?> figure, string verdict) =>
        [
            comparison.Drill.Name, what,
            .. comparison.Contestants.Select(contestant => string.Join(' ', comparison.OutcomesOf(contestant)
                .Select(outcome => outcome.Problem is not null ? "?"
                    : $"{figure(outcome) ?? "-"}{(outcome.Stall is null ? "" : "?")}"))),
            verdict,
        ];
    }

    private static string? WaitOf(Outcome outcome, string client) =>
        outcome.Waits.TryGetValue(client, out var wait) ? $"{wait.TotalSeconds:f1}" : null;
}
