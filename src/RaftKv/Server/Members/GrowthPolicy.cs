using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Says whether a write is admitted, busy or refused as full. It depends only on its arguments.</summary>
/// <remarks>
/// A shortage that passes by itself is local: the client gets Busy, and nothing enters the log. A full store is a final
/// answer, so all replicas must agree on it, through the log.
/// </remarks>
internal static class GrowthPolicy
{
    /// <summary>The first rule that applies decides.</summary>
    public static GrowthVerdict Judge(in WriteFacts write) => write switch
    {
        { Cost.HeapBytes: > 0, FullHeap: not null } => GrowthVerdict.BusyForHeap,
        { Disks: { } disks } when JudgeDisks(write, disks) is { } verdict => verdict,
        { ResultsFillMemory: true } => GrowthVerdict.BusyForResults,
        // While an alarm is raised, the replicas refuse every write by themselves.
        { HasAlarm: true } => GrowthVerdict.Admitted,
        { Cost.QuotaBytes: > 0 and var bytes } when bytes > write.FreeInQuota => GrowthVerdict.FullQuota,
        // A full store still accepts what adds nothing, such as a deletion.
        { Cost.HeapBytes: 0 } => GrowthVerdict.Admitted,
        _ when write.Cost.HeapBytes > write.Free?.HeapBytes => GrowthVerdict.FullMemory,
        _ when write.Cost.QuotaBytes > write.Free?.QuotaBytes => GrowthVerdict.FullNode,
        { MayFillWithOthers: true } => GrowthVerdict.BusyForWrites,
        _ => GrowthVerdict.Admitted,
    };

    private static GrowthVerdict? JudgeDisks(in WriteFacts write, in DiskVerdict disks)
    {
        var isFinal = disks.Shortage == DiskShortage.Lasting && !write.AwaitsCut;
        if (write.Cost.QuotaBytes > 0)
        {
            var refusal = disks.CanLogRefusal ? GrowthVerdict.FullDisk : GrowthVerdict.FullLog;
            return isFinal || write.HasNoSpaceAlarm ? refusal : GrowthVerdict.BusyForDisk;
        }

        // The first write of a client waits for its session, and would never learn why.
        if (!write.OpensSession || !isFinal)
            return null;
        if (disks.Log == LogShortage.Full)
            return GrowthVerdict.FullLog;
        // The retries of an entry in the log are not judged again, so it stays out until the absent voter returns.
        return disks.CanCommit ? null : GrowthVerdict.BusyForDisk;
    }
}

/// <summary>A write, and what its leader knows of the store and of the voters.</summary>
/// <param name="Cost">What it may add; nothing for the requests that a full store accepts.</param>
/// <param name="OpensSession">Whether it opens a session of a store. No call of a class is known to add data.</param>
/// <param name="FullHeap">A voter whose whole heap is nearly full, and that still takes commands.</param>
/// <param name="Disks">The shortage of the disks; <see langword="null"/> if a majority has space.</param>
/// <param name="AwaitsCut">Whether a cut of the history may still end that shortage.</param>
/// <param name="ResultsFillMemory">Whether its result does not fit beside those that the sessions remember.</param>
/// <param name="HasAlarm">Whether any alarm is raised.</param>
/// <param name="HasNoSpaceAlarm">Whether NOSPACE is.</param>
/// <param name="FreeInQuota">What is left of a quota that counts the history. The replicas check any other.</param>
/// <param name="Free">How much the store may grow until one of its nodes is full, if that is measured.</param>
/// <param name="MayFillWithOthers">Whether the writes in progress, also at other leaders, may take that room.</param>
internal readonly record struct WriteFacts(
    StoreSize Cost, bool OpensSession = false, NodeId? FullHeap = null, DiskVerdict? Disks = null,
    bool AwaitsCut = false, bool ResultsFillMemory = false, bool HasAlarm = false, bool HasNoSpaceAlarm = false,
    long? FreeInQuota = null, StoreSize? Free = null, bool MayFillWithOthers = false);

/// <summary>The answer of the <see cref="GrowthPolicy"/>, in the order of its rules.</summary>
internal enum GrowthVerdict
{
    BusyForHeap,
    BusyForDisk,

    /// <summary>A short command takes its place in the log. So the refusal holds for all of its attempts.</summary>
    FullDisk,

    /// <summary>
    /// The logs keep their last space for deletions and renewals, so only this attempt is refused. The client gives up
    /// if it knows that no other attempt can be applied.
    /// </summary>
    FullLog,
    BusyForResults,
    FullQuota,
    FullMemory,

    /// <summary>The shards of a node have filled the quota that they share.</summary>
    FullNode,
    BusyForWrites,
    Admitted,
}

/// <summary>Why a group may not grow.</summary>
/// <param name="Member">The node that is shortest of space.</param>
/// <param name="Shortage">
/// The shortage that no majority escapes. It is none if the next reports, or an absent voter, may bring space.
/// </param>
/// <param name="LackingBytes">By how much the states must shrink, so that a majority gets space.</param>
/// <param name="Log">The shortage of the logs that no majority escapes.</param>
/// <param name="CanLogRefusal">Whether a majority answers now, and has room in its logs for a refusal.</param>
/// <param name="CanCommit">Whether a majority answers now, and has logs that are not full.</param>
internal readonly record struct DiskVerdict(
    NodeId Member, DiskShortage Shortage, long LackingBytes, LogShortage Log, bool CanLogRefusal = false,
    bool CanCommit = false);
