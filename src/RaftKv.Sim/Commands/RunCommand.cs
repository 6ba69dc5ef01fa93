using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.Seeds;

namespace RaftKv.Sim.Commands;

/// <summary><c>run</c>: runs any compiled .NET program on several simulated hosts.</summary>
internal static class RunCommand
{
    /// <summary>The ready-made services that a file can name.</summary>
    public static Dictionary<string, Func<string, ServiceOptions>> Kinds => new(StringComparer.Ordinal)
    {
        ["postgres"] = ServiceOptions.Postgres,
        ["redis"] = ServiceOptions.Redis,
        ["rabbitmq"] = ServiceOptions.RabbitMq,
        ["raftkv"] = RaftKvService.OptionsOf,
    };

    public static Command Create()
    {
        var program = new Argument<string>("program")
        {
            Description = "The compiled program, such as MyService.dll, or a .json file with several services.",
        };
        var nodes = NumberOption.Count("--nodes", "The number of hosts that run it: node1, node2, …", 1, 100, usual: 3);
        var seeds = TextOption.Seeds("1..100");
        var client = TextOption.Of(
            "--client", "DLL",
            "A program that uses the others from the host \"client\". It must end with exit code 0.");
        var arguments = TextOption.Of(
            "--args", "TEXT",
            "The arguments of all programs. {i} becomes the number of the node (0 for the client), "
                + "{n} the number of nodes.", usual: "");
        var clientArguments = TextOption.Of(
            "--client-args", "TEXT", "The arguments of the client. Default: those of --args.");
        var setup = TextOption.Of(
            "--setup", "TEXT", "Arguments with which each node runs its program once before the first start.");
        var environment = new Option<string[]>("--env")
        {
            Description = "An environment variable of all programs. Repeat the option for more.",
            HelpName = "NAME=VALUE",
        };
        var restarts = new Option<bool>("--restarts")
        {
            Description = "Start a program again when it has ended itself, instead of failing the seed.",
        };
        var date = new Option<DateTimeOffset?>("--date")
        {
            Description = "The date and time at which each seed starts. Default: 2026-12-31T12:00:00Z.",
            HelpName = "DATE",
            CustomParser = ParseDate,
        };
        var faults = new Option<FaultKinds>("--faults")
        {
            Description = $"none, or some of {FaultNames.List}. fsync is not part of all. Default: all.",
            HelpName = "LIST",
            DefaultValueFactory = _ => FaultNames.Usual,
            CustomParser = result => FaultNames.Parse(result.Tokens.Single().Value, result.AddError),
        };
        var duration = NumberOption.Seconds("--duration", "The simulated time for which faults occur.", usual: 20);
        var usual = new ProgramOptions();
        var recovery = NumberOption.Seconds(
            "--recovery", "The simulated time in which the client must end after the faults.",
            usual.Recovery.TotalSeconds);
        var cpuLimit = NumberOption.Seconds(
            "--cpu-limit", "The real CPU time for which code may run without blocking. Then the seed is undecided.",
            usual.CpuLimit.TotalSeconds);
        var targets = TextOption.Of(
            "--targets", "HOSTS", "The hosts that faults may hit, such as node1,client. Default: all but the client.");
        var history = TextOption.Of(
            "--history", "PATH",
            "A file that the client writes before it ends: a history of operations. It must be linearizable.");
        var maxLatency = NumberOption.Count(
            "--max-latency",
            "The longest time that an operation of --history may take in a seed without faults, in the history's unit.",
            1, long.MaxValue);
        var twice = new Option<bool>("--twice")
        {
            Description = "Run each seed again in a new process, and fail it if the traces differ.",
        };
        var reports = NumberOption.Count(
            "--reports", "Explain the first N failures in failures/seed-SEED.html. Default: 0.", 0, 1000);
        var stopAfter = SweepCommand.StopAfterOption();
        var jobs = SweepCommand.JobsOption();
        var trace = new Option<bool>("--trace") { Description = "Run the first seed only, and print its trace." };
        var json = new Option<bool>("--json") { Description = "Print the result as JSON in the last line." };
        seeds.Validators.Add(SweepCommand.RequireRange);
        environment.Validators.Add(result =>
        {
            if (result.Tokens.FirstOrDefault(each => each.Value.IndexOf('=', StringComparison.Ordinal) < 1) is { } bad)
                result.AddError($"--env: '{bad.Value}' is not of the form NAME=VALUE.");
        });

        var command = new Command("run", "Run any .NET program on several simulated hosts, under faults.")
        {
            program, nodes, seeds, client, arguments, clientArguments, setup, environment, restarts, date, faults,
            targets, duration, recovery, cpuLimit, history, maxLatency, twice, stopAfter, reports, jobs, trace, json,
        };
        command.SetAction(parsed =>
        {
            if (!SeedRange.TryParse(parsed.GetValue(seeds)!, out var range))
                return ExitCode.WrongUsage;
            var (output, error) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
            if (ProgramsOf(parsed, parsed.GetValue(program)!, nodes, arguments, setup) is not { } programs)
                return ExitCode.WrongUsage;
            var options = programs with
            {
                Client = parsed.GetValue(client) is { } path ? Path.GetFullPath(path) : programs.Client,
                ClientArguments = parsed.GetValue(clientArguments) ?? programs.ClientArguments,
                Environment = (parsed.GetValue(environment) ?? []).Select(variable => variable.Split('=', 2))
                    .Aggregate(Variables.None, (all, parts) => Variables.With(all, parts[0], parts[1])),
                Restarts = parsed.GetValue(restarts),
                Date = parsed.GetValue(date),
                Faults = parsed.GetValue(faults),
                Targets = parsed.GetValue(targets),
                Duration = TimeSpan.FromSeconds(parsed.GetValue(duration)),
                Recovery = TimeSpan.FromSeconds(parsed.GetValue(recovery)),
                CpuLimit = TimeSpan.FromSeconds(parsed.GetValue(cpuLimit)),
                History = parsed.GetValue(history),
                MaxLatency = parsed.GetResult(maxLatency) is null ? null : parsed.GetValue(maxLatency),
            };
            if (options.Problem is { } problem)
            {
                error.WriteLine(problem);
                return ExitCode.WrongUsage;
            }

            foreach (var warning in ArgumentText.Warnings(options))
                error.WriteLine(warning);
            if (options.MaxLatency is not null && !HasCalmSeed(options, range))
                error.WriteLine("--max-latency checks nothing, because all these seeds have faults. Run more seeds.");
            try
            {
                if (parsed.GetValue(trace))
                {
                    WorkerProcess.Of(options).Run(options.ScheduleOf(range.First), output, recordsIncidents: false);
                    range = new SeedRange(range.First, range.First);
                }

                var sweep = new Sweep(
                    WorkerProcess.Factory(options, error.WriteLine, parsed.GetValue(twice)), range,
                    parsed.GetValue(jobs), TimeSpan.MaxValue, SweepCommand.FailuresOf(parsed, stopAfter));
                return SweepCommand.Run(
                    sweep, new ProgramScenario(options, ClusterScenario.Instance.Command).ScheduleOf,
                    parsed.GetValue(reports), parsed.GetValue(json), output, replaysFromFiles: true);
            }
            catch (Exception refusal) when (refusal is UnsupportedProgramException or RuntimeChangedException)
            {
                error.WriteLine(refusal.Message);
                return ExitCode.WrongUsage;
            }
        });
        return command;
    }

