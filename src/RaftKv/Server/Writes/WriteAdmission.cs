using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Decides on the leader whether the store has space for a write.</summary>
/// <remarks>
/// A shortage that passes by itself is local: the client gets Busy, and nothing enters the log. A full store is a final
/// answer, so all replicas must agree on it. <see cref="GrowthCeiling"/> puts that answer into the log.
/// </remarks>
internal sealed class WriteAdmission(
    KvStateMachine machine, MemoryGuard memory, VoterHeaps heaps, GrowthCeiling ceiling, DiskGuard disks,
    RefusalCounts refusals)
{
    private readonly ResultGuard _results = new(machine, memory);

    /// <summary>Whether memory is reserved for writes in progress.</summary>
    public bool HasReservations => memory.PendingBytes > 0 || _results.PendingBytes > 0;

    /// <summary>Judges a command that has the leader's limits. The first rule that applies decides.</summary>
    public Admission Judge(KvCommand command)
    {
        var request = command.Request;
        var cost = ceiling.CostOf(request);
        if (cost.HeapBytes > 0 && heaps.JudgeWrite() is { } full)
            return Busy(RefusalCause.FullHeap, $"the heap of {full.Name} is nearly full; see its log");

        if (disks.Judge(request, cost.QuotaBytes) is var (answer, member))
        {
            if (answer == DiskAnswer.Wait)
                return Busy(RefusalCause.FullDisk, $"the disk of {member.Name} is short of space; see its status");
            var refused = new Admission(RefusedWrite.InPlaceOf(command)) { Full = new(KvResource.Disk, member) };
            return answer == DiskAnswer.RefuseInLog ? refused : new(null) { Busy = RefuseAttempt(refused) };
        }

        var resultBytes = request.IsReadOnly ? 0 : _results.CostOf(request);
        if (_results.MustWait(command, resultBytes))
            return Busy(RefusalCause.FullStore, "the results of earlier writes fill the memory");

        var write = new Admission(GrowthCeiling.WithoutNeedlessQuota(command))
        {
            Cost = cost,
            ResultBytes = resultBytes,
        };
        // While an alarm is raised, the replicas refuse every write by themselves.
        if (machine.Alarms.Raised.Count > 0)
            return write;
        return ceiling.Judge(write) ?? Busy(RefusalCause.FullStore, "the writes in progress may fill the store");
    }

    /// <summary>Counts a write from its proposal on, so that later writes do not get the same memory.</summary>
    public void Reserve(in Admission write)
    {
        ceiling.Reserve(write.Cost);
        _results.PendingBytes += write.ResultBytes;
        disks.Reserve(write.Cost.QuotaBytes);
    }

    /// <summary>Ends the reservation of a write that has its outcome.</summary>
    public void Release(in Admission write)
    {
        ceiling.Release(write.Cost);
        _results.PendingBytes -= write.ResultBytes;
        disks.Release(write.Cost.QuotaBytes);
        if (memory.PendingBytes < 0 || _results.PendingBytes < 0)
            throw new InvariantViolationException(
                "a reservation is released once", $"{memory.PendingBytes} and {_results.PendingBytes} bytes are left");
    }

    /// <inheritdoc cref="GrowthCeiling.Explain"/>
    public KvResult Explain(in Admission write, in KvResult result) => ceiling.Explain(write, result);

    /// <summary>
    /// Refuses one attempt of a write for a full disk, when the log has no room for the refusal. The answer is Busy,
    /// because an earlier attempt may still be applied.
    /// </summary>
    public KvReply RefuseAttempt(in Admission write)
    {
        refusals.Add(RefusalCause.FullDisk);
        return new KvReply(Explain(write, new KvResult(KvStatus.Busy) { Refusal = KvRefusal.OutOfSpace }));
    }

    private Admission Busy(RefusalCause cause, string detail) => new(null) { Busy = refusals.Busy(cause, detail) };
}
