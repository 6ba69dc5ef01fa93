namespace RaftKv.Torture.Soak;

/// <summary>A member's usage at one time.</summary>
/// <param name="HeapBytes">The objects that have survived its last full collection.</param>
/// <param name="AccountedBytes">The sum of its own account of memory.</param>
/// <param name="PeakResidentBytes">The largest resident size so far.</param>
/// <param name="DiskBytes">The length of its files.</param>
/// <param name="Handles">Its open files and sockets.</param>
/// <param name="StoreBytes">The size of the keys, values and history.</param>
internal sealed record Usage(
    long HeapBytes, long AccountedBytes, long PeakResidentBytes, long DiskBytes, long Handles, long StoreBytes)
{
    private const long RuntimeBytes = 32 << 20;

    /// <summary>Whether the account is within 15 % of the live heap, apart from the objects of the runtime.</summary>
    /// <remarks>The heap was measured earlier than the account, so either may be the larger one.</remarks>
    public bool IsAccountTrue => Math.Abs(AccountedBytes - HeapBytes) <= (HeapBytes * 0.15) + RuntimeBytes;

    /// <summary>The mean of samples. It evens out the rhythm of compactions and snapshots.</summary>
    public static Usage MeanOf(IReadOnlyList<Usage> samples) => new(
        (long)samples.Average(sample => sample.HeapBytes),
        (long)samples.Average(sample => sample.AccountedBytes),
        samples.Max(sample => sample.PeakResidentBytes),
        (long)samples.Average(sample => sample.DiskBytes),
        (long)samples.Average(sample => sample.Handles),
        (long)samples.Average(sample => sample.StoreBytes));

    /// <summary>Names what has grown since an earlier time of the same workload.</summary>
    /// <param name="earlier">The earlier use.</param>
    /// <param name="noiseBytes">The growth that few samples may show by chance.</param>
    public IEnumerable<string> GrowthSince(Usage earlier, long noiseBytes)
    {
        if (HeapBytes > (earlier.HeapBytes * 1.15) + noiseBytes)
            yield return $"the live heap has grown from {earlier.HeapBytes >> 20} to {HeapBytes >> 20} MiB";
        if (DiskBytes > (earlier.DiskBytes * 1.3) + (3 * noiseBytes))
            yield return $"the files have grown from {earlier.DiskBytes >> 20} to {DiskBytes >> 20} MiB";
        if (Handles > earlier.Handles + 20)
            yield return $"the handles have grown from {earlier.Handles} to {Handles}";
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"live heap {HeapBytes >> 20} MiB, accounted {AccountedBytes >> 20} MiB, peak resident "
        + $"{PeakResidentBytes >> 20} MiB, files {DiskBytes >> 20} MiB, {Handles} handles, "
        + $"store {StoreBytes >> 20} MiB";
}
