using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Keeps a shard from growing beyond the heap or the quota of any of its nodes, whose other shards have other leaders.
/// It does nothing in a store without shards.
/// </summary>
internal sealed class ShardAdmission(
    IReplica replica, KvStateMachine machine, MemoryGuard memory, SpaceGuard space, RefusalCounts refusals)
{
    /// <summary>Judges a write that may enlarge the shard.</summary>
    /// <returns><see langword="null"/> if all nodes have room for it.</returns>
    public Admission? Judge(in Admission write)
    {
        if (memory.Shard is not { } shard)
            return null;
        Measure(shard);
        var cost = CostOf(write);
        var free = shard.Free(memory.HoldsTwoStates);
        // Only the replicas know whether a write enlarges the shard. So they get a quota, and an overwrite succeeds.
        if (cost.HeapBytes > free.HeapBytes)
            return space.RefuseForMemory(WithQuota(write, free.QuotaBytes));
        if (cost.QuotaBytes > free.QuotaBytes)
            return WithQuota(write, free.QuotaBytes);
        if (!shard.MustWait(memory.HoldsTwoStates))
            return null;
        const string Reason = "the writes in progress may fill a node of this shard";
        return new Admission(null) { Busy = refusals.Busy(RefusalCause.WriteQueue, Reason) };
    }

    /// <inheritdoc cref="ShardAccount.Reserve"/>
    public void Reserve(in Admission write) => memory.Shard?.Reserve(CostOf(write));

    /// <inheritdoc cref="ShardAccount.Release"/>
    public void Release(in Admission write)
    {
        if (memory.Shard is not { } shard)
            return;
        shard.Release(CostOf(write));
        Measure(shard);
    }

    /// <summary>Names the full node in a refusal. The replicas know only the quota in the command.</summary>
    public KvResult Explain(KvRequest request, in KvResult result)
    {
        if (memory.Shard is not { } shard || result.Refusal is not { Reason: KvReason.StoreFull } refusal)
            return result;
        var cost = new StoreSize(KvAlarms.CostOf(request), memory.CostOf(request));
        // The leader also refuses when the history fills its own heap, which no node's keys explain.
        if (refusal.IsForDisk || shard.DescribeFullest(cost, memory.HoldsTwoStates) is not { MayRefuse: true } fullest)
            return result with { Refusal = refusal.ForShard() };
        var text = $"the store is full in shard {shard.Number}: with this write, {fullest.Text}";
        return result with { Refusal = refusal with { Explanation = text } };
    }

    private static StoreSize CostOf(in Admission write) =>
        new(KvAlarms.CostOf(write.Command!.Request), write.StoreBytes);

    private void Measure(ShardAccount shard)
    {
        if (!replica.IsStopped && !machine.IsDropped)
            shard.Measure(replica.Applied, StoreSize.Of(machine));
    }

    private Admission WithQuota(in Admission write, long freeBytes)
    {
        var command = write.Command!;
        if (freeBytes >= KvAlarms.CostOf(command.Request))
            return write;
        var ownQuota = command.Limits.MaxStoreBytes > 0 ? command.Limits.MaxStoreBytes : long.MaxValue;
        var quota = Math.Clamp(machine.MemoryBytes + freeBytes, 1, ownQuota);
        return write with { Command = command with { Limits = command.Limits with { MaxStoreBytes = quota } } };
    }
}
