using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Checks that the replica of one group keeps up with a majority. No check writes to the log.</summary>
internal sealed class ReplicaHealth
{
    private const string NoData =
        "this node has no data and no leader; add it with `client member add`, under a new id if it was a member";

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);
    private readonly MemberChannels _channels;
    private readonly PeerLinks _links;
    private readonly TimeProvider _time;
    private readonly NodeId _self;
    private readonly GroupId _group;
    private readonly HealthCheck _read;
    private readonly HealthCheck _commit;
    private readonly HealthCheck _data;

    public ReplicaHealth(
        NodeId self, GroupId group, IReplica replica, MemberChannels channels, PeerLinks links, TimeProvider time,
        TimeSpan longestWait)
    {
        (_self, _group, Replica, _channels, _links, _time) = (self, group, replica, channels, links, time);
        _read = Check("no majority has confirmed the leader, or this node lags behind it,", ReadAsync);
        _commit = Check("an entry of the log has waited for a majority", CommitAsync);
        _data = Check(null, AskLeaderAsync);

        HealthCheck Check(string? whileWaiting, Func<Task<string?>> ask) =>
            new(time, whileWaiting, ask) { LongestWait = longestWait };
    }

    /// <summary>The replica that is checked.</summary>
    public IReplica Replica { get; }

    /// <summary>The problem of each check; <see langword="null"/> where there is none.</summary>
    public async Task<(string? Data, string? Read, string? Commit)> CheckAsync()
    {
        var (reading, committing) = (_read.RunAsync(), _commit.RunAsync());
        var (read, commit) = (await reading, await committing);
        // A replica that can read has everything that is committed.
        var data = read is null ? null : await _data.RunAsync();
        if (read is not null && Replica.Raft.Leader != NodeId.None)
            read = Replica.Owner.WhyReadsWait ?? read;
        read = Replica.Owner.LackOfSpace ?? Replica.Owner.LackOfMemory ?? read;
        // A replica without data fails each read, even if it hears a leader.
        if (read is not null && Replica.Raft.IsBlank)
            read = Replica.Raft.Leader == NodeId.None ? NoData : "this node has no data";
        return (InGroup(data), InGroup(read), InGroup(commit));
    }

    private string? InGroup(string? problem) =>
        problem is null || _group == GroupId.First ? problem : $"{_group}: {problem}";

    /// <summary>Makes an empty read. It succeeds if a majority follows the leader and this node keeps up.</summary>
    private async Task<string?> ReadAsync() => (await Replica.ReadAsync()).Status switch
    {
        ReadStatus.Ready => null,
        ReadStatus.Busy => "too many reads are waiting",
        _ => "no leader is known",
    };

    /// <summary>Waits until the commit index advances, or no entry is left to commit.</summary>
    private async Task<string?> CommitAsync()
    {
        var raft = Replica.Raft;
        var next = raft.CommitIndex.Next;
        while (raft.CommitIndex < next && raft.LastIndex >= next && !Replica.IsStopped)
            await Task.Delay(_pollInterval, _time);
        return Replica.IsStopped ? "the node has stopped" : null;
    }

    /// <summary>
    /// Asks the leader whether this replica has lost data. Only the leader remembers what it had acknowledged.
    /// </summary>
    private async Task<string?> AskLeaderAsync()
    {
        var raft = Replica.Raft;
        if (raft.Role == Role.Leader || _links.AddressOf(raft.Leader, raft.Configuration) is not { } address)
            return null;
        if (_links.RefusalOf(raft.Leader) is { } refusal)
            return $"the leader refuses this node: {refusal}";
        var leader = await _channels.AskStatusAsync(address, _data.LongestWait);
        // Without an answer, the node is still unhealthy by its failed read. The next check asks again.
        var followers = leader?.Followers ?? [];
        return followers.Any(follower => follower.Id == raft.Id && follower.HasLostData)
            ? $"{_self.Name} {ReplicaNotices.LostData}"
            : null;
    }
}
