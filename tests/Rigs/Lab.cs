using System.Globalization;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Linearizability;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using Xunit.Sdk;

namespace RaftKv.Rigs;

/// <summary>
/// A simulated cluster under scripted faults: its hosts, their restarts, and waiting in virtual time. A subclass says
/// what the hosts run, and adds its operations. As in the MIT labs, servers are numbered from 0.
/// </summary>
internal abstract class Lab
{
    /// <summary>
    /// The shortest election time-out. With 300 ms, a leader steps down too often when answers take up to 2.2 s
    /// (TestFigure8Unreliable3C).
    /// </summary>
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>The interval between heartbeats.</summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The election time-out of the labs: a cluster should elect a leader within this time.</summary>
    public static readonly TimeSpan LabElectionTimeout = TimeSpan.FromSeconds(1);

    private const long CheckerSteps = 20_000_000;

    private static readonly string? _traceFile = Environment.GetEnvironmentVariable("RAFTKV_SCENARIO_TRACE");

    private int _lastValue;

    protected Lab(ulong seed, int servers, NetworkOptions? network = null)
    {
        Servers = servers;
        World = new SimWorld(seed, new WorldOptions
        {
            Network = network ?? new NetworkOptions { Mode = DeliveryMode.Adversarial },
            RecordsTrace = _traceFile is not null,
            RunsUserCode = false,
        });
        Network = new LabNetwork(World.Network, servers);
        Choose = World.Decisions.Stream(Concern.Workload, lane: -1);
    }

    public SimWorld World { get; }

    /// <summary>The number of servers with which the scenario begins.</summary>
    public int Servers { get; }

    /// <summary>The links between servers.</summary>
    public LabNetwork Network { get; }

    /// <summary>The random choices of the scenario.</summary>
    public IDecisions Choose { get; }

    /// <summary>The servers' hosts.</summary>
    public abstract IReadOnlyList<SimNode> Hosts { get; }

    public IReadOnlyList<SimStorage> Disks => [.. Hosts.Select(host => (SimStorage)host.Storage)];

    /// <summary>Lets time pass.</summary>
    public void Sleep(TimeSpan duration)
    {
        World.RunFor(duration);
        CheckWorld();
    }

    /// <summary>Lets time pass.</summary>
    public void Sleep(int milliseconds) => Sleep(TimeSpan.FromMilliseconds(milliseconds));

    /// <summary>Lets time pass until a condition holds, or fails. The default limit is a minute.</summary>
    public void Await(string what, Func<bool> condition, TimeSpan? limit = null)
    {
        limit ??= TimeSpan.FromMinutes(1);
        if (!IsWithin(limit.Value, condition))
            Fail($"{what} did not happen within {limit.Value.TotalSeconds} s");
    }

    /// <summary>Lets time pass until a condition holds.</summary>
    /// <returns>False if the time limit was reached first.</returns>
    public bool IsWithin(TimeSpan limit, Func<bool> condition)
    {
        var isMet = World.RunUntil(condition, limit);
        CheckWorld();
        return isMet;
    }

    /// <summary>Draws a number from 0 to <paramref name="exclusiveMax"/> - 1.</summary>
    public int Random(int exclusiveMax) => Choose.Choose("scenario", exclusiveMax);

    /// <summary>Returns a value that was never written.</summary>
    public string FreshValue() => (++_lastValue).ToString(CultureInfo.InvariantCulture);

    /// <summary>True if the server's process runs.</summary>
    public bool IsUp(int server) => Hosts[server].IsRunning;

    /// <summary>Ends a server by a power loss, which loses any subset of the writes that were not flushed.</summary>
    /// <remarks>In the labs, a crash loses no data.</remarks>
    public void Crash(int server)
    {
        if (IsUp(server))
            Hosts[server].Crash(isPowerLoss: true);
    }

    /// <summary>Restarts a server and connects it.</summary>
    public void Restart(int server)
    {
        Crash(server);
        Hosts[server].Start();
        Network.Connect(server);
        // Let the new process begin, so that the old one no longer counts.
        Sleep(TimeSpan.Zero);
    }

    /// <summary>Restarts all servers at the same time.</summary>
    public void RestartAll()
    {
        for (var server = 0; server < Servers; server++)
            Crash(server);
        for (var server = 0; server < Servers; server++)
            Restart(server);
    }

    /// <summary>Removes the faults of links and clocks, and lets all servers run.</summary>
    public void Heal()
    {
        Network.Heal();
        foreach (var host in Hosts)
        {
            host.Time.SetRate(1, 1);
            host.Resume();
            host.StartIfDown();
        }
    }

    /// <summary>Runs the checks at the end of a scenario.</summary>
    public virtual void Finish() => CheckWorld();

    public void Fail(string reason)
    {
        if (_traceFile is not null)
            File.WriteAllLines(_traceFile, World.TraceLines);
        throw new XunitException($"{reason} (at {World.Now.TotalSeconds} s)");
    }

    /// <summary>Runs a scenario over all seeds.</summary>
    protected static void Run<TLab>(string test, Func<ulong, TLab> create, Action<TLab> scenario, ulong seeds = 3)
        where TLab : Lab => ScenarioSeeds.ForEach(test, seed => RunOnce(create(seed), scenario), seeds);

    /// <summary>Runs a scenario in a lab.</summary>
    protected static void RunOnce<TLab>(TLab lab, Action<TLab> scenario)
        where TLab : Lab
    {
        try
        {
            scenario(lab);
            lab.Finish();
        }
        catch (Exception failure) when (failure is XunitException && _traceFile is not null)
        {
            File.WriteAllLines(_traceFile, lab.World.TraceLines);
            throw;
        }
    }

    /// <summary>The options of a Clerk that retries until the scenario ends.</summary>
    protected static ClerkOptions ClerkOptionsOf(IReadOnlyList<string> endpoints, IClerkObserver observer) => new()
    {
        Endpoints = endpoints,
        ClusterId = SimCluster.ClusterId,
        AttemptTimeout = ElectionTimeout / 2,
        OperationTimeout = Timeout.InfiniteTimeSpan,
        Observer = observer,
    };

    /// <summary>A voter for each server.</summary>
    protected Member[] Voters() =>
        [.. Enumerable.Range(1, Servers).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter))];

    protected void StartAll()
    {
        foreach (var host in Hosts)
            host.Start();
    }

    protected void RequireLinearizable(IReadOnlyList<Operation<KvInput, KvOutput>> history)
    {
        var budget = new Budget { Steps = CheckerSteps };
        var verdict = Checker.Check(new KvModel(), history, budget).Verdict;
        if (verdict == Verdict.Illegal)
            Fail($"linearizability: {Checker.Explain(new KvModel(), history, budget, Seconds.Moment)?.Sentence}");
        if (verdict != Verdict.Linearizable)
            Fail($"linearizability: {verdict} after {CheckerSteps} steps");
    }

    private void CheckWorld()
    {
        if (World.Failure is { } failure)
            Fail($"{failure}");
    }
}
