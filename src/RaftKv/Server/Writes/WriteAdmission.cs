using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Gathers the facts about a write for the <see cref="GrowthPolicy"/>, and acts on its verdict.</summary>
internal sealed class WriteAdmission(
    KvStateMachine machine, MemoryGuard memory, VoterHeaps heaps, GrowthCeiling ceiling, DiskGuard disks,
    RefusalCounts refusals)
{
    private readonly ResultGuard _results = new(machine, memory);

    /// <summary>Whether memory is reserved for writes in progress.</summary>
    public bool HasReservations => memory.PendingBytes > 0 || _results.PendingBytes > 0;

    /// <summary>Judges a command that has the leader's limits.</summary>
    public Admission Judge(KvCommand command)
    {
        var request = command.Request;
        var cost = ceiling.CostOf(request);
        var resultBytes = request.IsReadOnly ? 0 : _results.CostOf(request);
        var facts = new WriteFacts(
            cost, FullHeap: cost.HeapBytes > 0 ? heaps.JudgeWrite() : null,
            ResultsFillMemory: _results.MustWait(command, resultBytes));
        facts = ceiling.Describe(disks.Describe(request, facts));
        if (cost.HeapBytes > 0 && !facts.HasAlarm && GrowthPolicy.Judge(facts) == GrowthVerdict.Admitted)
            facts = ceiling.Measure(facts);
        var verdict = GrowthPolicy.Judge(facts);
        return verdict switch
        {
            GrowthVerdict.BusyForHeap => refusals.Busy(
                RefusalCause.FullHeap, $"the heap of {facts.FullHeap?.Name} is nearly full; see its log"),
            GrowthVerdict.BusyForDisk => refusals.Busy(
                RefusalCause.FullDisk, $"the disk of {facts.Disks?.Member.Name} is short of space; see its status"),
            GrowthVerdict.FullDisk => RefuseForDisk(command, facts),
            GrowthVerdict.FullLog => RefuseAttempt(RefuseForDisk(command, facts)),
            GrowthVerdict.BusyForResults =>
                refusals.Busy(RefusalCause.FullStore, "the results of earlier writes fill the memory"),
            _ when ceiling.Enforce(command, verdict, facts, resultBytes) is { } write => write,
            _ => refusals.Busy(RefusalCause.FullStore, "the writes in progress may fill the store"),
        };
    }

    /// <summary>Counts a write from its proposal on, so that later writes do not get the same memory.</summary>
    public void Reserve(AdmittedWrite write)
    {
        ceiling.Reserve(write.Cost);
        _results.PendingBytes += write.ResultBytes;
        disks.Reserve(write.Cost.QuotaBytes);
    }

    /// <summary>Ends the reservation of a write that has its outcome.</summary>
    public void Release(AdmittedWrite write)
    {
        ceiling.Release(write.Cost);
        _results.PendingBytes -= write.ResultBytes;
        disks.Release(write.Cost.QuotaBytes);
        if (memory.PendingBytes < 0 || _results.PendingBytes < 0)
            throw new InvariantViolationException(
                "a reservation is released once", $"{memory.PendingBytes} and {_results.PendingBytes} bytes are left");
    }

    /// <inheritdoc cref="GrowthCeiling.Explain"/>
    public KvResult Explain(AdmittedWrite write, in KvResult result) => ceiling.Explain(write, result);

    /// <summary>
    /// Refuses one attempt of a write for a full disk, when the log has no room for the refusal. The answer is Busy,
    /// because an earlier attempt may still be applied.
    /// </summary>
    public KvReply RefuseAttempt(AdmittedWrite write)
    {
        refusals.Add(RefusalCause.FullDisk);
        return new KvReply(Explain(write, new KvResult(KvStatus.Busy) { Refusal = KvRefusal.OutOfSpace }));
    }

    private static AdmittedWrite RefuseForDisk(KvCommand command, in WriteFacts facts) =>
        new(RefusedWrite.InPlaceOf(command)) { Full = new(KvResource.Disk, facts.Disks!.Value.Member) };
}
