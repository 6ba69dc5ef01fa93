using System.IO.Hashing;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim;

/// <summary>
/// Runs compiled .NET programs on simulated hosts, from a test of any framework. The programs need no changes.
/// </summary>
public sealed class ProgramTest
{
    private readonly ProgramOptions _options;

    private ProgramTest(ProgramOptions options) => _options = options;

    private int Jobs { get; init; } = Environment.ProcessorCount;

    private Action<string> Progress { get; init; } = UserTerminal.WriteLine;

    /// <summary>Tests the program that has a certain type, such as its class <c>Program</c>.</summary>
    /// <typeparam name="TProgram">Any type of the program.</typeparam>
    /// <param name="nodes">The number of hosts that run the program: node1, node2, …</param>
    public static ProgramTest Of<TProgram>(int nodes = 3) => Of(typeof(TProgram).Assembly.Location, nodes);

    /// <summary>Tests a program.</summary>
    /// <param name="program">The path of its main assembly.</param>
    /// <param name="nodes">The number of hosts that run the program: node1, node2, …</param>
    public static ProgramTest Of(string program, int nodes = 3) =>
        new(new ProgramOptions { Program = Path.GetFullPath(program), Nodes = nodes });

    /// <summary>Tests a system of several programs and databases.</summary>
    /// <param name="services">The parts of the system. Each gets the addresses of all in its configuration.</param>
    public static ProgramTest Of(params IEnumerable<SimService> services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return new(new ProgramOptions { Services = [.. services.Select(service => service.Options)] });
    }

    /// <summary>Sets the program's arguments.</summary>
    /// <param name="arguments">
    /// The arguments. {i} becomes the number of the node (0 for a client), {n} the number of nodes.
    /// </param>
    /// <exception cref="InvalidOperationException">The test has services, each with its own arguments.</exception>
    public ProgramTest WithArguments(string arguments) => _options.Program is null
        ? throw new InvalidOperationException($"Call {nameof(WithArguments)} on the service that gets the arguments.")
        : With(_options with { Arguments = arguments });

    /// <summary>Sets an environment variable of all programs and of the client.</summary>
    /// <inheritdoc cref="SimService.WithEnvironment"/>
    public ProgramTest WithEnvironment(string name, string value) =>
        With(_options with { Environment = Variables.With(_options.Environment, name, value) });

    /// <summary>Applies <see cref="SimService.WithRestarts"/> to all programs but the client.</summary>
    public ProgramTest WithRestarts() => With(_options with { Restarts = true });

    /// <summary>Sets the date and time at which each seed starts. Without this call, it is a fixed date.</summary>
    public ProgramTest StartingAt(DateTimeOffset date) => With(_options with { Date = date });

    /// <summary>
    /// Sets the faults that may occur. Without this call, they are <see cref="FaultKinds.All"/> and
    /// <see cref="FaultKinds.Stops"/>.
    /// </summary>
    public ProgramTest With(FaultKinds faults) => With(_options with { Faults = faults });

    /// <summary>
    /// Adds a fault that strikes once in each seed, when its request or answer passes. The test fails if it strikes in
    /// no seed. For a regression test, switch the random faults off with <c>With(FaultKinds.None)</c>.
    /// </summary>
    public ProgramTest Once(ScriptedFault fault)
    {
        ArgumentNullException.ThrowIfNull(fault);
        return With(_options with { Script = [.. _options.Script ?? [], fault.Script] });
    }

    /// <summary>Sets the time for which faults occur. Without this call, it is 20 seconds.</summary>
    public ProgramTest During(TimeSpan duration) => With(_options with { Duration = duration });

    /// <summary>
    /// Sets the simulated time that the client and the properties have after the faults. Without this call, it is ten
    /// minutes.
    /// </summary>
    public ProgramTest WithRecovery(TimeSpan time) => With(_options with { Recovery = time });

    /// <summary>
    /// Sets the real CPU time for which code may run without blocking. After it, the seed is undecided, which fails the
    /// test. Without this call, it is one minute.
    /// </summary>
    public ProgramTest WithCpuLimit(TimeSpan time) => With(_options with { CpuLimit = time });

    /// <summary>
    /// Adds a client, which runs on a host of its own. The seed fails if it throws an exception.
    /// </summary>
    /// <param name="client">
    /// Ordinary code, with <see cref="HttpClient"/> or sockets. It runs in another process, so it must be static and
    /// cannot use variables of the test.
    /// </param>
    /// <exception cref="ArgumentException">The client uses variables of the test.</exception>
    public ProgramTest Client(Func<Task> client) => With(_options with
    {
        ClientMethod = NameOf(client),
        Client = client.Method.Module.Assembly.Location,
    });

