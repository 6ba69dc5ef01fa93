using System.Text.Json.Serialization;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>The faults of one seed, and how often they occur. The defaults are those of a run without faults.</summary>
public sealed record FaultSettings
{
    /// <summary>The time for which faults occur. Then everything is repaired.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The time in which the system notices a failure. A partition, a pause or a crash lasts a few times as long.
    /// </summary>
    public TimeSpan TimeScale { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <inheritdoc cref="NetworkOptions.Mode"/>
    public DeliveryMode Delivery { get; init; }

    /// <summary>The mean delay of a message.</summary>
    public TimeSpan Latency { get; init; } = TimeSpan.FromMilliseconds(1);

    /// <inheritdoc cref="LinkConditions.Drop"/>
    public Ratio Drop { get; init; } = Ratio.Zero;

    /// <inheritdoc cref="LinkConditions.Duplicate"/>
    public Ratio Duplicate { get; init; } = Ratio.Zero;

    /// <summary>The share of messages that are late. In an adversarial network, later ones overtake them.</summary>
    public Ratio Reorder { get; init; } = Ratio.Zero;

    /// <inheritdoc cref="LinkConditions.Break"/>
    public Ratio Break { get; init; } = Ratio.Zero;

    /// <summary>
    /// The faults of single messages without a connection; null: none. <see cref="DeliveryMode.Adversarial"/> replaces
    /// them with its own, which hit connections, too.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MessageConditions? Messages { get; init; }

    /// <summary>Mean time between partitions; zero: none.</summary>
    public TimeSpan PartitionEvery { get; init; }

    /// <summary>Mean time between crashes; zero: none.</summary>
    public TimeSpan CrashEvery { get; init; }

    /// <summary>The percentage of crashes that are power losses. They lose writes that were not flushed.</summary>
    public int PowerLossPercent { get; init; }

    /// <summary>Mean time between pauses of a process; zero: none.</summary>
    public TimeSpan PauseEvery { get; init; }

    /// <summary>
    /// True if a scenario's servers are also paused, and restarted quickly, just as a message arrives. That follows
    /// <see cref="PauseEvery"/> and <see cref="CrashEvery"/>.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool AimsAtArrivals { get; init; }

    /// <summary>True if clocks run at different rates and wall clocks jump.</summary>
    public bool ClockFaults { get; init; }

    /// <summary>
    /// True if threads of compiled programs change places at locks and atomic operations, and not only where they wait.
    /// </summary>
    public bool SwitchesThreads { get; init; }

    /// <summary>Mean duration of a disk flush.</summary>
    public TimeSpan FlushLatency { get; init; } = TimeSpan.FromMilliseconds(1);

    /// <summary>Mean time between errors of a disk; zero: none.</summary>
    public TimeSpan DiskErrorEvery { get; init; }

    /// <summary>True if some of these errors are failed flushes.</summary>
    public bool FailsFlushes { get; init; }

    /// <summary>Mean time between hanging disks; zero: none.</summary>
    public TimeSpan DiskHangEvery { get; init; }

    /// <summary>Mean time between two orderly stops of compiled programs; zero: none.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal TimeSpan StopEvery { get; init; }

    /// <summary>Whether nothing breaks. Threads may still change places, and sockets may take bytes in parts.</summary>
    internal bool IsCalm => this is
    {
        PartitionEvery.Ticks: 0, CrashEvery.Ticks: 0, PauseEvery.Ticks: 0, DiskErrorEvery.Ticks: 0,
        DiskHangEvery.Ticks: 0, StopEvery.Ticks: 0, Break.Numerator: 0, ClockFaults: false,
    };

    /// <summary>
    /// Draws the faults of a seed. Each kind is absent from half of the seeds, because many faults of a few kinds find
    /// more bugs than a few of all kinds. In one seed of eight, nothing breaks.
    /// </summary>
    /// <param name="choose">The seed's random choices.</param>
    /// <param name="allowed">The kinds of faults that may occur.</param>
    public static FaultSettings Draw(IDecisions choose, FaultKinds allowed = FaultKinds.All)
    {
        ArgumentNullException.ThrowIfNull(choose);
        var (faults, isCalm) = DrawCommon(choose, allowed);
        // These draws come last, so that a seed has the same other faults with and without them.
        var messages = !isCalm && choose.Choose("kind", 2) == 1 ? MessageConditions.Draw(choose) : new();
        return faults with
        {
            Messages = allowed.HasFlag(FaultKinds.Messages) ? messages : null,
            AimsAtArrivals = choose.Choose("aim", 2) == 1,
        };
    }

    /// <summary>Compiled programs send no single messages, and have aimed faults of their own.</summary>
    internal static FaultSettings DrawForPrograms(IDecisions choose, FaultKinds allowed) =>
        DrawCommon(choose, allowed).Faults;

    private static (FaultSettings Faults, bool IsCalm) DrawCommon(IDecisions choose, FaultKinds allowed)
    {
        var kinds = Enum.GetValues<FaultKinds>()
            .Where(kind => int.IsPow2((int)kind) && FaultKinds.All.HasFlag(kind) && kind != FaultKinds.Messages)
            .Where(kind => allowed.HasFlag(kind) && choose.Choose("kind", 2) == 1)
            .Aggregate(FaultKinds.None, (all, kind) => all | kind);
        var isCalm = choose.Choose("calm", 8) == 0;
        if (isCalm)
            kinds &= FaultKinds.Threads | FaultKinds.Pieces;
        var hasSlowDisks = (kinds & (FaultKinds.Disks | FaultKinds.PowerLosses)) != 0
            && choose.Choose("slow disks", 2) == 1;
        var faults = new FaultSettings
        {
            FlushLatency = TimeSpan.FromMilliseconds(hasSlowDisks ? 8 : 1),
            Delivery = kinds.HasFlag(FaultKinds.Pieces) ? DeliveryMode.ByteStream : DeliveryMode.Ordered,
            Break = kinds.HasFlag(FaultKinds.Connections) ? new Ratio(1, 1000) : Ratio.Zero,
            PartitionEvery = Every(FaultKinds.Partitions, 3),
            CrashEvery = Every(FaultKinds.Crashes | FaultKinds.PowerLosses, 4),
            PowerLossPercent = !kinds.HasFlag(FaultKinds.PowerLosses) ? 0
                : kinds.HasFlag(FaultKinds.Crashes) ? 50 : 100,
            PauseEvery = Every(FaultKinds.Pauses, 4),
            DiskErrorEvery = Every(FaultKinds.Disks, 5),
            FailsFlushes = allowed.HasFlag(FaultKinds.Flushes),
            DiskHangEvery = Every(FaultKinds.Disks, 6),
            ClockFaults = kinds.HasFlag(FaultKinds.Clocks),
            SwitchesThreads = kinds.HasFlag(FaultKinds.Threads),
        };
        return (faults, isCalm);

        TimeSpan Every(FaultKinds any, int seconds) =>
            (kinds & any) == 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(seconds);
    }
}
