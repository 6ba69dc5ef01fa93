using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RaftKv.HistoryChecker.Generation;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Formats;

namespace RaftKv.HistoryChecker.Commands;

/// <summary><c>generate FILE</c>: writes a random history, linearizable unless it gets a fault.</summary>
internal static class GenerateCommand
{
    private const string Mutex = "mutex";
    private const string Lists = "list-append";
    private static readonly string[] _kinds = ["get", "put", "append", "delete", "cas", "scan", "txn"];

    public static Command Create()
    {
        var operations = Number("--operations", "number of operations", 1_000, 1);
        var clients = Number("--clients", "number of clients that work at the same time", 5, 1);
        var keys = Number("--keys", "number of keys", 1, 1);
        var unknown = Number("--unknown", "percentage of operations whose outcome the client never learns", 0, 0, 100);
        var seed = Number("--seed", "random seed; the same options and seed give the same history", 1, int.MinValue);
        var mix = new Option<string>("--mix")
        {
            Description = $"kinds of operations, separated by commas: {string.Join(", ", _kinds)}; or {Mutex} or "
                + $"{Lists} alone. Name a kind twice to get it twice as often",
            DefaultValueFactory = _ => "get,put",
        };
        mix.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<string>() is not (Mutex or Lists)
                && result.GetValueOrDefault<string>()!.Split(',').Except(_kinds).FirstOrDefault() is { } kind)
                result.AddError(
                    $"--mix: unknown kind '{kind}': use {string.Join(", ", _kinds)}; or {Mutex} or {Lists} alone");
        });
        var repeats = Number("--repeats", "number of different values to write; 0 makes every value unique", 0, 0);
        var tick = Number("--tick", "clock resolution; recorded times are rounded to multiples of it", 1, 1);
        var fault = new Option<Fault>("--fault")
        {
            Description = "fault to inject once, so that the history is illegal: "
                + $"{string.Join(", ", Enum.GetNames<Fault>())}",
            HelpName = "fault",
            DefaultValueFactory = _ => Fault.None,
            CustomParser = FaultOf,
        };
        var output = new Argument<string>("FILE")
        {
            Description = "output file in kv-history-1 (mutex and list-append: Jepsen's EDN); add .gz to compress",
        };
        var json = Printer.JsonOption();
        var command = new Command("generate", "Writes a random history. It is linearizable unless --fault is given.")
        {
            operations, clients, keys, unknown, mix, repeats, tick, fault, seed, output, json,
        };
        command.SetAction(result => Run(
            new Workload
            {
                Operations = result.GetValue(operations),
                Clients = result.GetValue(clients),
                Keys = result.GetValue(keys),
                UnknownPercent = result.GetValue(unknown),
                Kinds = result.GetValue(mix)!.Split(','),
                Repeats = result.GetValue(repeats),
                Tick = result.GetValue(tick),
                Fault = result.GetValue(fault),
                Seed = result.GetValue(seed),
            },
            result.GetValue(output)!,
            new Printer(result, json)));
        return command;
    }

    private static Option<int> Number(
        string name, string description, int defaultValue, int least, int most = int.MaxValue) => new(name)
        {
            Description = description,
            DefaultValueFactory = _ => defaultValue,
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                    && number >= least && number <= most)
                    return number;
                result.AddError($"{name} must be a whole number from {least} to {most}, not '{text}'");
                return defaultValue;
            },
        };

    private static Fault FaultOf(ArgumentResult result)
    {
        var (text, names) = (result.Tokens[0].Value, Enum.GetNames<Fault>());
        if (names.Contains(text, StringComparer.OrdinalIgnoreCase))
            return Enum.Parse<Fault>(text, ignoreCase: true);
        result.AddError($"--fault must be one of {string.Join(", ", names)}, not '{text}'");
        return Fault.None;
    }

    private static int Run(Workload workload, string file, Printer printer)
    {
        try
        {
            if (workload.Kinds is [Lists])
            {
                if (workload is not { Fault: Fault.None, Repeats: 0, Tick: 1 })
                    throw new InvalidOperationException($"--mix {Lists} has no --fault, --repeats or --tick");
                HistoryFile.Create(file, to => ListGenerator.Write(workload, to));
            }
            else if (workload.Kinds is [Mutex])
            {
                var history = FaultyHistory.Generate(workload, MutexGenerator.Generate);
                HistoryFile.Create(file, to => EdnWriter.Write(new RecordedHistory(Mutex, history), to));
            }
            else
            {
                var history = FaultyHistory.Generate(workload, one => new HistoryGenerator(one).Generate());
                var injected = workload.Fault == Fault.None ? "" : $"{workload.Fault}";
                HistoryFile.Create(file, to => KvHistoryWriter.Write(history, to, workload.Seed, injected));
            }

            printer.Json(new() { ["file"] = file, ["seed"] = workload.Seed, ["fault"] = $"{workload.Fault}" });
            return ExitCode.Linearizable;
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or InvalidOperationException
                or ArgumentException)
        {
            printer.Error.WriteLine($"{file}: {exception.Message}");
            return ExitCode.BadInput;
        }
    }
}
