using RaftKv.Sim.Settings;
using static RaftKv.Sim.Settings.FixedDiskSettings;

namespace RaftKv.Sim.Clients;

/// <summary>The figures that an operator takes from the page on sizing. The product has none of them.</summary>
internal sealed class ManualsDisks(SeedConfiguration configuration)
{
    /// <summary>The size that the manual asks for.</summary>
    public const int WholeBytes = (3 * ((Keys * BytesPerKey) + HistoryBytes)) + LogBytes;

    /// <summary>The bytes that the quota counts for a key of 5 bytes.</summary>
    private const int BytesPerKey = 200 + 5 + ValueBytes;

    /// <summary>The manual's 200 MB for the log, in segments.</summary>
    private const int LogBytes = 12 * SegmentBytes;

    /// <summary>Such a disk has room for two copies of about four fifths of the keys.</summary>
    private const int SmallBytes = WholeBytes / 2;

    private readonly int _smallDisks = configuration.FixedDisks!.SmallDisks;

    /// <summary>Whether a single founder has a smaller disk than the others.</summary>
    public bool HaveSmallMinority => _smallDisks > 0 && !AreAllSmall;

    /// <summary>The size that a majority of the disks has.</summary>
    public long BytesOfMajority => AreAllSmall ? SmallBytes : WholeBytes;

    /// <summary>Whether all disks are smaller than the manual asks.</summary>
    public bool AreAllSmall => _smallDisks >= configuration.Nodes;

    /// <summary>The size of the disk of a founder, or of a later member.</summary>
    public long BytesOf(int id) => id <= _smallDisks ? SmallBytes : BytesOfMajority;

    /// <summary>Whether a store with so many keys may be refused: two snapshots and the log exceed the disks.</summary>
    public bool MayBeFullWith(int keys, bool isSmallestNeeded) =>
        (2L * ((keys * BytesPerKey) + HistoryBytes)) + LogBytes > (isSmallestNeeded ? BytesOf(1) : BytesOfMajority);
}
