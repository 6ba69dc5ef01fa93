using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Repeats one warning while any group of a node has no leader. It needs no timer otherwise. Use it on the loop only.
/// </summary>
/// <param name="platform">The node's platform.</param>
/// <param name="links">The node's connections to the other members.</param>
internal sealed partial class OutageWarnings(NodePlatform platform, PeerLinks links) : IDisposable
{
    /// <summary>An election with a few split votes ends within so many election timeouts.</summary>
    private const int QuietTimeouts = 6;

    /// <summary>The members of a cluster seldom start at the same moment.</summary>
    private static readonly TimeSpan _leastQuietTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan _betweenWarnings = TimeSpan.FromSeconds(30);

    /// <summary>The oldest one comes first.</summary>
    private readonly List<(GroupId Group, IReplica Replica, long Since)> _outages = [];
    private ITimer? _timer;

    /// <summary>Notes that the leader or the members of a group may have changed.</summary>
    public void Update(GroupId group, IReplica replica)
    {
        ForgetEnded();
        if (!LacksLeader(replica) || _outages.Exists(outage => outage.Replica == replica))
            return;
        _outages.Add((group, replica, platform.Time.GetTimestamp()));
        _timer ??= platform.Time.CreateIdleTimer(Warn);
        if (_outages.Count == 1)
            _timer.FireIn(QuietTimeOf(replica));
    }

    public void Dispose() => _timer?.Dispose();

    /// <summary>A node that waits to be added, was removed or has lost its files has other messages.</summary>
    private static bool LacksLeader(IReplica replica) =>
        replica is { IsStopped: false, Raft: { IsWithdrawn: false } raft }
        && raft.Leader == NodeId.None && raft.Configuration.Find(raft.Id) is not null;

    private static TimeSpan QuietTimeOf(IReplica replica) =>
        TimeSpan.FromTicks(Math.Max(_leastQuietTime.Ticks, QuietTimeouts * replica.ElectionTimeout.Ticks));

    private void ForgetEnded()
    {
        if (_outages.RemoveAll(outage => !LacksLeader(outage.Replica)) > 0 && _outages.Count == 0)
            _timer!.Stop();
    }

    private void Warn()
    {
        ForgetEnded();
        if (_outages is not [var (group, replica, since), ..])
            return;
        var lasted = platform.Time.GetElapsedTime(since);
        // The timer may have been set for an earlier outage of another group.
        if (QuietTimeOf(replica) - lasted is { TotalSeconds: >= 1 } rest)
        {
            _timer!.FireIn(rest);
            return;
        }

        var where = _outages.Count > 1 ? $" in {group} and {_outages.Count - 1} more"
            : group != GroupId.First ? $" in {group}"
            : "";
        var log = platform.Logging.CreateLogger("RaftKv.Node");
        LogNoLeader(log, replica.Raft.Id, where, (long)Math.Round(lasted.TotalSeconds), DescribeVoters(replica.Raft));
        _timer!.FireIn(_betweenWarnings);
    }

    private string DescribeVoters(Raft raft)
    {
        var members = raft.Configuration;
        // Only a candidate connects to all voters.
        if (!members.IsVoter(raft.Id))
            return "It has no vote, so see the logs of the voters";
        var others = members.Members.Where(member => member.Id != raft.Id && members.IsVoter(member.Id));
        var states = others.Select(
            member => $"{member.Id} at {member.Address}: {links.WhyUnreachable(member.Id) ?? "connected"}");
        return string.Join("; ", states.DefaultIfEmpty("It is the only voter, so check its disk"));
    }

    [LoggerMessage(
        LogLevel.Warning, "{Node} has had no leader{Where} for {Seconds} s. {Voters}", EventName = "NoLeader")]
    private static partial void LogNoLeader(ILogger logger, NodeId node, string where, long seconds, string voters);
}
