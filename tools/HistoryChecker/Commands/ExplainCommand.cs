using System.CommandLine;
using System.Diagnostics;
using RaftKv.HistoryChecker.Pages;
using RaftKv.Linearizability;

namespace RaftKv.HistoryChecker.Commands;

/// <summary><c>explain FILE</c>: explains why a history is illegal, in words and as a page.</summary>
internal static class ExplainCommand
{
    public static Command Create()
    {
        var file = new Argument<string>("FILE") { Description = "a history, or - for standard input" };
        var page = new Option<string?>("--output", "-o")
        {
            Description = "also write an HTML page that shows the operations on a time line",
        };
        var budget = new BudgetOptions();
        var command = new Command(
            "explain", "Explains why a history is illegal, with the few operations that prove it.")
        {
            file, page,
        };
        var model = new ModelOptions();
        model.AddTo(command);
        budget.AddTo(command);
        command.SetAction(result => Run(
            result.GetValue(file)!,
            result.GetValue(page),
            model.From(result),
            budget.From(result),
            result.InvocationConfiguration));
        return command;
    }

    private static int Run(
        string path, string? page, HistoryOptions options, Budget budget, InvocationConfiguration streams)
    {
        if (StoreFolder.One(path, streams.Error) is not { } file
            || HistoryFile.Open(file, options, streams.Error) is not { } history
            || (page is not null && HistoryFile.WouldOverwrite(file, page, streams.Error)))
            return ExitCode.BadInput;
        HistoryFile.WarmUp(history);
        var watch = Stopwatch.StartNew();
        var verdict = Checker.Check(history.Model, history.Operations, budget).Verdict;
        var rest = budget with { Time = budget.Time - watch.Elapsed };
        var explanation = verdict == Verdict.Illegal
            ? Checker.Explain(history.Model, history.Operations, rest)
            : null;
        streams.Output.WriteLine($"{file}: {HistoryFile.Name(verdict)}{HistoryFile.Meaning(history)}");
        if (explanation is not null)
            streams.Output.WriteLine(Terminal.Escape(explanation.Sentence));
        foreach (var index in explanation?.Core ?? [])
        {
            var operation = history.Operations[index];
            var @return = operation.Outcome.IsKnown ? $"{operation.Return}" : "unknown";
            var what = history.Model.Describe(operation.Input, operation.Outcome);
            var client = history.Model.NameOf(operation.Client);
            streams.Output.WriteLine(Terminal.Escape($"  [{operation.Call}, {@return}] client {client} {what}"));
        }

        streams.Output.WriteLine($"model {history.Title}");
        HistoryFile.WriteNotes(history, verdict, explanation, rest, streams.Output);
        try
        {
            if (page is not null)
                File.WriteAllText(page, ExplanationPage.Of(file, history, verdict, explanation, budget));
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            streams.Error.WriteLine($"{page}: {exception.Message}");
            return ExitCode.BadInput;
        }

        return verdict switch
        {
            Verdict.Linearizable => ExitCode.Linearizable,
            Verdict.Illegal => ExitCode.Illegal,
            _ => ExitCode.Undecided,
        };
    }
}
