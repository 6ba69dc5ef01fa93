using System.CommandLine;
using System.Globalization;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Explanations;

namespace RaftKv.HistoryChecker.Commands;

/// <summary><c>check FILE…</c>: prints the verdict of each file.</summary>
internal static class CheckCommand
{
    public static Command Create()
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "histories in any supported format, Jepsen's store folders, or - for standard input",
            Arity = ArgumentArity.OneOrMore,
        };
        var budget = new BudgetOptions();
        var verify = new Option<bool>("--verify")
        {
            Description = "find evidence for each verdict and verify it with separate, simpler code",
        };
        var json = Printer.JsonOption();
        var command = new Command("check", "Prints the verdict of each file.") { files, verify, json };
        var model = new ModelOptions();
        model.AddTo(command);
        budget.AddTo(command);
        command.SetAction(result => Run(
            result.GetValue(files)!,
            model.From(result),
            budget.From(result),
            result.GetValue(verify),
            new Printer(result, json)));
        return command;
    }

    private static int Run(string[] files, HistoryOptions options, Budget budget, bool verify, Printer printer)
    {
        var bad = 0;
        var verdicts = new List<Verdict>();
        string[] all = [.. files.SelectMany(StoreFolder.Expand)];
        foreach (var (index, file) in all.Index())
        {
            if (HistoryFile.Open(file, options, printer) is not { } history
                || FileCheck.Run(file, history, budget, printer, $"file {index + 1} of {all.Length}") is not { } check)
            {
                bad++;
                printer.Json(new() { ["file"] = file, ["verdict"] = "unreadable" });
                continue;
            }

            printer.Line(Describe(check, printer));
            var explanation = check.Explain();
            if (explanation is not null)
                printer.Line($"  {Terminal.Escape(explanation.Sentence)}");
            var evidence = verify && check.Verdict != Verdict.Unknown
                ? Verified(check.History, check.Linearize(), explanation)
                : null;
            if (evidence is not null)
                printer.Line($"  {evidence}");
            check.PrintDetails(explanation, evidence);
            verdicts.Add(check.Verdict);
        }

        return bad > 0 ? ExitCode.BadInput
            : verdicts.Contains(Verdict.Illegal) ? ExitCode.Illegal
            : verdicts.Contains(Verdict.Unknown) ? ExitCode.Undecided
            : ExitCode.Linearizable;
    }

    /// <exception cref="InvalidOperationException">The evidence is wrong, so the checker has a bug.</exception>
    private static string Verified(RecordedHistory history, IReadOnlyList<int>? order, Explanation? explanation)
    {
        if (order is not null)
        {
            return EvidenceVerifier.CheckOrder(history.Model, history.Operations, order) is { } wrong
                ? throw new InvalidOperationException($"bug in the checker, it found a wrong order: {wrong}")
                : $"verified: an order of {Operations(order.Count)} explains every answer";
        }

        if (explanation is null)
            return "not verified: the budget ran out";
        var count = explanation.Core.Count;
        return EvidenceVerifier.CheckCore(history.Model, history.Operations, explanation.Core) switch
        {
            true when count == 1 => "verified: the answer of this operation is impossible",
            true => $"verified: {count} operations contradict each other",
            false => throw new InvalidOperationException(
                $"bug in the checker, the {count} operations it found do not contradict each other"),
            null => $"not verified: {count} contradicting operations have too many orders to try",
        };
    }

    private static string Operations(int count) => count == 1 ? "1 operation" : $"{count} operations";

    private static string Describe(FileCheck check, Printer printer)
    {
        var history = check.History;
        var unknownCount = history.Operations.Count(operation => !operation.Outcome.IsKnown);
        var unknown = unknownCount == 0 ? "" : $", {unknownCount} of unknown outcome";
        var proved = check.Result.ProvedUntil switch
        {
            null => "",
            long.MinValue => ", nothing proved yet",
            long.MaxValue => "",
            var until => string.Create(CultureInfo.InvariantCulture, $", linearizable before {until}"),
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{check.File}: {printer.Name(check.Verdict)} ({history.Title}, {Operations(history.Operations.Count)}" +
            $"{unknown}; {check.Elapsed.TotalMilliseconds:0.0} ms){proved}{HistoryFile.Meaning(history)}");
    }
}
