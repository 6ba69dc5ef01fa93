namespace RaftKv.Consensus;

/// <summary>An administrator's request. Most of them go to the leader.</summary>
internal closed record AdministrationRequest
{
    /// <summary>Whether the request is idempotent.</summary>
    internal abstract bool IsRepeatable { get; }

    /// <summary>Whether only an administrator may send the request.</summary>
    internal abstract bool IsRestricted { get; }
}

/// <summary>Asks the leader to transfer leadership.</summary>
/// <param name="Successor">The new leader; none: any voter that is up to date.</param>
internal sealed record TransferRequest(NodeId Successor) : AdministrationRequest
{
    internal override bool IsRepeatable => true;

    internal override bool IsRestricted => true;

    /// <inheritdoc/>
    public override string ToString() =>
        "Transferring the leadership" + (Successor == NodeId.None ? "" : $" to {Successor.Name}");
}

/// <summary>Changes the members. Without changes, it only reads them.</summary>
/// <param name="Changes">The changes. They are made together.</param>
/// <param name="WhenSettled">Whether to wait until no change is in progress.</param>
internal sealed record MembershipRequest(IReadOnlyList<MemberChange> Changes, bool WhenSettled) : AdministrationRequest
{
    /// <summary>Whether to make the change even if members that it needs do not respond.</summary>
    public bool Force { get; init; }

    // A change is not idempotent: a second attempt fails, because the node was already added, promoted or removed.
    internal override bool IsRepeatable => Changes.Count == 0;

    internal override bool IsRestricted => Changes.Count > 0;

    /// <inheritdoc/>
    public override string ToString() => Changes.Count > 0 ? string.Join(" and ", Changes.Select(Describe))
        : WhenSettled ? "Completing the change of the members"
        : "Listing the members";

    private static string Describe(MemberChange change) => change.Kind switch
    {
        MemberChangeKind.AddLearner => $"Adding {change.Id.Name}",
        MemberChangeKind.Promote => $"Promoting {change.Id.Name}",
        MemberChangeKind.Demote => $"Demoting {change.Id.Name}",
        MemberChangeKind.Remove => $"Removing {change.Id.Name}",
        MemberChangeKind.Annotate => $"Describing {change.Id.Name}",
        MemberChangeKind.Move => $"Moving {change.Id.Name} to {change.Address}",
    };
}

/// <summary>Asks a server, leader or not, for its own status.</summary>
internal sealed record StatusRequest : AdministrationRequest
{
    /// <summary>How long a server whose leader is silent may wait for the next one.</summary>
    public TimeSpan Wait { get; init; }

    internal override bool IsRepeatable => true;

    internal override bool IsRestricted => false;

    /// <inheritdoc/>
    public override string ToString() => "Asking for the status of a server";
}

/// <summary>Asks a server, leader or not, for a piece of a snapshot.</summary>
/// <param name="Snapshot">
/// The snapshot. <see cref="SnapshotId.None"/>: one that contains every write that was acknowledged before the request.
/// Term 0: any snapshot that contains the entry at this index.
/// </param>
/// <param name="Offset">The offset of the piece in bytes.</param>
/// <param name="IsBackup">Whether the snapshot counts as a backup in the server's metrics.</param>
internal sealed record SnapshotRequest(SnapshotId Snapshot, long Offset, bool IsBackup = false) : AdministrationRequest
{
    /// <summary>Whether the client begins to read.</summary>
    public bool IsFirst => Snapshot == SnapshotId.None;

    internal override bool IsRepeatable => true;

    internal override bool IsRestricted => true;

    /// <inheritdoc/>
    public override string ToString() => "Reading a snapshot";
}
