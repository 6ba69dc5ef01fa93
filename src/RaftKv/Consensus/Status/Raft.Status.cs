namespace RaftKv.Consensus;

// The status of a leader's followers, for operators.
public sealed partial class Raft
{
    /// <summary>The followers in order of their ids; empty if this server is not the leader.</summary>
    public IReadOnlyList<FollowerStatus> DescribeFollowers() =>
        Role != Role.Leader ? [] : [.. _followers.Where(follower => !follower.IsRemoved).Select(Describe)];

    private bool HasLostData(Progress follower) =>
        follower.HasLostEntries || (follower.IsBlank && Configuration.IsVoter(follower.Id));

    private FollowerStatus Describe(Progress follower)
    {
        var status = new FollowerStatus(follower.Id)
        {
            Silence = SilenceOf(follower),
            HasLostData = HasLostData(follower),
            Condition = ConditionOf(follower),
            RepeatsSnapshots =
                follower.Snapshots.AreTooMany && follower.Match < Log.BaseIndex && IsCatchingUp(follower),
        };
        return follower.State != ReplicationState.Snapshot ? status : status with
        {
            SnapshotBytesReceived = follower.SnapshotProgress.Offset,
            SnapshotBytes = follower.SnapshotProgress.TotalBytes,
        };
    }
}
