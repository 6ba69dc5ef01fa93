using System.Diagnostics;
using RaftKv.Fixtures.Processes;
using RaftKv.Linearizability;
using RaftKv.Torture.Faults;

namespace RaftKv.Torture;

/// <summary>A whole run: rounds of faults, each followed by a check, and a last look at everything written.</summary>
internal sealed class TortureRun(TestedCluster cluster, EventLog log, string directory, int seed)
{
    private const long MostMemoryBytes = 1L << 30;
    private static readonly TimeSpan _roundTime = TimeSpan.FromSeconds(20);
    private readonly Dictionary<string, string?> _values = [];
    private readonly Random _random = new(seed);

    /// <summary>How many rounds were checked.</summary>
    public int Rounds { get; private set; }

    /// <summary>Whether an upgraded cluster returns to the older build.</summary>
    public bool RollsBack { get; init; }

    /// <summary>Runs until the time is up and a cluster has been through all its builds, or something fails.</summary>
    public async Task RunAsync(TimeSpan time)
    {
        var start = Stopwatch.GetTimestamp();
        try
        {
            await cluster.FoundAsync();
            var isComplete = false;
            var hasArrived = false;
            while (log.Failure is null && (!isComplete || Stopwatch.GetElapsedTime(start) < time))
            {
                if (hasArrived && cluster.HasOlderBuild)
                {
                    _values.Clear();
                    await cluster.FoundAsync();
                }

                var wasUniform = !cluster.Nodes.Any(cluster.NeedsOtherBuild);
                await RunRoundAsync(Rounds + 1);
                Rounds++;
                // Members use new formats only once all are upgraded, so each stage ends with a round on one build.
                hasArrived = !cluster.HasOlderBuild || (wasUniform && await EndStageAsync());
                isComplete |= hasArrived;
            }

            if (log.Failure is null)
                await cluster.CheckValuesAsync("values", _values);
        }
        catch (Exception exception)
        {
            log.Fail("run", exception.ToString());
        }
    }

    /// <summary>Ends the upgrade or the rollback.</summary>
    /// <returns>False if a rollback follows.</returns>
    private async Task<bool> EndStageAsync()
    {
        await cluster.CheckValuesAsync(cluster.IsRollingBack ? "rolled back" : "upgraded", _values);
        if (cluster.IsRollingBack || !RollsBack)
            return true;
        cluster.IsRollingBack = true;
        return false;
    }

    private async Task RunRoundAsync(int number)
    {
        await using var round = new Round(number, cluster);
        round.Start();
        Task<int>? etcd;
        using (var end = CancellationTokenSource.CreateLinkedTokenSource(log.Failed))
        {
            end.CancelAfter(_roundTime);
            List<IFault> faults =
            [
                new ProcessFaults(cluster, log), new MembershipFaults(cluster, log), new ConnectionFaults(cluster, log),
                new Backups(cluster, log, directory, _values),
            ];
            if (DiskFaultLibrary.Missing is null)
                faults.Add(new DiskFaults(cluster, log));
            // Some rounds leave the cluster time to recover, others do not.
            var longestPauseMs = _random.Next(1_000, 15_000);
            var upgrade = ChangeOneBuildAsync();
            var loops = faults.ConvertAll(
                fault => RepeatAsync(fault, round, new Random(_random.Next()), longestPauseMs, end.Token));
            etcd = cluster.ServesEtcd ? new EtcdLoad(cluster, _random.Next()).RunAsync(end.Token) : null;
            await Task.WhenAll([upgrade, .. loops]);
        }

        await cluster.HealAsync();
        if (etcd is not null)
            log.Say("etcd", $"{await etcd} calls have succeeded");
        foreach (var (key, value) in await round.EndAsync())
            _values[key] = value;
        if (cluster.ServesEtcd)
            await cluster.CheckStatesAsync();
        var file = Path.Combine(directory, $"round{number}.jsonl");
        var verdict = round.Check(file, out var summary);
        log.Say("round", $"{number}: {verdict}, {summary}");
        if (verdict == Verdict.Illegal)
            log.Fail("round", $"{number} is not linearizable: {file}");
        foreach (var node in cluster.Nodes.Where(node => node.MemoryBytes > MostMemoryBytes))
            log.Fail($"n{node.Id}", $"uses {node.MemoryBytes >> 20} MiB of memory");
    }

    /// <summary>Changes a node's build under load. The faults do so only for nodes that they happen to stop.</summary>
    private async Task ChangeOneBuildAsync()
    {
        if (cluster.Nodes.FirstOrDefault(cluster.NeedsOtherBuild) is not { } node
            || cluster.Take(_random, node) != node)
            return;
        await Task.Delay(_roundTime / 4);
        await node.StopAsync();
        cluster.ChangeBuild(node);
        node.Start();
        node.IsTaken = false;
    }

    private static async Task RepeatAsync(
        IFault fault, Round round, Random random, int longestPauseMs, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await Task.Run(() => fault.InjectAsync(random), CancellationToken.None);
            if (random.Next(4) == 0)
                round.GiveUp(random);
            await Task.WhenAny(Task.Delay(random.Next(longestPauseMs), end));
        }
    }
}
