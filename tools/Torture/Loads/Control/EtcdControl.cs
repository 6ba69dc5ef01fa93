using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>Runs loads and their bystanders on three members of real etcd. They start with the first load.</summary>
/// <param name="directory">Receives the members' data and logs.</param>
/// <param name="limit">The memory of the container.</param>
/// <param name="all">All loads.</param>
/// <param name="log">Receives a line for each load.</param>
internal sealed class EtcdControl(string directory, MemoryLimit limit, IReadOnlyList<Load> all, EventLog log)
    : IDisposable
{
    private LoadCluster? _cluster;
    private int _clusters;
    private TimeSpan _earlierCpuTime;

    public TimeSpan CpuTime => _earlierCpuTime + (_cluster?.CpuTime ?? default);

    /// <summary>Runs a load, or the matching one. Loads on the empty store must come first.</summary>
    public async Task<ControlResult> RunAsync(Load load, IReadOnlyList<Behaviour> clients, CancellationToken end)
    {
        try
        {
            if (EtcdMember.Missing is { } missing)
                throw new IOException(missing);
            _cluster ??= CreateCluster();
            return await RunAsync(_cluster, MatchingLoads.For(load, all), clients, end);
        }
        catch (Exception failure) when (LoadTrial.IsFailureOfMember(failure))
        {
            log.Say("etcd", $"{load.Name}: no result: {failure.Message}");
            // Some requests end etcd at each start, so the next load gets a new cluster.
            Dispose();
            return ControlResult.None;
        }
    }

    public void Dispose()
    {
        _earlierCpuTime = CpuTime;
        _cluster?.Dispose();
        _cluster = null;
    }

    private LoadCluster CreateCluster()
    {
        var folder = Directory.CreateDirectory(Path.Combine(directory, $"etcd{++_clusters}")).FullName;
        return new LoadCluster(number => new EtcdMember($"e{number}", folder, limit.Bytes), limit, log);
    }

    private async Task<ControlResult> RunAsync(
        LoadCluster cluster, Load load, IReadOnlyList<Behaviour> clients, CancellationToken end)
    {
        if (!cluster.HasStarted)
            await cluster.StartAsync(cluster.Members);
        var target = (EtcdMember)await cluster.PrepareAsync(load);
        // Go keeps the memory of the last load.
        await cluster.StartAsync([target]);
        var program = $"etcd {await target.ReadVersionAsync()}, {load.Name}";
        await cluster.Store.CleanAsync();
        target.WatchMemory();
        // The clients cannot read etcd's error texts, so a right error would look like a refusal.
        await using var trial = new LoadTrial(load, target, cluster.Leader, cluster.Store, end)
        {
            RetriesRefusals = false,
        };
        try
        {
            await trial.RunAsync(clients);
        }
        catch (IOException) when (target.ExceedsContainer)
        {
            // That is the result.
        }

        await trial.DisposeAsync();
        await cluster.Store.Users.CleanAsync();
        var harms = trial.Harms.Select(harm => $"the bystander {harm.Key} {harm.Value}");
        var verdict = target.Fault ?? string.Join(", and ", harms.DefaultIfEmpty("all bystanders are served"));
        log.Say("etcd", $"{program}: {verdict} (peak {target.PeakBytes >> 20} MiB; {trial.Figures})");
        return new ControlResult(program, trial.Harms, target.PeakBytes, target.ExceedsContainer);
    }
}
