using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>A replica's condition with its cause.</summary>
internal sealed record ConditionReport(MemberCondition Condition, ConditionCause Cause)
{
    public static ConditionReport Current { get; } = new(MemberCondition.Current, ConditionCause.None);

    /// <summary>
    /// Whether an operator should hear of it. An election is no news, and neither is a node that waits to be added.
    /// Lost files have a message of their own.
    /// </summary>
    public bool IsNotable =>
        Cause is not (ConditionCause.None or ConditionCause.NoMember or ConditionCause.LostFiles)
        && this is not { Condition: MemberCondition.Behind, Cause: ConditionCause.NoLeader };

    private string Reason => Cause switch
    {
        ConditionCause.NoMember => "it is no member",
        ConditionCause.LostFiles => "it has lost its files",
        ConditionCause.NoLeader => "it knows no leader",
        ConditionCause.DiskFull => "its disk is full",
        ConditionCause.HeapFull => "its heap is full",
        ConditionCause.DiskHangs => "its disk hangs",
        ConditionCause.LeaderUnreachable => "it cannot reach its leader",
        ConditionCause.Snapshot => "it receives or restores a snapshot",
        ConditionCause.Applying => "it has yet to apply its log",
        _ => "it lacks entries that its leader has committed",
    };

    /// <summary>Words the report. The text follows the name of the member.</summary>
    public override string ToString() => Condition switch
    {
        MemberCondition.Current => "is current",
        MemberCondition.Behind => $"is behind: {Reason}",
        _ => $"is stuck: {Reason}",
    };
}

/// <summary>The likely reason why a replica is not current. It is only for the operator, and labels a gauge.</summary>
internal enum ConditionCause
{
    None,
    NoMember,
    LostFiles,
    NoLeader,
    DiskFull,
    HeapFull,
    DiskHangs,
    LeaderUnreachable,
    Snapshot,
    Applying,
    Receiving,
}
