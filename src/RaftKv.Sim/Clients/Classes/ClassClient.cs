using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>A host whose Clerk calls a replicated class at random times, so that calls overlap.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Close disposes the Clerk on its loop.")]
internal sealed class ClassClient : RepeatingFaults
{
    private const int LargestCrowd = 3;

    /// <summary>So many calls in a row draw from the same few idempotency keys.</summary>
    private const int CallsPerKeys = 20;

    private readonly ScenarioRun _run;
    private readonly SimCluster _cluster;
    private readonly WorkloadSettings _settings;
    private readonly ClassUnderTest _tested;
    private readonly ClassHistory _history;
    private readonly int _number;
    private readonly SimNode _host;
    private readonly List<ClassHistory.Call> _open = [];
    private Clerk? _clerk;

    public ClassClient(
        ScenarioRun run, SimCluster cluster, WorkloadSettings settings, ClassUnderTest tested, ClassHistory history,
        int number)
        : base(run.World, settings.ThinkTime / settings.CallersPerClerk, Lanes.Cluster.OfClient(number))
    {
        _run = run;
        _cluster = cluster;
        _settings = settings;
        _tested = tested;
        _history = history;
        _number = number;
        _host = World.AddNode($"c{number}", platform => _clerk = new Clerk(platform, Options()));
    }

    public IEnumerable<string> Waiting => _open.Select(call => $"{call}");

    /// <inheritdoc cref="ClassSettings.WaitsInCrowds"/>
    public bool WaitsInCrowds { get; init; }

    /// <inheritdoc cref="ClassSettings.AsksFollowers"/>
    public bool AsksFollowers { get; init; }

    /// <inheritdoc cref="ClassSettings.UsesKeys"/>
    public bool UsesKeys { get; init; }

    /// <inheritdoc cref="ClassServers.TrySlowDown"/>
    public required Func<bool> TrySlowDown { get; init; }

    public bool IsClosed { get; private set; }

    public override void Start()
    {
        _host.Start();
        base.Start();
    }

    /// <summary>Disposes the Clerk when its calls have ended. Otherwise its session would make the log grow.</summary>
    public void Close()
    {
        Stop();
        _host.Post(async () =>
        {
            while (_open.Count > 0)
                await Task.Delay(_settings.AttemptTimeout / 4, _host.Platform!.Time);
            await _clerk!.DisposeAsync();
            IsClosed = true;
        });
    }

    public void Crash()
    {
        Stop();
        _host.Crash(isPowerLoss: false);
    }

    /// <summary>Makes each of the test's calls once, instead of <see cref="Start"/>.</summary>
    public void Visit()
    {
        _host.Start();
        _host.Post(async () =>
        {
            foreach (var request in _tested.Calls.Select((_, position) => Draw(position)).OfType<KvRequest>())
                await CallAsync(request, ReadOptions.Default, incident: null);
            if (_history.HasVersion)
                await RequireWakeUpAsync();
            Close();
        });
    }

    /// <summary>Makes the test's first command or its last query, instead of <see cref="Start"/>.</summary>
    public void CallOnce(bool isQuery)
    {
        _host.Start();
        _host.Post(async () =>
        {
            await CallAsync(Draw(isQuery ? _tested.Calls.Count - 1 : 0)!, ReadOptions.Default, incident: null);
            Close();
        });
    }

    /// <summary>Repeats the test's first command and its last query, instead of <see cref="Start"/>.</summary>
    public void CallSteadily(AvailabilityCheck check)
    {
        _host.Start();
        _host.Post(async () => await check.RunAsync(
            _host.Platform!.Time,
            write: () => CallAsync(Draw(0)!, ReadOptions.Default, incident: null),
            read: () => CallAsync(Draw(_tested.Calls.Count - 1)!, ReadOptions.Default, incident: null)));
    }

    protected override void Strike()
    {
        if (!_cluster.DoClientsPause && TrySlowDown() && Draw(_tested.Calls.Count - 1) is { IsReadOnly: true } last)
        {
            _host.Post(async () => await AbandonAsync(last, TimeSpan.Zero));
            _host.Post(async () => await AbandonAsync(last, ClassServers.BriefJob / 4));
        }

        var incident = World.Trace.Incident;
        var request = Draw();
        var reads = DrawReads();
        var waits = request is { IsReadOnly: true } && _history.HasVersion
            && Choose.Choose("waits", WaitsInCrowds ? 2 : 4) == 0;
        // A crowd must not keep its own client from changing the state.
        var busyCallers = _open.Count(call => !WaitsInCrowds || call.Request.Time == TimeSpan.Zero);
        if (request is null || busyCallers >= _settings.CallersPerClerk || _cluster.DoClientsPause)
            return;
        if (!waits)
            Post(UsesKeys && !request.IsReadOnly ? DrawKey(request) : request);
        else if (_open.Count - busyCallers < LargestCrowd)
            PostWaiters(request, WaitsInCrowds ? 1 + Choose.Choose("crowd", LargestCrowd) : 1);

        void Post(KvRequest call) => _host.Post(async () => await CallAsync(call, reads, incident));

        // The last one of a full crowd knows no result yet, so it is answered while the others go on waiting.
        void PostWaiters(KvRequest query, int count)
        {
            for (var waiter = 1; waiter <= count; waiter++)
            {
                var known = waiter < LargestCrowd ? LatestResultOf(query) : null;
                Post(WaitingQuery.Of(query, known, _settings.AttemptTimeout));
            }
        }
    }

