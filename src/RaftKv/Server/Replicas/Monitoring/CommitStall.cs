using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Notices that a leader commits nothing although entries wait. Its followers may still answer each heartbeat, as when
/// their disks hang, so it stays in office and nobody lags. All times are in ticks.
/// </summary>
internal sealed class CommitStall(Raft raft)
{
    // Slow disks and the repair of a follower's log take less than this.
    private const int QuietTimeouts = 5;
    private const long LeastQuietTicks = 5 * TimeSpan.TicksPerSecond;

    /// <summary>The entry that must be committed next, and its last progress; null if none waits.</summary>
    private (LogIndex Entry, long Since)? _waiting;

    public void TurnEnded()
    {
        if (raft.Role != Role.Leader || raft.CommitIndex == raft.LastIndex)
            _waiting = null;
        else if (_waiting?.Entry != raft.CommitIndex.Next)
            _waiting = (raft.CommitIndex.Next, raft.Now);
    }

    /// <summary>A long entry that is still crossing a narrow link makes progress, too.</summary>
    public void LinkBusy(NodeId peer)
    {
        if (raft.Configuration.IsVoter(peer) && raft.MatchIndex(peer) <= raft.CommitIndex)
            _waiting = null;
    }

    /// <returns>The fault for the status; <see langword="null"/> if there is none.</returns>
    public string? Describe(GroupId group, long now)
    {
        var quietTicks = Math.Max(LeastQuietTicks, QuietTimeouts * raft.Options.ElectionTimeout.Ticks);
        if (_waiting is not var (entry, since) || now - since < quietTicks)
            return null;
        var subject = group == GroupId.First ? "the cluster" : $"{group}";
        var lacking = raft.Configuration.Members.Select(member => member.Id)
            .Where(id => raft.Configuration.IsVoter(id) && raft.MatchIndex(id) < raft.LastIndex);
        return $"{subject} does not commit: entry {entry} has waited for {(now - since) / TimeSpan.TicksPerSecond} s; "
            + $"check the disks and the logs of {string.Join(" and ", lacking.Select(id => id.Name))}";
    }
}
