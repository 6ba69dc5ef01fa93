using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>The verdict of <see cref="WriteAdmission"/>: a command for the log, or the answer Busy.</summary>
/// <param name="Command">The command to propose; <see langword="null"/> if the client gets <see cref="Busy"/>.</param>
internal readonly record struct Admission(KvCommand? Command)
{
    /// <summary>The answer that tells the client to retry.</summary>
    public KvReply? Busy { get; init; }

    /// <summary>The member for which the alarm NOSPACE must enter the log before the command, if any.</summary>
    public NodeId? NoSpaceOn { get; init; }

    /// <summary>The node whose disk is the reason why the replicas will refuse the command, if any.</summary>
    public NodeId? FullDiskOf { get; init; }

    /// <summary>The bytes that the write may add to a snapshot.</summary>
    public long DiskBytes { get; init; }

    /// <summary>The memory that the write may add to the store.</summary>
    public long StoreBytes { get; init; }

    /// <summary>The memory of the values that its session may remember.</summary>
    public long ResultBytes { get; init; }
}
