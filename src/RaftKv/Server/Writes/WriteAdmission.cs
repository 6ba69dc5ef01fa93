using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Decides on the leader whether the store has space for a write.</summary>
/// <remarks>
/// A shortage that passes by itself is local: the client gets Busy, and nothing enters the log. A full store is a final
/// answer, so all replicas must agree on it. <see cref="SpaceGuard"/> puts that answer into the log.
/// </remarks>
internal sealed class WriteAdmission(
    Raft raft, KvStateMachine machine, MemoryGuard memory, HeapMonitor heap, SpaceGuard space, DiskGuard disks,
    RefusalCounts refusals, ShardAdmission shard)
{
    private readonly ResultGuard _results = new(machine, memory);

    /// <summary>Whether memory is reserved for writes in progress.</summary>
    public bool HasReservations => memory.PendingBytes > 0 || _results.PendingBytes > 0;

    /// <summary>Judges a command that has the leader's limits. The first rule that applies decides.</summary>
    public Admission Judge(KvCommand command)
    {
        var request = command.Request;
        var storeBytes = memory.CostOf(request);
        if (storeBytes > 0 && heap.FullVoterOf(raft) is { } full)
            return Busy(RefusalCause.FullHeap, $"the heap of {full.Name} is nearly full; see its log");

        var diskBytes = space.CostOf(request);
        if (disks.Judge(request, diskBytes) is var (answer, member))
        {
            return answer switch
            {
                DiskAnswer.Wait =>
                    Busy(RefusalCause.FullDisk, $"the disk of {member.Name} is short of space; see its status"),
                DiskAnswer.RefuseInLog => new(DiskRefusal.InPlaceOf(command)) { FullDiskOf = member },
                DiskAnswer.RefuseAtOnce => new(null) { Busy = RefuseAttempt(request, member) },
            };
        }

        var resultBytes = request.IsReadOnly ? 0 : _results.CostOf(request);
        if (_results.MustWait(command, resultBytes))
            return Busy(RefusalCause.WriteQueue, "the results of earlier writes fill the memory");

        command = SpaceGuard.WithoutNeedlessQuota(command);
        var admitted = new Admission(command)
        {
            StoreBytes = storeBytes,
            ResultBytes = resultBytes,
            DiskBytes = diskBytes,
        };
        // While an alarm is raised, the replicas refuse every write by themselves.
        if (machine.Alarms.Raised.Count > 0)
            return admitted;
        if (space.ExceedsQuota(request))
            return space.RefuseForQuota(admitted);

        // A full store still accepts what adds nothing, such as a deletion.
        if (storeBytes == 0)
            return admitted;
        if (shard.Judge(admitted) is { } verdict)
            return verdict;
        var freeBytes = memory.FreeBytes;
        if (freeBytes > 0)
            space.NoteFreeMemory();
        if (storeBytes > freeBytes)
            return space.RefuseForMemory(admitted);
        if (storeBytes + memory.PendingBytes > freeBytes)
            return Busy(RefusalCause.WriteQueue, "the writes in progress may fill the memory");
        return admitted;
    }

    /// <summary>Counts a write from its proposal on, so that later writes do not get the same memory.</summary>
    public void Reserve(in Admission write)
    {
        memory.PendingBytes += write.StoreBytes;
        _results.PendingBytes += write.ResultBytes;
        disks.Reserve(write.DiskBytes);
        shard.Reserve(write);
    }

    /// <summary>Ends the reservation of a write that has its outcome.</summary>
    public void Release(in Admission write)
    {
        memory.PendingBytes -= write.StoreBytes;
        _results.PendingBytes -= write.ResultBytes;
        disks.Release(write.DiskBytes);
        shard.Release(write);
        if (memory.PendingBytes < 0 || _results.PendingBytes < 0)
            throw new InvariantViolationException(
                "a reservation is released once", $"{memory.PendingBytes} and {_results.PendingBytes} bytes are left");
    }

    /// <inheritdoc cref="ShardAdmission.Explain"/>
    public KvResult Explain(KvRequest request, in KvResult result) => shard.Explain(request, result);

    /// <summary>Refuses one attempt of a write for a full disk, when the log has no room for the refusal.</summary>
    public KvReply RefuseAttempt(KvRequest request, NodeId member)
    {
        refusals.Add(RefusalCause.FullDisk);
        return new KvReply(Explain(request, DiskRefusal.OfOneAttempt(member)));
    }

    private Admission Busy(RefusalCause cause, string detail) => new(null) { Busy = refusals.Busy(cause, detail) };
}
