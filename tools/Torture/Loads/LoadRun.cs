using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>Runs loads on three members: first on the empty store, then on a nearly full one.</summary>
/// <param name="directory">Receives the members' data and logs.</param>
/// <param name="limit">The memory of each member.</param>
/// <param name="program">The command that starts a member.</param>
/// <param name="control">Runs a load on etcd, if it has harmed a bystander.</param>
/// <param name="log">Receives a line for each load, and the verdict.</param>
internal sealed class LoadRun(
    string directory, MemoryLimit limit, IReadOnlyList<string> program, EtcdControl control, EventLog log) : IDisposable
{
    private readonly LoadCluster _cluster =
        new(number => new RaftKvMember($"n{number}", directory, program), limit, log);

    private TimeSpan CpuTime => Environment.CpuUsage.TotalTime + _cluster.CpuTime + control.CpuTime;

    /// <summary>Runs all loads, also after one has failed. Those on the empty store must come first.</summary>
    public async Task RunAsync(IEnumerable<Load> loads, IReadOnlyList<Behaviour> clients, CancellationToken end)
    {
        await _cluster.StartAsync(_cluster.Members);
        foreach (var load in loads)
        {
            end.ThrowIfCancellationRequested();
            await RunAsync(load, clients, end);
        }

        log.Say("run", $"the members and the clients have used {CpuTime.TotalSeconds:F0} CPU-s");
    }

    public void Dispose() => _cluster.Dispose();

    private async Task RunAsync(Load load, IReadOnlyList<Behaviour> clients, CancellationToken end)
    {
        var target = await _cluster.PrepareAsync(load);
        var began = CpuTime;
        string? fault;
        await using var trial = new LoadTrial(load, target, _cluster.Leader, _cluster.Store, end);
        try
        {
            fault = await trial.RunAsync(clients);
        }
        catch (Exception failure) when (LoadTrial.IsFailureOfMember(failure))
        {
            // A process may need a moment to say why it ends.
            await Task.Delay(TimeSpan.FromSeconds(1), end);
            fault = failure.Message;
        }

        await trial.DisposeAsync();
        var broken = _cluster.Members.Where(member => member.Fault is not null).ToList();
        var figures = $"{(CpuTime - began).TotalSeconds:F1} CPU-s; {trial.Figures}";
        fault = broken.FirstOrDefault()?.Fault ?? fault ?? await JudgeHarmsAsync(load, trial.Harms, clients, end);
        log.Count(fault is null ? "loads passed" : "loads failed");
        if (fault is null)
            log.Say("load", $"{load.Name}: {figures}");
        else
            log.Fail("load", $"{load.Name}: {fault} ({figures})");

        // What a failed load has left in a member must not fail the next one.
        if (fault is not null && !trial.HasLeftMemberSound)
            broken.Add(target);
        await _cluster.StartAsync([.. broken.Distinct()]);
        await _cluster.Store.CleanAsync();
    }

    /// <returns>The harms that etcd does not excuse; <see langword="null"/> if there are none.</returns>
    private async Task<string?> JudgeHarmsAsync(
        Load load, IReadOnlyDictionary<string, string> harms, IReadOnlyList<Behaviour> clients, CancellationToken end)
    {
        ControlResult? onEtcd = null;
        List<string> faults = [];
        foreach (var (bystander, harm) in harms)
        {
            if (Excuse.Listed.Any(excuse => excuse.Load == load.Name && excuse.Bystander == bystander))
            {
                log.Count("pairs excused by the list");
                log.Say("excused", $"{load.Name}: the bystander {bystander} {harm}");
                continue;
            }

            onEtcd ??= await control.RunAsync(load, clients, end);
            if (onEtcd.ExcuseFor(bystander) is { } reason)
            {
                log.Count($"pairs to add to {Excuse.FileName}");
                log.Say("add", $"{new Excuse(load.Name, bystander, harm, reason)}");
            }
            else
            {
                faults.Add($"the bystander {bystander} {harm}");
            }
        }

        return faults.Count == 0 ? null : string.Join(", and ", faults);
    }
}