    /// <summary>
    /// Adds a program as the client, which runs on a host of its own. The seed ends with it, and fails unless its exit
    /// code is 0.
    /// </summary>
    /// <param name="program">The path of its main assembly.</param>
    /// <param name="arguments">Its arguments.</param>
    public ProgramTest Client(string program, string arguments = "") => With(_options with
    {
        Client = Path.GetFullPath(program),
        ClientMethod = null,
        ClientArguments = arguments,
    });

    /// <summary>Demands that a condition is never false, during the faults or after them.</summary>
    /// <param name="name">The name in reports, such as "no order is lost".</param>
    /// <param name="condition">
    /// Static code, like the client's. It runs again and again in the client's process, so it can read the
    /// client's static fields and ask the nodes. After a network error or a timeout it runs again. Any other exception
    /// fails the seed.
    /// </param>
    /// <exception cref="ArgumentException">The name is taken, or the condition uses variables of the test.</exception>
    /// <exception cref="InvalidOperationException">There is no client from the condition's assembly yet.</exception>
    public ProgramTest Always(string name, Func<Task<bool>> condition) => With(PropertyKind.Always, name, condition);

    /// <summary>
    /// Demands that a condition is true at least once in at least one seed. This shows that the test reaches the case
    /// that it is about.
    /// </summary>
    /// <inheritdoc cref="Always(string, Func{Task{bool}})"/>
    public ProgramTest Sometimes(string name, Func<Task<bool>> condition) =>
        With(PropertyKind.Sometimes, name, condition);

    /// <summary>
    /// Demands that a condition becomes true after the client has ended, and within the time for recovery.
    /// </summary>
    /// <inheritdoc cref="Always(string, Func{Task{bool}})"/>
    public ProgramTest Eventually(string name, Func<Task<bool>> condition) =>
        With(PropertyKind.Eventually, name, condition);

    /// <summary>Like the other overload, with a condition that also says which values it saw.</summary>
    /// <param name="name">The name in reports.</param>
    /// <param name="condition">Returns whether it holds, and a text for the message of a failure.</param>
    [OverloadResolutionPriority(-1)]
    public ProgramTest Always(string name, Func<Task<(bool Holds, string Values)>> condition) =>
        With(PropertyKind.Always, name, condition, tellsValues: true);

    /// <inheritdoc cref="Always(string, Func{Task{ValueTuple{bool, string}}})"/>
    [OverloadResolutionPriority(-1)]
    public ProgramTest Eventually(string name, Func<Task<(bool Holds, string Values)>> condition) =>
        With(PropertyKind.Eventually, name, condition, tellsValues: true);

    /// <summary>
    /// Adds an outside HTTP API, such as that of a payment provider. Programs reach it under its real host name, with
    /// HTTP on port 80 and HTTPS on port 443. It never crashes, but its messages can be lost or late.
    /// </summary>
    /// <param name="host">The host name, such as "api.example.com".</param>
    /// <param name="handler">
    /// Static code that answers a request. It runs in the client's process, so conditions can read what it has stored
    /// in static fields. An exception fails the seed.
    /// </param>
    /// <exception cref="ArgumentException">The handler uses variables of the test.</exception>
    /// <exception cref="InvalidOperationException">There is no client from the handler's assembly yet.</exception>
    public ProgramTest WithHttpApi(string host, Func<HttpRequestMessage, Task<HttpResponseMessage>> handler)
    {
        ArgumentException.ThrowIfNullOrEmpty(host);
        var api = new HttpApi(host, NameOf(handler));
        RequireClient(handler, $"The handler of {host}");
        return With(_options with { Apis = [.. _options.Apis, api] });
    }

