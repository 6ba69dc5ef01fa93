using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>Another program that fills disks for a while.</summary>
internal sealed record ShortageSettings
{
    /// <summary>The duration, in election timeouts.</summary>
    public int Timeouts { get; init; }

    /// <summary>The space that the program leaves: none, or enough for the log but not for a snapshot.</summary>
    public int LeftBytes { get; init; }

    /// <summary>Whether it fills one disk. Otherwise it fills all.</summary>
    public bool FillsOneDisk { get; init; }

    /// <summary>Whether another voter is down meanwhile.</summary>
    public bool HasVoterDown { get; init; }

    /// <summary>Whether a client writes meanwhile.</summary>
    public bool HasWriter { get; init; }

    public static ShortageSettings Draw(IDecisions choose) => new()
    {
        Timeouts = Pick(choose, "shortage", 40, 40, 40, 3),
        LeftBytes = Pick(choose, "left bytes", 0, 6 * FixedDiskSettings.SegmentBytes),
        FillsOneDisk = Often(choose, "one disk"),
        HasVoterDown = Often(choose, "voter down"),
        HasWriter = choose.Choose("writer", 3) > 0,
    };
}
