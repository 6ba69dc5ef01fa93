using RaftKv.Diagnostics;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>One run of a <see cref="Scenario"/>: a world, with the faults and operations of a schedule.</summary>
public sealed class ScenarioRun
{
    /// <summary>
    /// Code may await a task late, after a wait that a fault prolongs. Faults last a few time scales.
    /// </summary>
    private const int TimeScalesToAwait = 20;

    private readonly Schedule _schedule;
    private readonly List<RepeatedOperation> _operations = [];
    private readonly List<FaultInjector> _injectors = [];
    private readonly List<string> _checks = [];
    private int _lastingPartitions;

    internal ScenarioRun(Schedule schedule, bool recordsTrace, bool recordsIncidents, EscapeDetector? escapes)
    {
        _schedule = schedule;
        var decisions = new Decisions(schedule.Seed, new Incidents(schedule.Plan, recordsIncidents), schedule.Noise);
        World = new SimWorld(decisions, new WorldOptions
        {
            Network = schedule.Scenario.NetworkOf(schedule.Settings),
            RecordsTrace = recordsTrace || schedule.Until is not null,
            EscapeDetector = escapes,
            RunsUserCode = schedule.Scenario.RunsUserCode,
        })
        {
            HasScenario = true,
        };
        Demands = new ScenarioDemands(this, _operations, schedule.Scenario.RunsUserCode);
        World.Scheduler.Tasks?.Root = this;
        World.Scheduler.Tasks?.Grace = Faults.TimeScale * TimeScalesToAwait;
        World.Trace.States = recordsTrace ? [] : null;
        World.Network.Describe = PayloadText.Of;
        World.Scheduler.Until = schedule.Until;
        World.Scheduler.RefusesBlocking = !schedule.Scenario.HasThreads;
        schedule.Branch?.Prepare(World);
    }

    /// <summary>The world. At first it has no hosts.</summary>
    public SimWorld World { get; }

    /// <summary>The seed of the run.</summary>
    public ulong Seed => _schedule.Seed;

    internal ScenarioDemands Demands { get; }

    /// <summary>Whether somebody reads the trace, so that the result should explain the failure.</summary>
    internal bool IsTraced => World.Trace.States is not null;

    /// <summary>The hosts that are no clients.</summary>
    internal IReadOnlyList<SimNode> Servers { get; set; } = [];

    /// <summary>The reason why a check came to no verdict; null if all did.</summary>
    internal string? Undecided { get; set; }

    /// <summary>Adds to the result what only the scenario knows.</summary>
    internal Func<SeedResult, SeedResult>? CompleteResult { get; set; }

    /// <summary>Whether most jumps of wall clocks are small, and the repair sets all wall clocks right.</summary>
    internal bool HasMildClocks { get; set; }

    private FaultSettings Faults => _schedule.Settings.Faults;

    /// <summary>
    /// Starts an operation again and again during <see cref="RunWithFaults"/>, at random times. Operations may overlap.
    /// <c>minimize</c> removes each one that the failure does not need.
    /// </summary>
    /// <param name="name">The name in traces and pictures, such as "deposit".</param>
    /// <param name="node">The node on whose loop the operation runs. While it is down, none begins.</param>
    /// <param name="meanInterval">The mean time between two operations; an hour at most.</param>
    /// <param name="operation">
    /// The operation. It gets the node's platform, and random choices of its own, which stay the same when other
    /// operations are removed. An exception counts as one that the node has not handled.
    /// </param>
    /// <exception cref="InvalidOperationException"><see cref="RunWithFaults"/> was called before.</exception>
    public void Repeat(
        string name, SimNode node, TimeSpan meanInterval, Func<NodePlatform, IDecisions, Task> operation)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(operation);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(meanInterval, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(meanInterval, TimeSpan.FromHours(1));
        if (_injectors.Count > 0)
            throw new InvalidOperationException($"Call {nameof(Repeat)} before {nameof(RunWithFaults)}.");
        var lane = Lanes.Services.Operations[_operations.Count];
        _operations.Add(new RepeatedOperation(World, lane, name, node, meanInterval, operation));
    }

