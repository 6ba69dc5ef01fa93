using System.CommandLine;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Formats;

namespace RaftKv.HistoryChecker.Commands;

/// <summary><c>convert FROM TO</c>: converts a history to another format.</summary>
internal static class ConvertCommand
{
    public static Command Create()
    {
        var from = new Argument<string>("FROM") { Description = "a history in any supported format, plain or gzipped" };
        var to = new Argument<string>("TO")
        {
            Description = "output file: Jepsen's EDN if it ends in .edn, else kv-history-1; add .gz to compress",
        };
        var json = Printer.JsonOption();
        var command = new Command("convert", "Converts a history to another format.") { from, to, json };
        var model = new ModelOptions();
        model.AddTo(command);
        command.SetAction(result => Run(
            result.GetValue(from)!, result.GetValue(to)!, model.From(result), new Printer(result, json)));
        return command;
    }

    private static int Run(string from, string to, HistoryOptions options, Printer printer)
    {
        var error = printer.Error;
        if (StoreFolder.One(from, error) is not { } file
            || HistoryFile.Open(file, options, printer, mayBeEmpty: true) is not { } history)
            return ExitCode.BadInput;

        // Only kv-history-1 keeps everything when it is converted.
        if ((history.HasClientEvents || history.LeftOut is not null) && HistoryFile.WouldOverwrite(file, to, error))
            return ExitCode.BadInput;
        foreach (var note in history.Notes)
            error.WriteLine($"{file}: {Terminal.Escape(note)}");
        try
        {
            if (HistoryFile.HasExtension(to, ".edn"))
                HistoryFile.Create(to, content => EdnWriter.Write(history, content));
            else
                HistoryFile.Create(to, content => KvHistoryWriter.Write(history, content));
            printer.Json(new() { ["file"] = to, ["model"] = history.Title, ["operations"] = history.Operations.Count });
            return ExitCode.Linearizable;
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or NotSupportedException or ArgumentException)
        {
            error.WriteLine($"{to}: {exception.Message}");
            return ExitCode.BadInput;
        }
    }
}
