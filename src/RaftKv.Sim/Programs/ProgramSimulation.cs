using System.Diagnostics;
using RaftKv.Diagnostics;
using RaftKv.Linearizability;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Runs programs on simulated hosts for one seed. While faults occur, a client may use them. Then everything is
/// repaired, and the client must come to its end.
/// </summary>
internal sealed class ProgramSimulation
{
    /// <summary>The time that the client has after everything was repaired.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    private const long CheckerSteps = 400_000_000;

    private readonly ProgramOptions _options;
    private readonly SeedConfiguration _configuration;
    private readonly SimWorld _world;
    private readonly List<ProgramHost> _hosts = [];
    private readonly FaultInjector[] _faults;
    private readonly PropertyChecks? _checks;
    private bool _isClientDone;
    private int _operations;
    private int _unknownOperations;
    private bool _isUndecided;

    private ProgramSimulation(
        ProgramOptions options, Schedule schedule, Incidents incidents, bool recordsTrace, ProgramCode program,
        ProgramCode? client)
    {
        (_options, _configuration) = (options, schedule.Configuration);
        _world = new SimWorld(new Decisions(schedule.Seed, incidents, schedule.Noise), new WorldOptions
        {
            Network = new NetworkOptions
            {
                Mode = _configuration.Delivery,
                Conditions = new LinkConditions { Break = _configuration.Break },
            },
            RecordsTrace = recordsTrace || schedule.Until is not null,
        });
        _world.Network.Describe = PayloadText.Of;
        _world.Scheduler.Carriers = ProgramProcess.Carriers;
        _world.Scheduler.Until = schedule.Until;
        schedule.Branch?.Prepare(_world);
        for (var node = 1; node <= options.Nodes; node++)
            ExpectSuccess(AddHost($"node{node}", program, options.ArgumentsOf(node)), "programs succeed");
        if (client is not null)
        {
            _checks = new PropertyChecks(options.Properties, client, Fail);
            var host = AddHost("client", client, options.ArgumentsOf(0));
            (host.Ended, host.Checks) = (ClientEnded, _checks);
        }

        _faults = Faults([.. Targets().Select(host => host.Node)]);
    }

    /// <summary>Runs one schedule.</summary>
    public static SeedResult Run(
        ProgramOptions options, WorkerRequest request, ProgramCode program, ProgramCode? client)
    {
        using var finalizers = new FinalizerPause();
        var incidents = new Incidents(request.Schedule.Plan, request.RecordsIncidents);
        var simulation = new ProgramSimulation(
            options, request.Schedule, incidents, request.RecordsTrace, program, client);
        if (request.BreakAt is { } moment)
            simulation._world.After(moment, Debugger.Break);
        simulation.Run();
        return simulation.Result(request.Schedule.Seed) with { Incidents = incidents.Recorded };
    }

    private IEnumerable<ProgramHost> Targets()
    {
        var names = _options.Targets?.Split(',');
        return names is null
            ? _hosts.Take(_options.Nodes)
            : _hosts.Where(host => names.Contains(host.Node.Name));
    }

    private FaultInjector[] Faults(SimNode[] targets) =>
    [
        new PartitionFaults(_world, targets, _configuration),
        new CrashFaults(_world, targets, _configuration),
        new OutageFaults(_world, targets, _configuration),
        new PauseFaults(_world, targets, _configuration),
        new DiskErrorFaults(_world, targets, _configuration)
        {
            RepairAfter = TimeSpan.FromSeconds(1),
            FailsFlushes = _options.Faults.HasFlag(FaultKinds.Flushes),
        },
        new HostDiskHangs(_world, targets, _configuration),
        new HostClockFaults(_world, targets, _configuration),
    ];

    private ProgramHost AddHost(string name, ProgramCode code, string[] arguments)
    {
        var host = new ProgramHost(_world, name, code, arguments);
        host.Files.Volume.Faults.MeanLatency = _configuration.FlushLatency;
        host.SwitchesThreads = _configuration.SwitchesThreads;
        host.MustEndAfterFailedFlush = _options.MustEndAfterFailedFlush;
        _hosts.Add(host);
        return host;
    }

    /// <summary>Runs the program of each node once with other arguments, before there are any faults.</summary>
    /// <returns>Whether all have succeeded.</returns>
    private bool SetUp()
    {
        var nodes = _hosts.Take(_options.Nodes).ToArray();
        for (var node = 1; node <= nodes.Length; node++)
        {
            var host = nodes[node - 1];
            host.Arguments = _options.SetupOf(node);
            ExpectSuccess(host, "the setup succeeds");
            host.Node.Start();
        }

        if (!_world.RunUntil(() => Array.TrueForAll(nodes, host => host.HasEnded), _patience))
            Fail("the setup succeeds", $"it has not ended after {Seconds.Duration(_patience)}");
        for (var node = 1; node <= nodes.Length; node++)
        {
            var host = nodes[node - 1];
            (host.Arguments, host.HasEnded) = (_options.ArgumentsOf(node), false);
            ExpectSuccess(host, "programs succeed");
        }

        return _world.Failure is null;
    }

    private void ExpectSuccess(ProgramHost host, string property) => host.Ended = code =>
    {
        if (code != 0)
            Fail(property, $"{host.Node} has ended with exit code {code}; its last output: {host.LastOutput}");
    };

