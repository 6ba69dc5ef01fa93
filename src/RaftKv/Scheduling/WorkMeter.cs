using RaftKv.Consensus;

namespace RaftKv.Scheduling;

/// <summary>
/// Counts the work on a state. The unit is the visit of one key, record, lease or watch. The collections count, so no
/// loop can forget to. The count is the same in every process. It decides when work goes on, but never a result.
/// </summary>
internal sealed class WorkMeter(Sizes sizes)
{
    private const int BytesPerVisit = 128;

    /// <summary>The most reads of the scratch file in a slice. Each calls the operating system.</summary>
    private const int DiskReadsPerSlice = 4;

    /// <summary>The most values that a slice sends to the scratch file.</summary>
    private const int DiskWritesPerSlice = 128;

    /// <summary>The budget that pays. A state gets that of its node when it enters service.</summary>
    public TurnBudget Budget { get; set; } = new(sizes);

    /// <inheritdoc cref="TurnBudget.IsSliceOver"/>
    public bool IsSliceOver => Budget.IsSliceOver;

    /// <summary>The work of copying or comparing bytes.</summary>
    public static long OfBytes(long bytes) => bytes / BytesPerVisit;

    public void Visit(long count = 1) => Budget.Add(count);

    /// <summary>Counts a copy. It cannot be divided, so a long one just ends its slice.</summary>
    public void Copy(long bytes) => Budget.Add(Math.Min(OfBytes(bytes), sizes.SliceWork));

    /// <summary>Counts a write to the scratch file.</summary>
    public void WriteDisk(long bytes) =>
        Budget.Add(Math.Min((sizes.SliceWork / DiskWritesPerSlice) + OfBytes(bytes), sizes.SliceWork));

    /// <summary>Counts a read of the scratch file.</summary>
    public void ReadDisk(long bytes) =>
        Budget.Add(Math.Min(1 + (sizes.SliceWork / DiskReadsPerSlice) + OfBytes(bytes), sizes.SliceWork));
}
