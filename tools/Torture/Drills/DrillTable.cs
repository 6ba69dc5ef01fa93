namespace RaftKv.Torture.Drills;

/// <summary>The drills and their faults.</summary>
internal static class DrillTable
{
    private const int Megabyte = 1_000_000;

    private static readonly Drill _stop = new("stop-follower", RestartAsync) { IsSteady = true };
    private static readonly Drill _kill = new("kill-follower", KillAsync);
    private static readonly Drill _pause = new("pause-follower", PauseAsync);
    private static readonly Drill _cut = new("cut-follower", CutAsync) { Needs = Equipment.Links };
    private static readonly Drill _remove = new("remove-follower", RemoveAsync);

    private static readonly Drill _hangingDisk = new("hanging-disk-follower", FreezeAsync)
    {
        Needs = Equipment.Disk,
        // So much history may make a member move a part of it to its disk.
        PrepareAsync = run => WriteAsync(run, 5 * Megabyte, valueBytes: 10_000),
    };

    private static readonly Drill _largeStore = _hangingDisk with
    {
        Name = "hanging-disk-large-follower",
        HeapMegabytes = 128,
        PrepareAsync = run => WriteAsync(run, 64 * Megabyte, valueBytes: 500_000),
    };

    public static IReadOnlyList<Drill> All { get; } =
    [
        new("start-follower", run => run.SleepAsync(8))
        {
            Needs = Equipment.Links,
            PrepareAsync = StartFarBehindAsync,
            BeginsSick = true,
        },
        _stop,
        _stop.AtLeader("stop-leader"),
        _kill,
        _kill.AtLeader("kill-leader"),
        _pause,
        _pause.AtLeader("pause-leader"),
        _cut,
        _cut.AtLeader("cut-leader"),
        // The timeouts of "serve".
        _cut with
        {
            Name = "cut-follower-300ms",
            ElectionTimeout = TimeSpan.FromMilliseconds(300),
            ShortTtl = 4,
        },
        new("narrow-follower", NarrowAsync) { Needs = Equipment.Links },
        new("hiccup-all", HiccupAsync) { Needs = Equipment.Links, IsSteady = true },
        new("lost-majority", LoseMajorityAsync),
        _hangingDisk,
        _hangingDisk.AtLeader("hanging-disk-leader"),
        _largeStore,
        _largeStore.AtLeader("hanging-disk-large-leader"),
        new("full-disk-follower", FillAsync) { Needs = Equipment.Disk },
        new("compaction-follower", CompactAndRestartAsync) { IsSteady = true },
        new("certificates", RenewAsync) { Needs = Equipment.Certificates, PrepareAsync = ShortenCertificateAsync },
        _remove,
        _remove.AtLeader("remove-leader"),
    ];

    private static async Task WriteAsync(DrillRun run, int bytes, int valueBytes)
    {
        var value = new string('v', valueBytes);
        for (var written = 0; written < bytes; written += valueBytes)
            await run.Store.PutAsync("data", value);
    }

    /// <summary>Writes values at a steady rate, five times a second.</summary>
    private static async Task WriteSteadilyAsync(DrillRun run, int bytesPerSecond, int seconds)
    {
        var value = new string('v', bytesPerSecond / 5);
        for (var round = 0; round < 5 * seconds; round++)
            await Task.WhenAll(run.Store.PutAsync("data", value), run.SleepAsync(0.2));
    }

    /// <summary>The victim needs minutes for the writes that it has missed.</summary>
    private static async Task StartFarBehindAsync(DrillRun run)
    {
        await DrillCluster.StopAsync(run.Victim, run.End);
        await WriteAsync(run, 8 * Megabyte, valueBytes: 200_000);
        run.Cluster.Links.Narrow = new(run.Victim, 50_000);
        run.Cluster.Start(run.Victim);
        await run.SleepAsync(6);
    }

    private static async Task RestartAsync(DrillRun run)
    {
        await DrillCluster.StopAsync(run.Victim, run.End);
        await run.StartAgainAsync(run.Victim);
    }

    private static async Task KillAsync(DrillRun run)
    {
        run.Victim.Kill();
        await run.SleepAsync(2);
        await run.StartAgainAsync(run.Victim);
    }

    private static async Task PauseAsync(DrillRun run)
    {
        run.Victim.Process.Pause();
        await run.SleepAsync(4);
        run.Victim.Process.Resume();
    }

    private static Task CutAsync(DrillRun run)
    {
        run.Cluster.Links.CutOff = [run.Victim];
        return run.SleepAsync(6);
    }

    /// <summary>The link carries a fifth of the writes.</summary>
    private static Task NarrowAsync(DrillRun run)
    {
        run.Cluster.Links.Narrow = new(run.Victim, 30_000);
        return WriteSteadilyAsync(run, 150_000, seconds: 35);
    }

    private static async Task HiccupAsync(DrillRun run)
    {
        run.Cluster.Links.CutOff = run.Cluster.Members;
        await run.SleepAsync(2);
        run.Cluster.Links.CutOff = [];
    }

    private static async Task LoseMajorityAsync(DrillRun run)
    {
        var others = run.Cluster.Members.Where(member => member != run.Victim).ToList();
        others.ForEach(member => member.Kill());
        await run.SleepAsync(8);
        await Task.WhenAll(others.Select(run.StartAgainAsync));
    }

    private static async Task FreezeAsync(DrillRun run)
    {
        await run.Cluster.Disk.FreezeAsync();
        await WriteSteadilyAsync(run, 100_000, seconds: 10);
    }

    /// <summary>The writes use up the space that the victim has reserved.</summary>
    private static Task FillAsync(DrillRun run)
    {
        run.Cluster.Disk.Fill();
        return WriteSteadilyAsync(run, 5 * Megabyte, seconds: 14);
    }

    /// <summary>A compaction can only hurt a watch that has to resume.</summary>
    private static async Task CompactAndRestartAsync(DrillRun run)
    {
        await run.Store.CompactAsync();
        await run.SleepAsync(1);
        await RestartAsync(run);
    }

    private static Task ShortenCertificateAsync(DrillRun run)
    {
        run.Cluster.Certificates.RenewClient(TimeSpan.FromSeconds(30));
        return Task.CompletedTask;
    }

    /// <summary>The clients get a new certificate in time, but their connections still rest on the old one.</summary>
    private static async Task RenewAsync(DrillRun run)
    {
        var expiry = run.Cluster.Certificates.ClientExpiry;
        run.Cluster.Certificates.RenewClient(DrillCertificates.LongLife);
        await run.Store.CompactAsync();
        var left = (expiry - DateTimeOffset.UtcNow).TotalSeconds;
        await run.SleepAsync(left > 1 ? left + 12 : throw new NoVerdictException("the renewal has come too late"));
    }

    private static async Task RemoveAsync(DrillRun run)
    {
        await run.Store.RemoveAsync(run.Victim);
        await run.SleepAsync(4);
    }
}
