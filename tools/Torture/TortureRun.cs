using System.Diagnostics;
using RaftKv.Linearizability;
using RaftKv.Torture.Faults;
using RaftKv.Torture.Processes;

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

    /// <summary>Runs until the time is up, and a cluster is upgraded if one should be, or something fails.</summary>
    public async Task RunAsync(TimeSpan time)
    {
        var start = Stopwatch.GetTimestamp();
        try
        {
            await cluster.FoundAsync();
            var isComplete = false;
            while (log.Failure is null && (!isComplete || Stopwatch.GetElapsedTime(start) < time))
            {
                if (cluster.IsUpgraded)
                {
                    await cluster.CheckValuesAsync("upgraded", _values);
                    _values.Clear();
                    await cluster.FoundAsync();
                }

                await RunRoundAsync(Rounds + 1);
                Rounds++;
                isComplete |= !cluster.Nodes.Any(node => node.IsOld);
            }

            if (log.Failure is null)
                await cluster.CheckValuesAsync("values", _values);
        }
        catch (Exception exception)
        {
            log.Fail("run", exception.ToString());
        }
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
            var upgrade = UpgradeOneAsync();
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

    /// <summary>Upgrades a node under load. The faults upgrade only the nodes that they happen to stop.</summary>
    private async Task UpgradeOneAsync()
    {
        if (cluster.Nodes.FirstOrDefault(node => node.IsOld) is not { } old || cluster.Take(_random, old) != old)
            return;
        await Task.Delay(_roundTime / 4);
        log.Say($"n{old.Id}", "is stopped, and runs today's build from now on");
        await old.StopAsync();
        old.Upgrade();
        old.Start();
        old.IsTaken = false;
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
