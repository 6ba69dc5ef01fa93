using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Rpc;

namespace RaftKv.Server;

// Says why leadership changes and why a follower receives nothing.
public sealed partial class Replica<TResult>
{
    private readonly ThrottledWarnings _refusals;

    /// <summary>Why no message reaches a peer, or <see langword="null"/> if the connection works.</summary>
    internal Func<NodeId, string?> WhyUnreachable { get; set; } = _ => null;

    /// <summary>How long the oldest write that is not durable yet has been waiting for the disk.</summary>
    public TimeSpan DiskDelay => TimeSpan.FromTicks(_raft.DiskDelay(Now()));

    private void Log(in Notice notice)
    {
        if (notice.IsRefusal)
        {
            _observer?.Refused(notice);
            _refusals.Add(notice.Peer.ToString(), Objection(notice));
            return;
        }

        if (notice.Kind == NoticeKind.LoopLate && _watch.IsWarmingUp)
            return;
        var level = notice.Kind is NoticeKind.QuorumLost or NoticeKind.DiskHangs or NoticeKind.LoopLate
            or NoticeKind.FollowerSilent or NoticeKind.FollowerLostData ? LogLevel.Warning : LogLevel.Information;
        if (!_logger.IsEnabled(level))
            return;
        var text = Describe(notice);
        ReplicaLog.Noticed(_logger, level, _name, text);
    }

    private void LogRoleChange()
    {
        var role = (_raft.Role, _raft.Term, _raft.Leader);
        if (role == _loggedRole)
            return;
        _loggedRole = role;
        ReplicaLog.RoleChanged(_logger, _name, role.Role, role.Term, role.Leader);
    }

    private void LogRemoval()
    {
        if (ReferenceEquals(_raft.Configuration, _loggedConfiguration))
            return;
        _loggedConfiguration = _raft.Configuration;
        if (_raft.IsRemoved)
            ReplicaLog.Removed(_logger, _name, _raft.ConfigurationIndex);
    }

    private string Describe(in Notice notice)
    {
        var (peer, time) = (notice.Peer, Milliseconds(notice.Value));
        return notice.Kind switch
        {
            NoticeKind.QuorumLost => $"steps down: no quorum answered for {time}",
            NoticeKind.HigherTerm => $"steps down: {peer} is in the higher term {notice.Value}",
            NoticeKind.Transferred => $"steps down: it handed the leadership to {peer}",
            NoticeKind.NoVoter => "steps down: it is no longer a voter",
            NoticeKind.DiskHangs when peer != NodeId.None =>
                $"hands the leadership to {peer}: its own disk has not finished a flush for {time}",
            NoticeKind.DiskHangs =>
                $"steps down: its own disk has not finished a flush for {time}, and no other server took over",
            NoticeKind.LeaderSilent => $"looks for a new leader: {peer} was silent for {time}",
            NoticeKind.ToldToStand => $"stands for election: {peer} hands over the leadership",
            NoticeKind.LoopLate => $"was not running: its loop was {time} late",
            NoticeKind.FollowerSilent =>
                $"got no answer from {peer} for {time}: {WhyUnreachable(peer) ?? "it is connected, but silent"}",
            NoticeKind.FollowerNeedsSnapshot =>
                $"sends a snapshot to {peer}, whose log ends before the first entry here{Rate()}",
            NoticeKind.FollowerLostData =>
                $"sends nothing to {peer}, a voter that lost its data: remove it, and add it again under a new id",
            NoticeKind.EntriesRemoved =>
                $"removes its entries from {notice.Value} on: {peer} leads and has others",
            _ => $"sends entries to {peer} again",
        };
    }

    private string Rate() => _options.Raft.SnapshotBytesPerSecond is > 0 and var rate
        ? string.Create(CultureInfo.InvariantCulture, $", at no more than {rate} bytes/s") : "";

    private string Objection(in Notice refusal) => refusal.Kind switch
    {
        NoticeKind.TermTooFar => $"its term {refusal.Value} is too far above term {_raft.Term} to be real",
        NoticeKind.SecondLeader => $"it claims to lead term {refusal.Value}, which {_raft.Leader} leads",
        NoticeKind.ContradictsCommitted => $"it contradicts entry {refusal.Value}, which is committed here",
        NoticeKind.ContradictsMembers =>
            $"the members in its snapshot differ from those in the log at entry {refusal.Value}",
        NoticeKind.AcknowledgesUnknown =>
            $"it acknowledges entry {refusal.Value}, but the log ends at {_raft.LastIndex}",
        _ => $"impossible term or index {refusal.Value}",
    };

    private static string Milliseconds(long ticks) =>
        string.Create(CultureInfo.InvariantCulture, $"{ticks / TimeSpan.TicksPerMillisecond} ms");
}
