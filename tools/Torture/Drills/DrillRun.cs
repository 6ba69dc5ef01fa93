using System.Diagnostics;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Drills;

/// <summary>One drill on one program: a new cluster, its clients, the fault, and what the clients saw.</summary>
internal sealed class DrillRun(Drill drill, DrillCluster cluster, DrillStore store, CancellationToken end)
{
    /// <summary>The manual's bound of ten election timeouts, for the longest timeout of a drill.</summary>
    private static readonly TimeSpan _bound = TimeSpan.FromSeconds(10);

    /// <summary>Profiling and compiling again would take a good part of so short a run.</summary>
    public static IReadOnlyDictionary<string, string> Variables { get; } = new Dictionary<string, string>
    {
        ["DOTNET_TieredPGO"] = "0",
        ["DOTNET_TC_CallCountingDelayMs"] = $"{600_000:x}",
        ["DOTNET_EnableWriteXorExecute"] = "0",
    };

    public Drill Drill => drill;

    public DrillCluster Cluster => cluster;

    public DrillStore Store => store;

    public LoopbackMember Victim => cluster.Victim;

    public CancellationToken End => end;

    /// <param name="drill">The drill.</param>
    /// <param name="program">The program of the members.</param>
    /// <param name="directory">A new directory. It keeps the logs of the members and the clients.</param>
    /// <param name="end">Stops the run.</param>
    public static async Task<Outcome> RunAsync(
        Drill drill, DrillProgram program, string directory, CancellationToken end)
    {
        Directory.CreateDirectory(directory);
        try
        {
            using var cluster = new DrillCluster(drill, program, directory);
            using var store = new DrillStore(cluster, end);
            return await new DrillRun(drill, cluster, store, end).RunAsync(directory);
        }
        catch (NoVerdictException problem)
        {
            return Outcome.Without(problem.Message);
        }
        finally
        {
            foreach (var data in Directory.GetDirectories(directory))
                Directory.Delete(data, recursive: true);
            File.Delete(Path.Combine(directory, "disk.img"));
        }
    }

    public Task SleepAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), end);

    /// <summary>Starts a member that has run before, and waits until it takes writes.</summary>
    public Task StartAgainAsync(LoopbackMember member)
    {
        cluster.Start(member);
        return store.PutAsync("other", "", at: member);
    }

    /// <returns>Whether the condition has come to hold in time.</returns>
    public async Task<bool> WaitUntilAsync(Func<Task<bool>> condition, TimeSpan timeout)
    {
        var began = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(began) > timeout)
                return false;
            await SleepAsync(0.2);
        }

        return true;
    }

    private async Task<Outcome> RunAsync(string directory)
    {
        await cluster.StartAsync();
        foreach (var member in cluster.Members)
            await store.PutAsync("other", "", at: member);
        var leader = drill.MeetsLeader ? Victim : cluster.Witness;
        await store.MoveLeadershipAsync(leader);
        await using var clients = new DrillClients(this, directory);
        await clients.StartClerksAsync();
        await drill.PrepareAsync(this);
        await clients.StartAsync();
        if (!await store.LeadsAsync(leader))
            throw new NoVerdictException("the leader has changed before the fault");

        using var measuring = new CancellationTokenSource();
        var stall = StallMeter.FindAsync(cluster, directory, measuring.Token);
        Outcome outcome;
        try
        {
            outcome = await FaultAndCountAsync(clients);
        }
        finally
        {
            await measuring.CancelAsync();
        }

        return outcome with { Stall = await stall };
    }

    private async Task<Outcome> FaultAndCountAsync(DrillClients clients)
    {
        // A short lease whose renewals end with the fault must have the time to expire.
        var expiries = SleepAsync(1.5 * drill.ShortTtl);
        await drill.FaultAsync(this);
        await clients.ReleaseAsync();
        await WaitUntilAsync(() => Task.FromResult(clients.AreServed), _bound);
        await expiries;
        return await clients.CountAsync();
    }
}
