using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Describes how a leader sees its followers.</summary>
internal static class FollowerText
{
    public static string Of(Raft leader)
    {
        var statuses = leader.DescribeFollowers().ToDictionary(status => status.Id);
        return $"leader {leader.Id} of term {leader.Term} sees "
            + string.Join(", ", leader.Followers.Select(each => Of(each, statuses.GetValueOrDefault(each.Id))));
    }

    private static string Of(Progress follower, FollowerStatus? status)
    {
        var text = $"{follower.Id} ({follower.State.ToString().ToLowerInvariant()}, match {follower.Match}, "
            + $"next {follower.Next}, {follower.InflightAppends} appends in flight";
        // A removed server has no status: the leader only tells it about its removal.
        if (status is null)
            return $"{text}, leaving)";
        if (follower.State == ReplicationState.Snapshot)
            text += $", snapshot: {status.SnapshotBytesReceived} of {status.SnapshotBytes} bytes";
        if (status.HasLostData)
            text += ", has lost its data";
        return $"{text}, last answer {Seconds.Duration(status.Silence)} ago)";
    }
}