    /// <summary>Sets how many seeds run at once. Without this call, it is the number of processors.</summary>
    public ProgramTest WithJobs(int jobs)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(jobs);
        return new(_options) { Jobs = jobs, Progress = Progress };
    }

    /// <summary>
    /// Sets who receives a line on the progress, about every ten seconds, and the summary with its faults and notes.
    /// Without this call, it is the terminal.
    /// </summary>
    public ProgramTest WithProgress(Action<string> progress)
    {
        ArgumentNullException.ThrowIfNull(progress);
        return new(_options) { Jobs = Jobs, Progress = progress };
    }

    /// <summary>Runs seeds until one fails. Of several that fail at once, it reports the lowest.</summary>
    /// <param name="firstSeed">The first seed.</param>
    /// <param name="lastSeed">The last seed.</param>
    /// <exception cref="ProgramTestException">
    /// A seed has failed or is undecided, a condition of <see cref="Sometimes"/> was never true, a fault of
    /// <see cref="Once"/> has never struck, or no seed has finished a deployment while the client worked.
    /// </exception>
    /// <exception cref="InvalidOperationException">A program is missing, or a setting is wrong.</exception>
    public void Run(ulong firstSeed = 1, ulong lastSeed = 100)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(lastSeed, firstSeed);
        if (_options.Problem is { } problem)
            throw new InvalidOperationException(problem);
        var dotnet = PrivateRuntime.Prepare(Progress, _options.Assemblies);
        var seeds = new ParallelSeeds(() => new WorkerProcess(dotnet, _options), firstSeed, lastSeed, Progress);
        var unreached = _options.Properties.Where(property => property.Kind == PropertyKind.Sometimes)
            .Select(property => property.Name).ToList();
        var reached = new HashSet<string>();
        var results = seeds.Run(Jobs);
        foreach (var line in SweepFigures.Restarts(SweepResult.Sum(results.SelectMany(result => result.Restarts))))
            Progress(line);
        var deployments = DeploymentCount.Sum(results.SelectMany(result => result.Deployments));
        foreach (var result in results)
        {
            var seed = result.Seed;
            reached.UnionWith(result.ReachedProperties);
            reached.UnionWith(result.Assertions.Keys.Where(name => result.Assertions[name]));
            unreached = [.. unreached.Union(result.Assertions.Keys).Except(reached)];
            if (result.Verdict == SeedVerdict.Passed)
                continue;
            // Several tests may fail at the same seed.
            var test = XxHash32.HashToUInt32(JsonSerializer.SerializeToUtf8Bytes(_options));
            var file = Path.GetFullPath(Path.ChangeExtension(FailureReport.PageOf(seed), $".{test:x8}.json"));
            ScheduleFile.Of(_options.ScheduleOf(seed), result, []).Write(file);
            string?[] lines =
            [
                $"seed {seed} {result.Verdict.ToString().ToLowerInvariant()}: {result.Violation}", result.Stack,
                $"  raftkv-sim replay {ThisProgram.Quote(file)} --trace",
            ];
            throw new ProgramTestException(seed, string.Join('\n', lines.OfType<string>()));
        }

        var faults = SweepResult.Sum(results.SelectMany(result => result.Faults));
        foreach (var line in SweepFigures.Faults(faults).Concat(SweepFigures.Deployments(deployments)))
            Progress(line);
        foreach (var script in _options.Script ?? [])
            RequireStrike(script, results);
        if (DeploymentCount.ProblemOf(deployments) is { } missed)
            throw new ProgramTestException(null, missed);
        if (unreached is [var name, ..])
            throw new ProgramTestException(
                null, $"{name}: the condition was never true in seeds {firstSeed} to {lastSeed}");
    }

    private void RequireStrike(FaultScript script, IEnumerable<SeedResult> results)
    {
        var problems = results.SelectMany(result => result.Expectations.Where(each => each.Name == $"{script}").Take(1))
            .Select(each => each.Problem).ToList();
        if (!problems.Contains(null))
            throw new ProgramTestException(null, $"{script} has never struck: {problems.FirstOrDefault()}");
        Progress($"Scripted    {script} in {problems.Count(problem => problem is null)} of "
            + SweepReport.Count(problems.Count, "seed"));
    }

    private ProgramTest With(ProgramOptions options) => new(options) { Jobs = Jobs, Progress = Progress };

    private ProgramTest With(PropertyKind kind, string name, Delegate condition, bool tellsValues = false)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var property = new ProgramProperty(kind, name, NameOf(condition)) { TellsValues = tellsValues };
        if (_options.Properties.Any(other => other.Name == name))
            throw new ArgumentException($"There is already a property \"{name}\".", nameof(name));
        RequireClient(condition, $"The condition of \"{name}\"");
        return With(_options with { Properties = [.. _options.Properties, property] });
    }

    private void RequireClient(Delegate code, string subject)
    {
        if (_options.Client != code.Method.Module.Assembly.Location)
            throw new InvalidOperationException(
                $"{subject} runs in the client's process. Call Client first, with code from the same assembly.");
    }

    private static MethodName NameOf(Delegate code, [CallerArgumentExpression(nameof(code))] string parameter = "")
    {
        ArgumentNullException.ThrowIfNull(code, parameter);
        var (method, type) = (code.Method, code.Method.DeclaringType!);
        // The compiler puts lambdas without variables into a class that has no fields.
        if (!method.IsStatic && type.GetFields(
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic).Length > 0)
            throw new ArgumentException(
                $"The {parameter} runs in another process and cannot use variables of the test. Make it a static "
                + "lambda: static async () => …", parameter);
        return new MethodName(type.FullName!, method.Name);
    }
}

/// <summary>A <see cref="ProgramTest"/> has failed.</summary>
/// <param name="seed">The seed that failed, if a single one did.</param>
/// <param name="message">The violated property, and the command that runs the seed again.</param>
public sealed class ProgramTestException(ulong? seed, string message) : Exception(message)
{
    /// <summary>The seed; null if all have missed a deployment or a <see cref="ProgramTest.Sometimes"/>.</summary>
    public ulong? Seed { get; } = seed;
}
