using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// The memory of a store in a user's process, where other stores and classes take their part of the same share. The
/// application's own objects only shorten the history. They refuse no write.
/// </summary>
internal sealed class EmbeddedShare(KvOptions options, KvStateMachine machine, MemoryAccount account)
{
    /// <summary>More than any heap, but far enough from the largest number to compute with it.</summary>
    private const long MostQuotaBytes = 1L << 50;

    private MemoryPolicy Own => account.Policy;

    /// <summary>The keys and classes of the process's other nodes. They never take all of the share.</summary>
    private long NeighbourBytes => Math.Clamp(
        account.SharedBytesOf(MemoryUse.Keys) - account.BytesOf(MemoryUse.Keys), 0,
        Own.StoreBytes - Own.HistoryIndexBytes - Own.SteadyBytes);

    /// <returns><see langword="null"/> if the store has the heap for itself, or hosts a class.</returns>
    public static EmbeddedShare? Of(KvOptions options, KvStateMachine machine, MemoryAccount account) =>
        account.Budget is not null && options.Class is null ? new(options, machine, account) : null;

    /// <summary>The memory for the store on a member. A quota that the program has set raises it.</summary>
    public long BytesOn(MemoryPolicy member)
    {
        var forQuota = Math.Min(options.Limits.MaxStoreBytes, MostQuotaBytes) + member.HistoryIndexBytes;
        return Math.Max(member.StoreBytes - NeighbourBytes, forQuota);
    }

    /// <summary>Whether a history without an explicit limit takes more than the other stores leave it.</summary>
    /// <param name="smallest">The policy of the voter with the least memory.</param>
    public bool IsHistoryTooLarge(MemoryPolicy smallest)
    {
        if (options.HasMaxHistoryBytes)
            return false;
        var budget = account.Budget!;
        var state = machine.State.Memory;
        var all = Math.Min(Own.SharedHistoryBytes(budget.ForeignBytes), smallest.SharedHistoryBytes(0));
        var others = Math.Max(0, budget.BytesOf(MemoryUse.History) - state.HistoryBytes);
        var valueBytes = options.ValueMemory is null ? machine.CompactableBytes : 0;
        return state.CompactableBytes + valueBytes > Math.Max(all - others, all / budget.Groups);
    }
}
