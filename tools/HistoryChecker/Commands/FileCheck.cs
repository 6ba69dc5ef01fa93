using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftKv.Linearizability;
using RaftKv.Terminals;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>The check of one file, and the searches for its evidence. They share one budget.</summary>
internal sealed class FileCheck
{
    private readonly Budget _rest;
    private readonly Printer _printer;
    private readonly string _subject;

    private FileCheck(string file, RecordedHistory history, Budget budget, Printer printer, string position)
    {
        File = file;
        History = history;
        _printer = printer;
        _subject = $"{history.Operations.Count} operations, {position}";
        HistoryFile.WarmUp(history);
        using var bar = ShowProgress("checking", budget);
        var watch = Stopwatch.StartNew();
        Result = Checker.Check(history.Model, history.Operations, budget);
        Elapsed = watch.Elapsed;
        _rest = budget with { Time = budget.Time - Elapsed };
    }

    public string File { get; }

    public RecordedHistory History { get; }

    public CheckResult Result { get; }

    public TimeSpan Elapsed { get; }

    public Verdict Verdict => Result.Verdict;

    /// <summary>Checks a history. If its verdict depends on the meaning of nil, says so and returns null.</summary>
    /// <param name="file">The name of its file.</param>
    /// <param name="history">The history.</param>
    /// <param name="budget">The limits.</param>
    /// <param name="printer">Shows the progress and the details.</param>
    /// <param name="position">The place of the file among all, such as "file 2 of 5".</param>
    public static FileCheck? Run(string file, RecordedHistory history, Budget budget, Printer printer, string position)
    {
        // Fewer reads cannot make a history illegal.
        var check = new FileCheck(file, history, budget, printer, position);
        if (check.Verdict == Verdict.Linearizable || history.WithoutNilReads is not { } fewer)
            return check;
        var without = new FileCheck(file, fewer, check._rest, printer, position);
        if (without.Verdict != Verdict.Linearizable)
            return without;
        if (check.Verdict == Verdict.Unknown)
            return check;
        printer.Error.WriteLine(
            $"{file}: the history is illegal if a read of nil has found no value, and linearizable if such a read "
            + "says nothing, as in Knossos. Choose --nil-reads check or --nil-reads ignore");
        return null;
    }

    /// <summary>Explains an illegal history; null for other verdicts, or if the budget runs out.</summary>
    public Explanation? Explain()
    {
        if (Verdict != Verdict.Illegal)
            return null;
        using var bar = ShowProgress("explaining", _rest);
        return Checker.Explain(History.Model, History.Operations, _rest);
    }

    /// <summary>Orders a linearizable history; null for other verdicts, or if the budget runs out.</summary>
    public IReadOnlyList<int>? Linearize()
    {
        if (Verdict != Verdict.Linearizable)
            return null;
        using var bar = ShowProgress("ordering", _rest);
        return Checker.Linearize(History.Model, History.Operations, _rest);
    }

    /// <summary>
    /// Says how the file was read, and whether another reading changes the verdict. The JSON has the whole result.
    /// </summary>
    public void PrintDetails(Explanation? explanation, string? evidence = null)
    {
        var core = explanation?.Core ?? [];
        if (explanation is not null && History.Lines.Count > 0)
        {
            var lines = explanation.Excerpt.Select(index => History.Lines[index]).Distinct().Order().ToList();
            _printer.Line($"  called on {(lines.Count == 1 ? "line" : "lines")} {string.Join(", ", lines)}");
        }

        foreach (var note in History.Notes)
            _printer.Line($"  {Terminal.Escape(note)}");
        var otherReading = OtherReadings.Find(History, Verdict, explanation, _rest);
        if (otherReading is not null)
            _printer.Line($"  note: {Terminal.Escape(otherReading)}");
        _printer.Json(new()
        {
            ["file"] = File,
            ["verdict"] = Verdict.Name(),
            ["model"] = History.Title,
            ["operations"] = History.Operations.Count,
            ["unknownOperations"] = History.Operations.Count(operation => !operation.Outcome.IsKnown),
            ["ms"] = Math.Round(Elapsed.TotalMilliseconds, 1),
            ["provedUntil"] = Result.ProvedUntil is long.MinValue or long.MaxValue ? null : Result.ProvedUntil,
            ["explanation"] = explanation?.Sentence,
            ["core"] = JsonLine.ArrayOf(core, DescribeOperation),
            ["impossibleAnswer"] = explanation?.ImpossibleAnswer is { } wrong ? DescribeOperation(wrong) : null,
            ["possibleAnswers"] = JsonLine.ArrayOf(explanation?.PossibleAnswers ?? [], answer => answer),
            ["evidence"] = evidence,
            ["otherReading"] = otherReading,
            ["notes"] = JsonLine.ArrayOf(History.Notes, note => note),
            ["warnings"] = JsonLine.ArrayOf(History.Warnings, warning => warning),
        });
    }

    private JsonObject DescribeOperation(int index)
    {
        var operation = History.Operations[index];
        return new()
        {
            ["client"] = History.Model.NameOf(operation.Client),
            ["operation"] = History.Model.Describe(operation.Input, operation.Outcome),
            ["call"] = operation.Call,
            ["return"] = operation.Outcome.IsKnown ? operation.Return : null,
            ["line"] = History.Lines.Count > 0 ? History.Lines[index] : null,
        };
    }

    private ProgressBar ShowProgress(string task, Budget budget) =>
        _printer.ShowProgress(elapsed => new(elapsed / budget.Time, $"{task} {_subject}"));
}
