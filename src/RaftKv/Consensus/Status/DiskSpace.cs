using System.Globalization;

namespace RaftKv.Consensus;

/// <summary>The space on one disk of a node.</summary>
/// <param name="FreeBytes">The free space.</param>
/// <param name="NeededBytes">What the next full snapshots and the log's reserve need.</param>
/// <param name="ReclaimableBytes">What the node frees by itself when it needs to.</param>
internal sealed record DiskSpace(long FreeBytes, long NeededBytes, long ReclaimableBytes)
{
    /// <summary>Whether the disk has the space for so much more data.</summary>
    public bool Takes(long bytes) => GrowthBytes() > bytes;

    /// <summary>The further data that the disk holds, also in the next snapshot. It may be negative.</summary>
    public long GrowthBytes() => (FreeBytes + ReclaimableBytes - NeededBytes) / 2;

    /// <summary>Formats a size for the operator, such as "41 MB".</summary>
    public static string Text(long bytes) => bytes >= 10_000_000
        ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1_000_000} MB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / 1_000} kB");
}