    /// <summary>Sends a query, and leaves before a slow job ends. If it still waits, the server must drop it.</summary>
    private async Task AbandonAsync(KvRequest query, TimeSpan delay)
    {
        var time = _host.Platform!.Time;
        using var leaving = new CancellationTokenSource(ClassServers.BriefJob / 2, time);
        await Task.Delay(delay, time);
        try
        {
            await _clerk!.ReadAsync(query, new ReadOptions { Consistency = ReadConsistency.Stale }, leaving.Token);
        }
        catch (OperationCanceledException)
        {
            foreach (var connection in _host.Connections)
                connection.Break();
        }
        catch (Exception failure) when (failure is ClerkException or ObjectDisposedException)
        {
            // Nobody needs the answer.
        }
    }

    private KvResult? LatestResultOf(KvRequest query) =>
        _history.Calls.LastOrDefault(call => call.Result is not null && call.Request.Key == query.Key
            && call.Request.Value.Span.SequenceEqual(query.Value.Span))?.Result;

    /// <summary>Waits for a query, and makes some calls. This ends only if a changed result wakes the waiter.</summary>
    private async Task RequireWakeUpAsync()
    {
        KvRequest[] calls = [.. _tested.Calls.Select((_, position) => Draw(position)).OfType<KvRequest>()];
        if (Array.FindLast(calls, call => call.IsReadOnly) is not { } query)
            return;
        var waiting = WaitingQuery.Of(query, await _clerk!.ExecuteAsync(query), TimeSpan.FromDays(1));
        var woken = _clerk.ExecuteAsync(waiting).AsTask();
        foreach (var command in calls.Where(call => !call.IsReadOnly))
            await CallAsync(command, ReadOptions.Default, incident: null);
        while (!woken.IsCompleted && WaitingQuery.HashOf(await _clerk.ExecuteAsync(query)) != waiting.Revision)
            await Task.Delay(_settings.AttemptTimeout / 4, _host.Platform!.Time);
    }

    private KvRequest? Draw(int? position = null)
    {
        try
        {
            return _history.Draws.Draw(Choose, position);
        }
        catch (Exception failure)
        {
            _tested.Blame(_run, "the test can draw its calls", $"{failure}");
            return null;
        }
    }

    /// <summary>Repeats an earlier call of any client, or gives this one a key that may have other arguments.</summary>
    private KvRequest DrawKey(KvRequest command)
    {
        var kind = Choose.Choose("idempotency key", 4);
        if (kind < 2)
            return command;
        var earlier =
            _history.Calls.Where(call => KeyedCalls.KeyOf(call.Request) is not null).TakeLast(CallsPerKeys).ToList();
        return kind == 2 && earlier.Count > 0
            ? earlier[Choose.Choose("repeated call", earlier.Count)].Request with { }
            : KeyedCalls.Of(command, $"{_history.Calls.Count / CallsPerKeys}.{Choose.Choose("key", 2)}");
    }

    private ReadOptions DrawReads()
    {
        if (Choose.Choose("through the log", 100) < _settings.LogReadPercent)
            return new ReadOptions { Consistency = ReadConsistency.Log };
        return new ReadOptions
        {
            Consistency = Swarm.Often(Choose, "by lease") ? ReadConsistency.Lease : ReadConsistency.ReadIndex,
            Servers = AsksFollowers && Swarm.Often(Choose, "any server") ? _cluster.Addresses : null,
        };
    }

    private ClerkOptions Options() => new()
    {
        Endpoints = _cluster.Addresses,
        ClusterId = SimCluster.ClusterId,
        AttemptTimeout = _settings.AttemptTimeout,
        OperationTimeout =
            _settings.OperationTimeout > TimeSpan.Zero ? _settings.OperationTimeout : Timeout.InfiniteTimeSpan,
        Sending = _history.Sending,
    };

    /// <returns>Whether the class has answered.</returns>
    private async Task<bool> CallAsync(KvRequest request, ReadOptions reads, Incident? incident)
    {
        var call = _history.Begin(_number, request);
        _open.Add(call);
        World.Trace.Incident = incident;
        Record(0, $"calls {call}");
        World.Trace.Incident = null;
        try
        {
            var result = await (request.IsReadOnly ? _clerk!.ReadAsync(request, reads) : _clerk!.ExecuteAsync(request));
            ClassDrift.RequireSound(World, result);
            _history.Return(call, result);
            Record(1, $"done  {call} = {_tested.Describe(request, result)}");
        }
        catch (ClerkOutcomeUnknownException unknown)
        {
            Record(2, $"lost  {call}: {unknown.Message}");
        }
        catch (KvRejectedException rejection) when (_tested.Older.Count == 0)
        {
            _tested.Blame(_run, "the servers accept the calls of the test", $"{call}: {rejection.Message}");
        }
        catch (ClerkException failure) when (failure is ClerkUnavailableException or KvRejectedException)
        {
            call.HasFailed = true;
            Record(3, $"fails {call}: {failure.Message}");
        }

        _open.Remove(call);
        return call.Result is not null;
    }

    private void Record(int step, string text) =>
        World.Scheduler.Record(World.Scheduler.Current, TraceKind.Client, _number, step, $"{text}");
}
