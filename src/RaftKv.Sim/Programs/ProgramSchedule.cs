using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Draws the faults that a seed has for programs.</summary>
internal static class ProgramSchedule
{
    /// <summary>
    /// Returns the schedule of a seed. Each kind of fault is absent from half of the seeds: many of a few kinds find
    /// more than a few of all. One seed in eight <see cref="IsCalm">is calm</see>.
    /// </summary>
    public static Schedule Of(ulong seed, ProgramOptions options)
    {
        var choose = new Decisions(seed).Stream(Concern.Configuration);
        var kinds = Enum.GetValues<FaultKinds>()
            .Where(kind => int.IsPow2((int)kind) && kind != FaultKinds.Flushes)
            .Where(kind => options.Faults.HasFlag(kind) && choose.Choose("kind", 2) == 1)
            .Aggregate(FaultKinds.None, (all, kind) => all | kind);
        if (choose.Choose("calm", 8) == 0)
            kinds &= FaultKinds.Threads | FaultKinds.Pieces;
        var hasSlowDisks = (kinds & (FaultKinds.Disks | FaultKinds.PowerLosses)) != 0
            && choose.Choose("slow disks", 2) == 1;
        // Settings of a cluster's servers have no effect here. They are the same for all seeds.
        var cluster = SeedConfiguration.Benchmark(new Decisions(0).Stream(Concern.Configuration));
        return new Schedule(seed, cluster with
        {
            Nodes = options.Nodes,
            Duration = options.Duration,
            ElectionTimeout = TimeSpan.FromMilliseconds(500),
            Latency = TimeSpan.FromMilliseconds(1),
            FlushLatency = TimeSpan.FromMilliseconds(hasSlowDisks ? 8 : 1),
            Delivery = kinds.HasFlag(FaultKinds.Pieces) ? DeliveryMode.ByteStream : DeliveryMode.Ordered,
            Drop = Ratio.Zero,
            Duplicate = Ratio.Zero,
            Reorder = Ratio.Zero,
            Break = kinds.HasFlag(FaultKinds.Connections) ? new Ratio(1, 1000) : Ratio.Zero,
            PartitionEvery = Every(FaultKinds.Partitions, 3),
            CrashEvery = Every(FaultKinds.Crashes | FaultKinds.PowerLosses, 4),
            PowerLossPercent = !kinds.HasFlag(FaultKinds.PowerLosses) ? 0
                : kinds.HasFlag(FaultKinds.Crashes) ? 50 : 100,
            PauseEvery = Every(FaultKinds.Pauses, 4),
            DiskErrorEvery = Every(FaultKinds.Disks, 5),
            DiskHangEvery = Every(FaultKinds.Disks, 6),
            ClockFaults = kinds.HasFlag(FaultKinds.Clocks),
            SwitchesThreads = kinds.HasFlag(FaultKinds.Threads),
        })
        { Programs = options };

        TimeSpan Every(FaultKinds any, int seconds) =>
            (kinds & any) == 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(seconds);
    }

    /// <summary>
    /// Whether nothing breaks in a seed. Threads may still change places, and sockets may take bytes in pieces.
    /// </summary>
    public static bool IsCalm(SeedConfiguration seed) => seed is
    {
        PartitionEvery.Ticks: 0, CrashEvery.Ticks: 0, PauseEvery.Ticks: 0, DiskErrorEvery.Ticks: 0,
        DiskHangEvery.Ticks: 0, Break.Numerator: 0, ClockFaults: false,
    };
}