    /// <returns>The program with its nodes, or the services of a file; null after an error was written.</returns>
    private static ProgramOptions? ProgramsOf(
        ParseResult parsed, string path, Option<int> nodes, Option<string?> arguments, Option<string?> setup)
    {
        if (!path.EndsWith(".json", StringComparison.OrdinalIgnoreCase))
            return new ProgramOptions
            {
                Program = Path.GetFullPath(path),
                Nodes = parsed.GetValue(nodes),
                Arguments = parsed.GetValue(arguments)!,
                SetupArguments = parsed.GetValue(setup),
            };
        try
        {
            return Array.Find<Option>([nodes, arguments, setup], each => parsed.GetResult(each)?.Implicit == false)
                is { } option
                ? throw new InvalidDataException($"{option.Name} is for a single program. Set it in {path} instead.")
                : new SystemFile(path, Kinds).Read();
        }
        catch (InvalidDataException problem)
        {
            parsed.InvocationConfiguration.Error.WriteLine(problem.Message);
            return null;
        }
    }

    private static DateTimeOffset? ParseDate(ArgumentResult result)
    {
        var text = result.Tokens.Single().Value;
        string[] formats = ["yyyy-MM-ddK", "yyyy-MM-ddTHH:mmK", "yyyy-MM-ddTHH:mm:ss.FFFFFFFK"];
        if (DateTimeOffset.TryParseExact(
            text, formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date))
            return date;
        result.AddError($"--date: '{text}' is not a date such as 2030-01-31 or 2030-01-31T23:59:50Z.");
        return null;
    }

    private static bool HasCalmSeed(ProgramOptions options, SeedRange range) =>
        Enumerable.Sequence(range.First, range.Last, 1UL)
            .Any(seed => options.ScheduleOf(seed).Settings.Faults.IsCalm);
}
