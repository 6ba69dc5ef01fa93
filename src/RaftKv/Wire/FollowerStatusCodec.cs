using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Encodes the leader's status of one follower.</summary>
internal static class FollowerStatusCodec
{
    public static Protocol.FollowerStatus ToProtocol(FollowerStatus follower) => new()
    {
        Id = follower.Id.Value,
        SilentMs = (long)follower.Silence.TotalMilliseconds,
        HasLostData = follower.HasLostData,
        SnapshotBytesReceived = follower.SnapshotBytesReceived,
        SnapshotBytes = follower.SnapshotBytes,
        RepeatsSnapshots = follower.RepeatsSnapshots,
        Refusal = follower.Refusal ?? "",
        Condition = (int)follower.Condition,
    };

    public static FollowerStatus Read(Protocol.FollowerStatus message) => new(new NodeId(message.Id))
    {
        // A TimeSpan cannot represent every 64-bit number of milliseconds.
        Silence = TimeSpan.FromMilliseconds(Math.Clamp(message.SilentMs, 0, int.MaxValue)),
        HasLostData = message.HasLostData,
        SnapshotBytesReceived = message.SnapshotBytesReceived,
        SnapshotBytes = message.SnapshotBytes,
        RepeatsSnapshots = message.RepeatsSnapshots,
        Refusal = message.Refusal.Length > 0 ? message.Refusal : null,
        Condition = ReadCondition(message.Condition),
    };

    /// <summary>Takes a condition that only a later release knows for the mildest one that is not current.</summary>
    public static MemberCondition ReadCondition(int number) =>
        Enum.IsDefined((MemberCondition)number) ? (MemberCondition)number : MemberCondition.Behind;
}
