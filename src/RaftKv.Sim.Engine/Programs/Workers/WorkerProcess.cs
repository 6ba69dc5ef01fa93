using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Programs;

/// <summary>Starts a <see cref="ProgramWorker"/>, and gives it schedules.</summary>
internal sealed class WorkerProcess : ISeedRunner
{
    /// <summary>
    /// A larger worker is replaced. A killed program frees nothing, so a worker grows with each seed.
    /// </summary>
    private const long MostBytes = 1L << 30;

    /// <summary>The exit codes after SIGINT and SIGTERM.</summary>
    private const int Interrupted = 130, Terminated = 143;

    private static bool _hasWarned;

    private readonly string _dotnet;
    private readonly string _simulator;
    private readonly WorkerSettings _settings;
    private readonly Dictionary<string, PostgresServer> _databases;
    private readonly StringBuilder _errors = new();
    private readonly ControlRuns _controls;
    private Process? _process;
    private bool _isDismissed;

    /// <summary>The worker that this thread has used last for single schedules. It ends with this process.</summary>
    [ThreadStatic]
    private static WorkerProcess? _last;

    /// <param name="dotnet">The program that starts .NET programs on the private runtime.</param>
    /// <param name="options">What to simulate.</param>
    public WorkerProcess(string dotnet, ProgramOptions options)
    {
        _dotnet = dotnet;
        _controls = new ControlRuns(request => Run(request, mayRepeat: true));
        var folder = new WorkerFolder(dotnet);
        var copies = options.Assemblies.ToDictionary(each => each, each => folder.Add(each, RuntimeOptions(each)));
        // Event sources report the real runtime, from threads and lists that all hosts and seeds would share.
        folder.Set("System.Diagnostics.Tracing.EventSource.IsSupported", false);
        // Each process would compile the factories of its services, and end before that pays.
        folder.Set("Microsoft.Extensions.DependencyInjection.DisableDynamicEngine", true);
        _simulator = folder.Prepare(typeof(WorkerProcess).Assembly);
        _databases = options.Services.Where(service => service.Kind == ServiceKind.Postgres)
            .ToDictionary(service => service.Name, service => new PostgresServer(service.Name));
        _settings = new WorkerSettings(options, copies, _databases.ToDictionary(db => db.Key, db => db.Value.Folder));
    }

    /// <summary>Settings that make the runtime itself behave the same in each run.</summary>
    public static (string, string)[] Settings =>
    [
        ("DOTNET_PROCESSOR_COUNT", "1"), // locks do not spin
        ("DOTNET_gcServer", "0"),
        ("DOTNET_gcConcurrent", "0"),
        ("DOTNET_TC_DelaySingleProcMultiplier", "1"), // with one processor, hot code would be optimized much later
        ("DOTNET_TieredPGO", "0"), // few seeds run long enough to pay for measuring the code and compiling it again
        ("DOTNET_TC_CallCountThreshold", "400"), // hexadecimal; the start of each process calls much code a few times
        ("DOTNET_EnableWriteXorExecute", "0"), // compiles faster
        ("DOTNET_GCGen0MaxBudget", "10000000"), // RaftKv.Node would otherwise start itself again
        ("DOTNET_hostBuilder__reloadConfigOnChange", "false"), // no file watchers
    ];

    /// <summary>The commands with which a user can read the databases of a run that stands still.</summary>
    public IEnumerable<string> PsqlCommands => _databases.Select(database => database.Value.PsqlCommand(database.Key));

    /// <summary>Returns a function that creates workers, for the threads of a sweep.</summary>
    public static Func<ISeedRunner> Factory(ProgramOptions options, Action<string> progress, bool runsTwice = false)
    {
        // Refuses a file that is not a program here, where the caller can still report it.
        foreach (var program in options.Assemblies)
            _ = RuntimeOptions(program);
        var dotnet = PrivateRuntime.Prepare(progress, options.Assemblies);
        return () => runsTwice ? new TwiceRunner(dotnet, options) : new WorkerProcess(dotnet, options);
    }

    /// <summary>Returns a worker for some programs, if possible the one that this thread has used last.</summary>
    public static WorkerProcess Of(ProgramOptions options)
    {
        if (_last?._settings.Options == options)
            return _last;
        _last?.Dispose();
        return _last = new WorkerProcess(PrivateRuntime.Prepare(programs: options.Assemblies), options);
    }

    public SeedResult Run(ulong seed) => Run(WorkerRequest.Of(_settings.Options.ScheduleOf(seed)));

    /// <summary>Runs one schedule.</summary>
    /// <param name="schedule">The schedule.</param>
    /// <param name="trace">Receives the trace. Null: no trace is recorded, which is faster.</param>
    /// <param name="recordsIncidents">Whether to fill <see cref="SeedResult.Incidents"/>.</param>
    public SeedResult Run(Schedule schedule, TextWriter? trace, bool recordsIncidents)
    {
        var result = Run(
            WorkerRequest.Of(schedule) with { RecordsTrace = trace is not null, RecordsIncidents = recordsIncidents });
        foreach (var line in result.Trace)
            trace?.WriteLine(line);
        return result;
    }

    /// <summary>Runs one schedule in a debugger.</summary>
    /// <param name="schedule">The schedule.</param>
    /// <param name="breakAt">The virtual time at which the debugger stops the run.</param>
    /// <param name="waiting">Receives the number of the process to which the debugger must be attached.</param>
    public SeedResult Debug(Schedule schedule, TimeSpan breakAt, Action<int> waiting)
    {
        var request = RequestToStop(schedule);
        Stop();
        _process = Start(isDebugged: true);
        waiting(_process.Id);
        return Run(request with { BreakAt = breakAt, UsesDebugger = true }, mayRepeat: false);
    }

