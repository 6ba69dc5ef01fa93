using System.CommandLine;
using System.Diagnostics;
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
        var command = new Command("check", "Prints the verdict of each file.") { files, verify };
        var model = new ModelOptions();
        model.AddTo(command);
        budget.AddTo(command);
        command.SetAction(result => Run(
            result.GetValue(files)!,
            model.From(result),
            budget.From(result),
            result.GetValue(verify),
            result.InvocationConfiguration));
        return command;
    }

    private static int Run(
        string[] files, HistoryOptions options, Budget budget, bool verify, InvocationConfiguration streams)
    {
        var bad = 0;
        var verdicts = new List<Verdict>();
        foreach (var file in files.SelectMany(StoreFolder.Expand))
        {
            if (HistoryFile.Open(file, options, streams.Error) is not { } history)
            {
                bad++;
                continue;
            }

            HistoryFile.WarmUp(history);
            var watch = Stopwatch.StartNew();
            var result = Checker.Check(history.Model, history.Operations, budget);
            streams.Output.WriteLine(Describe(file, history, result, watch.Elapsed));
            var rest = budget with { Time = budget.Time - watch.Elapsed };
            var explanation = result.Verdict == Verdict.Illegal
                ? Checker.Explain(history.Model, history.Operations, rest)
                : null;
            if (explanation is not null)
                streams.Output.WriteLine($"  {Terminal.Escape(explanation.Sentence)}");
            if (verify && result.Verdict != Verdict.Unknown)
            {
                var order = result.Verdict == Verdict.Linearizable
                    ? Checker.Linearize(history.Model, history.Operations, rest)
                    : null;
                streams.Output.WriteLine($"  {Verified(history, order, explanation)}");
            }

            HistoryFile.WriteNotes(history, result.Verdict, explanation, rest, streams.Output);
            verdicts.Add(result.Verdict);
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

    private static string Describe(string file, RecordedHistory history, CheckResult result, TimeSpan elapsed)
    {
        var unknownCount = history.Operations.Count(operation => !operation.Outcome.IsKnown);
        var unknown = unknownCount == 0 ? "" : $", {unknownCount} of unknown outcome";
        var proved = result.ProvedUntil switch
        {
            null => "",
            long.MinValue => ", nothing proved yet",
            long.MaxValue => "",
            var until => string.Create(CultureInfo.InvariantCulture, $", linearizable before {until}"),
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{file}: {HistoryFile.Name(result.Verdict)} ({history.Title}, {Operations(history.Operations.Count)}" +
            $"{unknown}; {elapsed.TotalMilliseconds:0.0} ms){proved}{HistoryFile.Meaning(history)}");
    }
}
