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

    /// <summary>Estimates what a request adds; nothing for the requests that a full store accepts.</summary>
    public StoreSize CostOf(KvRequest request) =>
        settings.IsController ? default : new(KvAlarms.CostOf(request), memory.CostOf(request));

    /// <summary>Adds what the leader knows of the alarms and of the quota.</summary>
    public WriteFacts Describe(in WriteFacts write) => write with
    {
        HasAlarm = machine.Alarms.Raised.Count > 0,
        FreeInQuota = HasAlarms && settings.Limits.MaxStoreBytes is > 0 and var most ? most - machine.UsedBytes : null,
    };

    /// <summary>Adds the room on the nodes. For a write that fits, a shard may tell them of its growth.</summary>
    public WriteFacts Measure(in WriteFacts write)
    {
        var (cost, free) = (write.Cost, Free());
        if (free.HeapBytes > 0)
            _smallest = default;
        var mayFill = cost.AtMost(free) == cost && (memory.Shard?.MustWait(memory.HoldsTwoStates) == true
            || cost.HeapBytes + memory.PendingBytes > memory.FreeBytes);
        return write with { Free = free, MayFillWithOthers = mayFill };
    }

    /// <summary>Changes a command that exceeds the ceiling, so that the replicas let it add nothing.</summary>
    /// <returns><see langword="null"/> if it must wait, because the writes in progress may reach the ceiling.</returns>
    public AdmittedWrite? Enforce(KvCommand command, GrowthVerdict verdict, in WriteFacts facts, long resultBytes)
    {
        var write = new AdmittedWrite(WithoutNeedlessQuota(command)) { Cost = facts.Cost, ResultBytes = resultBytes };
        if (facts.Free is { QuotaBytes: var room } && facts.Cost.QuotaBytes > room)
            write = write with { Command = WithLowerQuota(write.Command, machine.MemoryBytes + room) };
        if (verdict == GrowthVerdict.FullQuota)
            write = write with { Full = new(KvResource.Quota, self), RaisesAlarm = true };
        if (verdict == GrowthVerdict.FullMemory)
            write = RefuseForMemory(write);
        return verdict == GrowthVerdict.BusyForWrites ? null : DecideBesideClass(write);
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
    public KvResult Explain(AdmittedWrite write, in KvResult result)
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

    /// <summary>
    /// Lifts the quota from what etcd accepts in a full store: deletions that return values, and changes of the users.
    /// The replicas would refuse them in a store that is larger than its quota, as after a restore.
    /// </summary>
    private static KvCommand WithoutNeedlessQuota(KvCommand command)
    {
        var request = command.Request;
        var isExempt = request.Key.IsInternal || (request.IsOfEtcd && request.MayFind);
        return isExempt && command.Limits.MaxStoreBytes > 0 && KvAlarms.CostOf(request) == 0
            ? WithQuota(command, 0)
            : command;
    }

    private static KvCommand WithQuota(KvCommand command, long bytes) =>
        command with { Limits = command.Limits with { MaxStoreBytes = bytes } };

    private static KvCommand WithLowerQuota(KvCommand command, long bytes) => WithQuota(
        command, Math.Clamp(bytes, 1, command.Limits.MaxStoreBytes is > 0 and var own ? own : long.MaxValue));

    /// <summary>
    /// Decides the quota in the place of a class's replicas. Their sessions may remember results with another
    /// <see cref="Spelling"/>, so their sizes may differ by some bytes.
    /// </summary>
    /// <returns><see langword="null"/> if it must wait, because the writes in progress may reach the quota.</returns>
    private AdmittedWrite? DecideBesideClass(AdmittedWrite write)
    {
        var command = write.Command;
        if (machine.State.Class.Code is null || !machine.HasHistory || command.Limits.MaxStoreBytes == 0)
            return write;
        var room = command.Limits.MaxStoreBytes - machine.MemoryBytes;
        if (command.Request.Traits.Cost == OperationCost.Value)
            room += machine.State.Store.Find(command.Key)?.MemoryBytes ?? 0;
        if (write.Cost.QuotaBytes == 0 || write.Cost.QuotaBytes + memory.PendingBytes <= room)
            return write with { Command = WithQuota(command, 0) };
        if (write.Cost.QuotaBytes <= room)
            return null;
        // No size is below this quota, so only a write that adds nothing passes. One that finds values never does.
        return write with { Command = WithQuota(command, 1), Full = write.Full ?? new(KvResource.Quota, self) };
    }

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

    private AdmittedWrite RefuseForMemory(AdmittedWrite write)
    {
        warnings.WarnFull();
        write = write with { Full = new(KvResource.Memory, memory.SmallestVoter.Member), RaisesAlarm = HasAlarms };
        if (HasAlarms)
            return write;
        var command = write.Command;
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
