using RaftKv.KeyValue;

namespace RaftKv.Node.Commands;

/// <summary>The quota and the memory for a store with its history, without room to grow.</summary>
/// <param name="QuotaBytes">The size of the store, as the quota counts it.</param>
/// <param name="MemoryBytes">The memory of the member's container, by the rule of docs/operate/sizing.md.</param>
internal readonly record struct StoreNeeds(long QuotaBytes, long MemoryBytes)
{
    private const double MemoryPerResidentByte = 3.5;
    private const long BaseMemoryBytes = 64L << 20;
    private const long MinMemoryBytes = 300L << 20;

    /// <summary>Measures a store that has just been imported.</summary>
    public static StoreNeeds Of(KvStateMachine store)
    {
        store.MeasureHistoryAgain();
        var residentBytes = store.State.Memory.KeysBytes + store.State.Memory.HistoryBytes;
        var memoryBytes = (long)(MemoryPerResidentByte * residentBytes) + BaseMemoryBytes;
        return new StoreNeeds(store.MemoryBytes + store.CompactableBytes, Math.Max(MinMemoryBytes, memoryBytes));
    }

    /// <summary>The lines for <c>snapshot verify</c>.</summary>
    public string Describe() => $"""
          quota     more than {QuotaBytes} bytes ({Mebibytes(QuotaBytes)} MiB); check --quota-backend-bytes
          memory    at least {Mebibytes(MemoryBytes)} MiB for each member
        """;

    private static long Mebibytes(long bytes) => (bytes + (1 << 20) - 1) >> 20;
}
