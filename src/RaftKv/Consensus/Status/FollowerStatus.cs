using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The leader's view of one follower, for operators.</summary>
/// <param name="Id">The follower.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FollowerStatus(NodeId Id)
{
    /// <summary>The time since the follower's last response.</summary>
    public TimeSpan Silence { get; init; }

    /// <summary>Whether the follower has lost data that it had acknowledged. It gets no entries.</summary>
    public bool HasLostData { get; init; }

    /// <summary>The number of bytes of the snapshot that the follower has received.</summary>
    public long SnapshotBytesReceived { get; init; }

    /// <summary>The length of the snapshot that the leader is sending to the follower; 0 if it sends none.</summary>
    public long SnapshotBytes { get; init; }

    /// <summary>Whether the follower is still behind after several snapshots in a row.</summary>
    internal bool RepeatsSnapshots { get; init; }

    /// <summary>The follower's condition, as far as its leader can tell.</summary>
    internal MemberCondition Condition { get; init; }

    /// <summary>Why the follower refuses the leader; <see langword="null"/> if it does not.</summary>
    public string? Refusal { get; init; }

    /// <summary>Whether the follower helps to commit. It does not if it has been silent for so long.</summary>
    internal bool Works(TimeSpan longestSilence) =>
        !HasLostData && Condition != MemberCondition.Stuck && Silence < longestSilence;
}
