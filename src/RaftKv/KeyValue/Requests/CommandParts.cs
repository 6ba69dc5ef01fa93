namespace RaftKv.KeyValue;

/// <summary>
/// The leader's additions to a command, beside its time and limits. Clients cannot send any of them. A command with a
/// part has version 8.
/// </summary>
internal sealed record CommandParts
{
    /// <summary>No part, so the command keeps its older version.</summary>
    public static CommandParts None { get; } = new();

    /// <summary>The protocol version that all members have, for the store to record; 0: none.</summary>
    public int Protocol { get; init; }

    /// <summary>The leader's <see cref="ClockRevision"/>, for a store that awaits one; 0: none.</summary>
    public long Clock { get; init; }

    /// <summary>Whether the leader has found no space for the write. The replicas then refuse it.</summary>
    public bool HasNoSpace { get; init; }

    /// <summary>
    /// Whether a transaction's read of the newest revision does not see the writes of that transaction. Without this
    /// part it does, as in logs before format 7.
    /// </summary>
    public bool HidesOwnWrites { get; init; }

    /// <summary>The user of the command's session; <see langword="null"/>: its owner is not checked.</summary>
    public SessionCaller? Caller { get; init; }

    /// <summary>The stamp of a call, if its class has a version.</summary>
    public ClassStamp? Class { get; init; }
}