    /// <summary>Runs one schedule, and stops it once without a debugger.</summary>
    public SeedResult Run(Schedule schedule, Breakpoint breakpoint) =>
        Run(RequestToStop(schedule) with { BreakAt = breakpoint.At }, mayRepeat: false, breakpoint);

    public void Dispose()
    {
        Stop();
        foreach (var database in _databases.Values)
            database.Dispose();
        _databases.Clear();
    }

    private void Stop()
    {
        _process?.Kill();
        _process?.Dispose();
        _process = null;
    }

    public SeedResult Run(WorkerRequest request)
    {
        var options = request.Options ?? _settings.Options;
        return options.HasDeployment ? _controls.Run(request, options) : Run(request, mayRepeat: true);
    }

    /// <summary>A run that stops for the user is not repeated, so its control runs come first.</summary>
    private WorkerRequest RequestToStop(Schedule schedule) => _settings.Options.HasDeployment
        ? _controls.RunPastUsualFailures(WorkerRequest.Of(schedule), _settings.Options).Request
        : WorkerRequest.Of(schedule);

    private SeedResult Run(WorkerRequest request, bool mayRepeat, Breakpoint? breakpoint = null)
    {
        _process?.Refresh();
        if (_process is { HasExited: false, WorkingSet64: > MostBytes })
            Stop();
        // After a signal, a report repeats a run that has ended before. A new worker for each would be slow.
        var signal = Interruption.Token.IsCancellationRequested && this == _last ? default : Interruption.Token;
        _process ??= Start();
        if (_databases.Values.Select(database => database.Reset()).OfType<string>().FirstOrDefault() is { } problem)
            return SeedResult.Broken(request.Seed, problem);
        var line = JsonSerializer.Serialize(request, WorkerRequest.Json);
        var answer = Ask(_process, line, signal);
        if (breakpoint is not null && long.TryParse(answer, CultureInfo.InvariantCulture, out var ticks))
        {
            breakpoint.Stop(ticks);
            answer = Ask(_process, "", signal);
        }

        if (answer is not null)
            return Read(answer);
        var (code, end) = DescribeEnd();
        if (code == ProgramWorker.Stuck)
            return new SeedResult
            {
                Seed = request.Seed,
                Verdict = SeedVerdict.Undecided,
                Violation = $"{_errors}".Trim(),
                TraceHash = default,
            };
        // A worker ignores these signals only once it has started. They are for this process, not a fault of the seed.
        return code is Interrupted or Terminated && mayRepeat && request.BreakAt is null
            ? Run(request, mayRepeat: false)
            : SeedResult.Broken(request.Seed, end);
    }

    private SeedResult Read(string answer)
    {
        var result = JsonSerializer.Deserialize<SeedResult>(answer, WorkerRequest.Json)!;
        // The watchdog may have interrupted the framework in the middle of a change.
        if (result.Verdict == SeedVerdict.Undecided || _isDismissed)
            Stop();
        return result;
    }

    /// <returns>The answer; null if the worker has ended.</returns>
    private string? Ask(Process worker, string request, CancellationToken signal)
    {
        try
        {
            worker.StandardInput.WriteLine(request);
            worker.StandardInput.Flush();
            // The end of its input tells the worker's watchdog to give up a stuck seed soon.
            using var dismissal = signal.Register(() =>
            {
                _isDismissed = true;
                worker.StandardInput.BaseStream.Dispose();
            });
            return worker.StandardOutput.ReadLine();
        }
        catch (IOException)
        {
            return null;
        }
    }

    private Process Start(bool isDebugged = false)
    {
        var start = new ProcessStartInfo(_dotnet, ["exec", _simulator, JsonSerializer.Serialize(_settings)])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in Settings)
            start.Environment[name] = value;
        (start.Environment["TZ"], start.Environment["LC_ALL"]) = ("UTC", "C.UTF-8");
        // Neither a killed nor a fenced worker can remove the pipes for a debugger from the temporary folder.
        if (!isDebugged)
            start.Environment.TryAdd("DOTNET_EnableDiagnostics", "0");
        var process = Process.Start(start)!;
        _isDismissed = false;
        _errors.Clear();
        process.ErrorDataReceived += (_, line) => Heard(line.Data);
        process.BeginErrorReadLine();
        return process;
    }

    private void Heard(string? error)
    {
        if (error?.StartsWith(ProgramWorker.Warning, StringComparison.Ordinal) != true)
            _errors.AppendLine(error);
        else if (!Interlocked.Exchange(ref _hasWarned, true))
            Console.Error.WriteLine(error);
    }

    /// <summary>Describes why the worker has ended. The next seed gets a new one.</summary>
    private (int Code, string Text) DescribeEnd()
    {
        using var ended = _process!;
        _process = null;
        ended.WaitForExit(); // also for the rest of its error output
        return (ended.ExitCode, string.Create(
            CultureInfo.InvariantCulture, $"the worker process has ended with code {ended.ExitCode}: {_errors}"));
    }

    /// <summary>Reads which frameworks and settings of the runtime a program needs.</summary>
    /// <exception cref="UnsupportedProgramException">The program has no runtime configuration.</exception>
    private static JsonNode RuntimeOptions(string program)
    {
        var path = Path.ChangeExtension(program, ".runtimeconfig.json");
        if (!File.Exists(path))
            throw new UnsupportedProgramException(program.EndsWith(".dll", StringComparison.OrdinalIgnoreCase)
                ? $"There is no {path}. Build {program} as a program, not as a library."
                : $"{program} is not a compiled program. Build the project, and name the .dll in its folder bin.");
        return JsonNode.Parse(File.ReadAllText(path))!["runtimeOptions"]!;
    }
}
