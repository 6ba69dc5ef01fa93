using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>The verdict of <see cref="WriteAdmission"/>: a write for the log, or the answer Busy.</summary>
internal union Admission(AdmittedWrite, KvReply);

/// <summary>A command to propose, with what the leader has found out about it.</summary>
internal sealed record AdmittedWrite(KvCommand Command)
{
    /// <summary>What is full, if the replicas may refuse the command for that.</summary>
    public FullResource? Full { get; init; }

    /// <summary>Whether the alarm NOSPACE must enter the log before the command.</summary>
    public bool RaisesAlarm { get; init; }

    /// <summary>What the write may add to the store.</summary>
    public StoreSize Cost { get; init; }

    /// <summary>The memory of the values that its session may remember.</summary>
    public long ResultBytes { get; init; }
}

/// <summary>A resource of a node that lets a store grow no further.</summary>
internal readonly record struct FullResource(KvResource Resource, NodeId Node);