    /// <summary>Shows the state of a node in the trace and in the picture.</summary>
    /// <param name="node">The node.</param>
    /// <param name="state">
    /// Returns the present state, and changes nothing. It is called after each callback of the node, but only in runs
    /// that record a trace. If it throws, the picture shows the exception, and the run goes on.
    /// </param>
    public void Describe(SimNode node, Func<NodeState> state)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(state);
        if (!World.Trace.IsRecording)
            return;
        NodeState? shown = null;
        World.Scheduler.CallbackEnded += loop =>
        {
            if (loop.Index != node.Index || StateOrProblem(state) is not { } now || shown?.LooksLike(now) == true)
                return;
            var isNewLine = $"{now}" != $"{shown}";
            shown = now with { Log = [.. now.Log] };
            World.Trace.States?.Add(new StateChange(World.Now.Ticks, node.Name, shown));
            if (isNewLine)
                World.Scheduler.Remark(loop, TraceKind.State, $"{now}");
        };
    }

    /// <summary>
    /// Starts all hosts, and runs the world for <see cref="FaultSettings.Duration"/> with faults and repeated
    /// operations. Then it repairs the links, disks and clocks, and starts the servers that are down. Run the world
    /// further to let the system recover.
    /// </summary>
    /// <param name="servers">
    /// The hosts that crash, pause, and get bad disks and clocks. A server that does not handle an error of its disk
    /// ends, and starts again later. Partitions cut other hosts off, too.
    /// </param>
    /// <exception cref="InvalidOperationException">The method was called before.</exception>
    public void RunWithFaults(params IReadOnlyList<SimNode> servers)
    {
        ArgumentNullException.ThrowIfNull(servers);
        if (servers.Count == 0)
            throw new ArgumentException("Name at least one host that the faults may hit.", nameof(servers));
        if (_injectors.Count > 0)
            throw new InvalidOperationException($"{nameof(RunWithFaults)} was called before in this run.");
        Servers = servers;
        foreach (var server in servers)
        {
            server.DiskFaults.MeanLatency = Faults.FlushLatency;
            var own = server.FaultHandler;
            server.FaultHandler = failure => own?.Invoke(failure) == true || EndAfterDiskError(server, failure);
        }

        foreach (var node in World.Nodes.Where(node => node.Generation == 0))
            node.Start();
        Inject([.. GeneralFaults(servers), .. ArrivalFaults.Of(World, servers, Faults), .. _operations]);
        World.RunFor(Faults.Duration);
        Repair(servers);
    }

    /// <summary>
    /// Cuts a random minority of the servers off, until <see cref="SimWorld.Heal"/>. The minority cannot send, cannot
    /// receive, or both, or it loses single links. In some seeds, clients still reach it. Call this between
    /// <see cref="RunWithFaults"/> and <see cref="Eventually"/>, if a majority must make progress by itself.
    /// </summary>
    /// <param name="servers">At least three servers.</param>
    /// <param name="isTotal">
    /// True if nothing may pass between the minority and the majority. Use it for a protocol that does not claim to
    /// survive one-way links.
    /// </param>
    /// <returns>
    /// The servers that reach each other and all clients. These are all servers if <c>minimize</c> has left the
    /// partition out.
    /// </returns>
    /// <exception cref="ArgumentException">There are fewer than three servers, or one occurs twice.</exception>
    public IReadOnlyList<SimNode> CutOffMinority(IReadOnlyList<SimNode> servers, bool isTotal = false)
    {
        ArgumentNullException.ThrowIfNull(servers);
        if (servers.Count < 3 || servers.Intersect(World.Nodes).Count() < servers.Count)
            throw new ArgumentException("Name at least three different servers of this run.", nameof(servers));
        var incident = Lanes.Services.LastingPartitions.Incident(++_lastingPartitions);
        if (World.Failure is not null || !World.Decisions.Incidents.TryBegin(incident, World.Now.Ticks))
            return servers;
        var outer = World.Trace.Incident;
        World.Trace.Incident = incident;
        var majority = LastingPartition.Begin(World, servers, isTotal, World.Decisions.Stream(incident));
        World.Trace.Incident = outer;
        return majority;
    }

    /// <summary>
    /// Creates a history that must be linearizable. The run checks it when the scenario has ended, and fails at the
    /// first impossible answer. A sweep fails, too, if some kind of call never returns.
    /// </summary>
    /// <param name="model">How the object behaves if its operations run one at a time.</param>
    public ScenarioHistory<TInput, TOutput> History<TState, TInput, TOutput>(IModel<TState, TInput, TOutput> model)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        return Demands.History(model);
    }

    /// <summary>
    /// Demands that a condition is true after every step from now on, and when the scenario has ended.
    /// </summary>
    /// <param name="property">The name in failures, such as "at most one node leads a term".</param>
    /// <param name="condition">Is asked after each callback of a node. It must change nothing.</param>
    /// <param name="details">Describes the state of the system for the failure; null: nothing does.</param>
    public void Always(string property, Func<bool> condition, Func<string>? details = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(property);
        ArgumentNullException.ThrowIfNull(condition);
        Demands.Always(property, condition, details);
    }

    /// <summary>
    /// Says that some operations are meant never to return. Otherwise a sweep fails if none of them does.
    /// </summary>
    /// <param name="operation">
    /// The name that <see cref="Repeat"/> got, or the kind of a call that the failure names.
    /// </param>
    public void AllowUnanswered(string operation)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(operation);
        Demands.AllowUnanswered(operation);
    }

    /// <summary>
    /// Says that some requests are meant to get no answer. Otherwise a sweep fails if a node gets them and never serves
    /// them, or if no reply has the type that the asking node waits for.
    /// </summary>
    /// <typeparam name="TRequest">The type of the requests, or a base type.</typeparam>
    public void AllowUnanswered<TRequest>() => World.Network.Requests.Unanswered.Add(typeof(TRequest));

    /// <summary>
    /// Runs the world until a condition is true, and fails the seed if that takes too long. Call it after
    /// <see cref="RunWithFaults"/>, because no system can make progress under all faults.
    /// </summary>
    /// <param name="property">The name in failures, such as "a leader is elected".</param>
    /// <param name="within">The simulated time that the system gets.</param>
    /// <param name="condition">Is asked at once and after each callback. It must change nothing.</param>
    /// <param name="details">Describes the state of the system for the failure; null: nothing does.</param>
    /// <exception cref="InvalidOperationException">The caller runs inside the world.</exception>
    public void Eventually(string property, TimeSpan within, Func<bool> condition, Func<string>? details = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(property);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(within, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(within, TimeSpan.FromDays(36_525));
        ArgumentNullException.ThrowIfNull(condition);
        Demands.Eventually(property, within, condition, details);
    }

    /// <summary>
    /// Lets a node try an operation again and again until it succeeds, and fails the seed if that takes too long.
    /// Call it after <see cref="RunWithFaults"/>, when the operations of <see cref="Repeat"/> have stopped.
    /// </summary>
    /// <param name="property">The name in failures, such as "a write succeeds".</param>
    /// <param name="within">The simulated time for all attempts.</param>
    /// <param name="node">The node on whose loop the attempts run, one after the other.</param>
    /// <param name="attempt">Gets the node's platform, and returns whether it has succeeded.</param>
    /// <exception cref="InvalidOperationException">The caller runs inside the world, or the node is down.</exception>
    public void EventuallySucceeds(
        string property, TimeSpan within, SimNode node, Func<NodePlatform, Task<bool>> attempt)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(attempt);
        Demands.EventuallySucceeds(property, within, node, attempt);
    }

    /// <summary>
    /// Demands that a condition is true at some moment in at least one seed of a sweep. This shows that the scenario
    /// reaches the case that it is about. Call it before <see cref="RunWithFaults"/>, so that every seed demands it.
    /// </summary>
    /// <param name="name">The name in the failure of the sweep, such as "two proposers compete".</param>
    /// <param name="condition">
    /// Is asked after each callback of a node until it is true, and when the scenario has ended. It must change
    /// nothing.
    /// </param>
    public void Sometimes(string name, Func<bool> condition)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(condition);
        Demands.Sometimes(name, condition);
    }

    /// <summary>Fails the seed. Only the first failure of a run counts, and the world runs no further.</summary>
    /// <param name="property">
    /// The violated property, such as "no order is lost". <c>minimize</c> takes failures with the same name for the
    /// same failure, so the name should contain no numbers of this run.
    /// </param>
    /// <param name="details">The facts that contradict the property.</param>
    public void Fail(string property, string details) =>
        World.Scheduler.Fail(World.Scheduler.Current, new InvariantViolationException(property, details));

    /// <summary>The faults that need no knowledge of the system.</summary>
    internal FaultInjector[] GeneralFaults(IReadOnlyList<SimNode> targets) =>
    [
        new PartitionFaults(World, targets, Faults),
        new CrashFaults(World, targets, Faults),
        new OutageFaults(World, targets, Faults),
        new PauseFaults(World, targets, Faults),
        new DiskErrorFaults(World, targets, Faults) { RepairAfter = TimeSpan.FromSeconds(1) },
        new HostDiskHangs(World, targets, Faults),
        new HostClockFaults(World, targets, Faults) { AreMild = HasMildClocks },
    ];

    /// <summary>Starts faults. They go on until <see cref="Repair"/>.</summary>
    internal void Inject(IReadOnlyList<FaultInjector> injectors)
    {
        _injectors.AddRange(injectors);
        foreach (var injector in injectors)
            injector.Start();
    }

    /// <summary>Stops all faults, repairs links, disks and clocks, and starts the hosts that are down.</summary>
    /// <param name="hosts">The hosts that faults may have hit.</param>
    /// <param name="staysDown">Whether a host has ended by itself; null: none has.</param>
    internal void Repair(IReadOnlyList<SimNode> hosts, Func<SimNode, bool>? staysDown = null)
    {
        foreach (var injector in _injectors)
            injector.Stop();
        World.Network.Heal();
        World.Network.SetConditions(new LinkConditions());
        foreach (var host in hosts)
        {
            host.DiskFaults.Repair();
            host.Time.SetRate(1, 1);
            if (HasMildClocks && host.Time.WallError != TimeSpan.Zero)
                host.Time.JumpWall(-host.Time.WallError);
            host.Resume();
            if (!host.IsRunning && staysDown?.Invoke(host) != true)
                host.Start();
        }
    }

    /// <summary>Keeps a scenario from passing because it has never started its hosts or its operations.</summary>
    internal void CheckThatItRan()
    {
        if (_operations.Count > 0 && _injectors.Count == 0)
            Fail("the scenario runs", $"no operation has begun. Call {nameof(RunWithFaults)} after {nameof(Repeat)}");
        else if (World.Nodes.Count > 0 && World.Scheduler.EventCount == 0)
            Fail("the scenario runs", $"no host has run. Call {nameof(RunWithFaults)}, or Start and RunFor");
    }

    /// <summary>Records that a check judges this run, unless it has failed already.</summary>
    internal void NoteCheck(string name)
    {
        if (World.Failure is null)
            _checks.Add(name);
    }

    /// <summary>Records and runs a check, unless the run has failed already.</summary>
    internal void Check(string name, Action check)
    {
        NoteCheck(name);
        if (World.Failure is null)
            check();
    }

    internal SeedResult Result()
    {
        var failure = World.Failure;
        var result = new SeedResult
        {
            Seed = _schedule.Seed,
            Verdict = failure is not null ? SeedVerdict.Failed
                : Undecided is not null ? SeedVerdict.Undecided
                : SeedVerdict.Passed,
            Violation = failure is null ? Undecided : $"{failure}",
            Property = failure?.Property,
            Exception = failure?.Cause is { } cause and not InvariantViolationException
                ? WorldFailure.WithoutControls($"{cause}")
                : null,
            FailedAtTicks = failure?.AtTicks,
            Checks = string.Join("; ", _checks.Distinct()),
            TraceHash = World.Trace.Hash.Value,
            Trace = World.Trace.Lines,
            LaterLines = [.. World.Trace.CutLines.Where(line => line.Incident is not null)],
            InFlight = MessagesInFlight.AtFailure(World),
            States = World.Trace.States ?? [],
            Servers = [.. Servers.Select(server => server.Name)],
            Vocabulary = _schedule.Scenario.Vocabulary,
            Incidents = World.Decisions.Incidents.Recorded,
            Events = World.Scheduler.EventCount,
            Messages = World.Network.MessageCount,
            Faults = World.Scheduler.Faults.ByName(),
            Operations = _operations.Sum(operation => operation.Begun),
            UnknownOperations = _operations.Sum(operation => operation.Begun - operation.Ended),
            SimulatedTime = World.Now,
        };
        result = Demands.AddTo(result);
        return CompleteResult?.Invoke(result) ?? result;
    }

    /// <summary>A sweep describes no node, so an exception here must not turn its run into another one.</summary>
    private static NodeState StateOrProblem(Func<NodeState> state)
    {
        try
        {
            return state();
        }
        catch (Exception problem)
        {
            return new($"{nameof(Describe)} failed") { Details = $"{problem.GetType().Name}: {problem.Message}" };
        }
    }

    /// <returns>False if the failure is not an injected error of a disk.</returns>
    private bool EndAfterDiskError(SimNode server, Exception failure)
    {
        if (!InjectedFaultException.HasCaused(failure))
            return false;
        World.Scheduler.Record(World.Scheduler.Current, TraceKind.Exit, 1, 0, $"ends: {failure.Message}");
        server.Exit();
        World.After(Faults.TimeScale * 2, () =>
        {
            server.DiskFaults.Repair();
            server.StartIfDown();
        });
        return true;
    }
}
