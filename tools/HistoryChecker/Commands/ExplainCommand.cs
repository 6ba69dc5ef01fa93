using System.CommandLine;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Pages;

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
        var json = Printer.JsonOption();
        var budget = new BudgetOptions();
        var command = new Command(
            "explain", "Explains why a history is illegal, with the few operations that prove it.")
        {
            file, page, json,
        };
        var model = new ModelOptions();
        model.AddTo(command);
        budget.AddTo(command);
        command.SetAction(result => Run(
            result.GetValue(file)!,
            result.GetValue(page),
            model.From(result),
            budget.From(result),
            new Printer(result, json)));
        return command;
    }

    private static int Run(string path, string? page, HistoryOptions options, Budget budget, Printer printer)
    {
        if (StoreFolder.One(path, printer.Error) is not { } file
            || HistoryFile.Open(file, options, printer) is not { } read
            || (page is not null && HistoryFile.WouldOverwrite(file, page, printer.Error))
            || FileCheck.Run(file, read, budget, printer, "file 1 of 1") is not { } check)
            return ExitCode.BadInput;
        var (history, verdict) = (check.History, check.Verdict);
        var explanation = check.Explain();
        printer.Line($"{file}: {printer.Name(verdict)}{HistoryFile.Meaning(history)}");
        if (explanation is not null)
            printer.Line(Terminal.Escape(explanation.Sentence));
        foreach (var index in explanation?.Excerpt ?? [])
        {
            var operation = history.Operations[index];
            var @return = operation.Outcome.IsKnown ? $"{operation.Return}" : "unknown";
            var what = history.Model.Describe(operation.Input, operation.Outcome);
            var client = history.Model.NameOf(operation.Client);
            printer.Line(Terminal.Escape($"  [{operation.Call}, {@return}] client {client} {what}"));
        }

        if (explanation?.Addendum is { } addendum)
            printer.Line(Terminal.Escape(addendum));
        printer.Line($"model {history.Title}");
        check.PrintDetails(explanation);
        try
        {
            if (page is not null)
                File.WriteAllText(page, PageOf(history).Of(Path.GetFileName(file), verdict, explanation));
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            printer.Error.WriteLine($"{page}: {exception.Message}");
            return ExitCode.BadInput;
        }

        return verdict switch
        {
            Verdict.Linearizable => ExitCode.Linearizable,
            Verdict.Illegal => ExitCode.Illegal,
            _ => ExitCode.Undecided,
        };
    }

    private static ExplanationPage<KvModelState, KvInput, KvOutput> PageOf(RecordedHistory history) =>
        new(history.Model, history.Operations)
        {
            ModelName = history.Title + HistoryFile.Meaning(history),
            Notes = history.Notes.Concat(history.Warnings),
        };
}
