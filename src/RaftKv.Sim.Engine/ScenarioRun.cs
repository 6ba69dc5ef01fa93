using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>One run of a <see cref="Scenario"/>: a world, with the faults and operations of a schedule.</summary>
public sealed partial class ScenarioRun
{
    /// <summary>
    /// Code may await a task late, after a wait that a fault prolongs. Faults last a few time scales.
    /// </summary>
    private const int TimeScalesToAwait = 20;

    private readonly Schedule _schedule;
    private readonly List<RepeatedOperation> _operations = [];
    private readonly List<FaultInjector> _injectors = [];
    private readonly List<string> _checks = [];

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
            Violation = failure is null ? Undecided : $"{failure}{_unseenDiskError}",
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
        result = WithDemands(result);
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