    private void Run()
    {
        if (_options.SetupArguments is null || SetUp())
            RunPrograms();
        End();
    }

    private void RunPrograms()
    {
        foreach (var host in _hosts)
            host.Node.Start();
        foreach (var faults in _faults)
            faults.Start();
        _world.RunUntil(() => _isClientDone, _configuration.Duration);
        Heal();
        if (_options.Client is null)
            _world.RunFor(_configuration.Duration / 4);
        else if (!_world.RunUntil(() => _isClientDone, _patience))
            FailForLackOfProgress();
        try
        {
            if (_options.History is { } history && _world.Failure is null)
                CheckHistory(history);
        }
        catch (MalformedHistoryException malformed)
        {
            Fail("the client writes a history", malformed.Message);
        }
    }

    private void FailForLackOfProgress()
    {
        var when = $"{Seconds.Duration(_patience)} after everything was repaired";
        if (_checks!.Unsettled.FirstOrDefault() is ({ } property, var why))
            Fail(property, $"{when}, {why}");
        else
            Fail("progress after the faults",
                $"the client has not ended {when}; its last output: {_hosts[^1].LastOutput}");
    }

    private void Heal()
    {
        _checks?.IsRepaired = true;
        foreach (var faults in _faults)
            faults.Stop();
        _world.Network.Heal();
        _world.Network.SetConditions(new LinkConditions());
        foreach (var host in _hosts)
        {
            host.Files.Volume.Faults.Repair();
            host.Node.Time.SetRate(1, 1);
            host.Node.Resume();
            if (!host.Node.IsRunning && !host.HasEnded)
                host.Node.Start();
        }
    }

    /// <summary>Checks a history that the client has written to its disk.</summary>
    private void CheckHistory(string path)
    {
        if (_hosts[^1].Files.Find(path) is not { } file)
        {
            Fail("the client writes a history", $"there is no file {path} on its disk");
            return;
        }

        var bytes = new byte[file.Length];
        file.Read(0, bytes);
        var history = HistoryReader.Read(new MemoryStream(bytes), path);
        _operations = history.Operations.Count;
        _unknownOperations = history.Operations.Count(operation => !operation.Outcome.IsKnown);
        var budget = new Budget { Steps = CheckerSteps };
        switch (Checker.Check(history.Model, history.Operations, budget).Verdict)
        {
            case Verdict.Illegal:
                Fail("linearizability", Checker.Explain(history.Model, history.Operations, budget)?.Sentence
                    ?? "no order of the operations explains the answers");
                break;
            case not Verdict.Linearizable:
                _isUndecided = true;
                break;
        }

        if (_options.MaxLatency is { } limit && ProgramSchedule.IsCalm(_configuration))
            CheckDurations(history.Operations, limit);
    }

    /// <summary>
    /// Checks that no operation has waited for a time-out. Retries hide lost bytes and lost wake-ups from all other
    /// checks.
    /// </summary>
    private void CheckDurations<TInput, TOutput>(IReadOnlyList<Operation<TInput, TOutput>> history, long limit)
    {
        // Operations before the first answer wait for the nodes to start.
        var ready = history.Where(each => each.Outcome.IsKnown).Select(each => each.Return).DefaultIfEmpty().Min();
        foreach (var operation in history.Where(each => each.Call >= ready))
        {
            long? time = operation.Outcome.IsKnown ? operation.Return - operation.Call : null;
            if (time is null || time > limit)
                Fail("operations are fast without faults",
                    $"an operation of client {operation.Client} began at {operation.Call} and "
                    + $"{(time is null ? "got no answer" : $"took {time}")}; the limit is {limit} units");
        }
    }

    /// <summary>Ends all processes, and the code that is still blocked in them.</summary>
    private void End()
    {
        foreach (var host in _hosts)
            host.Node.Crash(isPowerLoss: false);
        foreach (var process in _hosts.SelectMany(host => host.Processes))
            process.Unwind();
        LockHooks.Reset();
        HandleHooks.Reset();
        ThreadHooks.Reset();
    }

    private void ClientEnded(int code)
    {
        _isClientDone = true;
        if (code != 0)
            Fail("the client succeeds",
                $"it has ended with exit code {code}; its last output: {_hosts[^1].LastOutput}");
        else if (!_checks!.IsComplete)
            Fail("the client succeeds", "it has called Environment.Exit before its properties were checked");
    }

    private void Fail(string property, string details) =>
        _world.Scheduler.Fail(null, new InvariantViolationException(property, details));

    private SeedResult Result(ulong seed) => new()
    {
        Seed = seed,
        Verdict = _world.Failure is not null ? SeedVerdict.Failed
            : _isUndecided ? SeedVerdict.Undecided
            : SeedVerdict.Passed,
        Violation = _world.Failure?.ToString(),
        Property = _world.Failure?.Property,
        TraceHash = _world.Trace.Hash.Value,
        Trace = _world.Trace.Lines,
        FailedAtTicks = _world.Failure?.AtTicks,
        Events = _world.Scheduler.EventCount,
        Messages = _world.Network.MessageCount,
        Operations = _operations,
        UnknownOperations = _unknownOperations,
        Elections = 0,
        ReachedProperties = [.. _checks?.Reached ?? []],
        SimulatedTime = _world.Now,
    };
}
