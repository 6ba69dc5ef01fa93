using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Keeps a store within its quota and the memory of its voters. A shard shares both with the other shards of its nodes.
/// </summary>
/// <remarks>
/// All replicas must refuse the same writes, but they agree neither on their memory nor on the size of the history. The
/// leader cannot simply reject a write either, because an earlier attempt of it may have been applied. So it puts its
/// finding into the log. A store whose history counts towards the quota raises the alarm NOSPACE, as etcd does. Other
/// stores lower the quota in the command, so that an overwrite still succeeds, or mark it with
/// <see cref="CommandParts.HasNoSpace"/>. Writes that are already in the log may still exceed the quota.
/// </remarks>
internal sealed class GrowthCeiling(
    Replica<KvResult> replica, KvStateMachine machine, MemoryGuard memory, MemoryWarnings warnings,
    LiveSettings settings, NodeId self)
{
    /// <summary>The smallest size that the store has had in one term, since its memory became full.</summary>
    private (Term Term, long Bytes) _smallest;

    private bool HasAlarms => machine.HistoryCounts && machine.HasHistory;

    /// <summary>
    /// Lifts the quota from what etcd accepts in a full store: deletions that return values, and changes of the users.
    /// The replicas would refuse them in a store that is larger than its quota, as after a restore.
    /// </summary>
    public static KvCommand WithoutNeedlessQuota(KvCommand command)
    {
        var request = command.Request;
        var isExempt = request.Key.IsInternal || (request.IsOfEtcd && request.MayFind);
        return isExempt && command.Limits.MaxStoreBytes > 0 && KvAlarms.CostOf(request) == 0
            ? WithQuota(command, 0)
            : command;
    }

    /// <summary>Estimates what a request adds; nothing for the requests that a full store accepts.</summary>
    public StoreSize CostOf(KvRequest request) =>
        settings.IsController ? default : new(KvAlarms.CostOf(request), memory.CostOf(request));

    /// <summary>Changes a write that exceeds the ceiling, so that the replicas let it add nothing.</summary>
    /// <returns><see langword="null"/> if it must wait, because the writes in progress may reach the ceiling.</returns>
    public Admission? Judge(Admission write)
    {
        var cost = write.Cost;
        // The replicas check any quota that does not count the history.
        if (HasAlarms && settings.Limits.MaxStoreBytes is > 0 and var quota && cost.QuotaBytes > 0
            && machine.UsedBytes + cost.QuotaBytes > quota)
            return write with { Full = new(KvResource.Quota, self), RaisesAlarm = true };
        // A full store still accepts what adds nothing, such as a deletion.
        if (cost.HeapBytes == 0)
            return write;

        var free = Free();
        if (free.HeapBytes > 0)
            _smallest = default;
        if (cost.QuotaBytes > free.QuotaBytes)
            write = write with { Command = WithLowerQuota(write.Command!, machine.MemoryBytes + free.QuotaBytes) };
        if (cost.HeapBytes > free.HeapBytes)
            return RefuseForMemory(write);
        var mustWait = cost.QuotaBytes <= free.QuotaBytes
            && (memory.Shard?.MustWait(memory.HoldsTwoStates) == true
                || cost.HeapBytes + memory.PendingBytes > memory.FreeBytes);
        return mustWait ? null : write;
    }

    /// <summary>Counts a write from its proposal on, so that later writes do not get the same memory.</summary>
    public void Reserve(StoreSize cost)
    {
        memory.PendingBytes += cost.HeapBytes;
        memory.Shard?.Reserve(cost);
    }

    /// <summary>Ends the reservation of a write that has its outcome.</summary>
    public void Release(StoreSize cost)
    {
        memory.PendingBytes -= cost.HeapBytes;
        memory.Shard?.Release(cost);
        MeasureShard();
    }

    /// <summary>Adds to a refusal what is full, and where. The replicas know only that they had to refuse.</summary>
    public KvResult Explain(in Admission write, in KvResult result)
    {
        if (result.Refusal is not { Reason: KvReason.StoreFull or KvReason.NoSpace } refusal)
            return result;
        var quota = settings.Limits.MaxStoreBytes;
        var full = write.Full ?? (quota > 0 && refusal.Limit >= (ulong)quota ? new(KvResource.Quota, self) : null);
        // The leader also refuses when the history fills its own heap, which no node's keys explain.
        if (memory.Shard is { } shard && full?.Resource != KvResource.Disk
            && shard.DescribeFullest(write.Cost, memory.HoldsTwoStates) is { MayRefuse: true } fullest)
        {
            full = new(fullest.IsLimitedByHeap ? KvResource.Memory : KvResource.Quota, new NodeId(fullest.Id));
            var text = $"the store is full in shard {shard.Number}: with this write, {fullest.Text}";
            refusal = refusal with { Explanation = text };
        }

        var isOfShard = memory.Shard is not null;
        return result with
        {
            Refusal = refusal with { Resource = full?.Resource, Node = full?.Node.Value, IsOfShard = isOfShard },
        };
    }

    private static KvCommand WithQuota(KvCommand command, long bytes) =>
        command with { Limits = command.Limits with { MaxStoreBytes = bytes } };

    private static KvCommand WithLowerQuota(KvCommand command, long bytes) => WithQuota(
        command, Math.Clamp(bytes, 1, command.Limits.MaxStoreBytes is > 0 and var own ? own : long.MaxValue));

    /// <summary>How much the store may grow until one of its nodes is full.</summary>
    private StoreSize Free()
    {
        MeasureShard();
        var own = new StoreSize(long.MaxValue, memory.FreeBytes);
        return memory.Shard?.Free(memory.HoldsTwoStates).AtMost(own) ?? own;
    }

    private void MeasureShard()
    {
        if (!replica.IsStopped && !machine.IsDropped)
            memory.Shard?.Measure(replica.Applied, StoreSize.Of(machine));
    }

    private Admission RefuseForMemory(Admission write)
    {
        warnings.WarnFull();
        write = write with { Full = new(KvResource.Memory, memory.SmallestVoter.Member), RaisesAlarm = HasAlarms };
        if (HasAlarms)
            return write;
        var command = write.Command!;
        // No quota refuses a write that makes the store smaller.
        if (machine.HasHistory && memory.MayTradeLongValue(command.Request, hasWritesInProgress: replica.HasWaiting))
            return write with { Command = command with { Parts = command.Parts with { HasNoSpace = true } } };
        // The size includes the results that sessions remember. If the quota rose with them, new keys could take their
        // memory again and again.
        var term = replica.Raft.Term;
        _smallest = (term, Math.Min(machine.MemoryBytes, _smallest.Term == term ? _smallest.Bytes : long.MaxValue));
        return write with { Command = WithLowerQuota(command, _smallest.Bytes) };
    }
}
