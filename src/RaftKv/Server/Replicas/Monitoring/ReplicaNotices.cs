using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Rpc;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Tells the operator what a replica does: why leadership changes, why a follower receives nothing.</summary>
internal sealed class ReplicaNotices(
    string name, Raft raft, ReplicaOptions options, ILogger logger, TimeProvider time, TurnMonitor monitor,
    ReplicaPeers peers, ReplicaObserver? observer)
{
    /// <summary>The fault of a member that has lost data, with its remedy. It follows the member's name.</summary>
    public const string LostData =
        "has lost data: its directory was wiped or replaced by an old copy; "
        + "start it with its own volume, or else stop it, remove it and add a new node with a new id";

    private readonly ThrottledWarnings _refusals = new(logger, time, "Refused a message from");
    private readonly ProgressLog _replay = new(logger, time);
    private readonly (LogIndex Applied, LogIndex Last) _atStart = (raft.AppliedIndex, raft.LastIndex);
    private (Role Role, Term Term, NodeId Leader) _loggedRole;
    private Configuration? _loggedConfiguration;
    private bool _isLoggedAsBehind;

    /// <summary>Raised at the end of a turn in which this server has found a leader, or has become one.</summary>
    public event Action? LeaderFound;

    /// <summary>Raised at the end of a turn that has changed the role, the term, the leader or the members.</summary>
    public event Action? Changed;

    /// <summary>Raised at the end of a turn in which this leader has left committed entries unapplied.</summary>
    public event Action? LeaderHasUnapplied;

    /// <summary>Raised for each notice of the core that is no refusal. For checks.</summary>
    public event Action<NoticeKind>? Noticed;

    /// <summary>How often this server has tried to hand over because it applied too slowly.</summary>
    public int SlowHandOvers { get; private set; }

    /// <summary>Raised at the end of each turn as the leader.</summary>
    public event Action? LeaderTurnEnded;

    /// <summary>Logs what the core has noticed.</summary>
    public void Log(in Notice notice)
    {
        if (notice.IsRefusal)
        {
            observer?.Refused(notice);
            _refusals.Add(notice.Peer.ToString(), Objection(notice));
            return;
        }

        Noticed?.Invoke(notice.Kind);
        Moments.Reach(notice.Kind switch
        {
            NoticeKind.LeaderGone => Moment.LeaderGone,
            NoticeKind.ToldToStand => Moment.TransferArrives,
            NoticeKind.EntriesRemoved => Moment.EntriesRemoved,
            NoticeKind.FollowerNeedsSnapshot => Moment.SnapshotNeeded,
            _ => Moment.None,
        });
        if (notice.Kind == NoticeKind.LoopLate && monitor.IsWarmingUp)
            return;
        var level = notice.Kind is NoticeKind.QuorumLost or NoticeKind.DiskHangs or NoticeKind.LoopLate
            or NoticeKind.FollowerSilent or NoticeKind.FollowerLostData or NoticeKind.LeaderStalled
            or NoticeKind.EntryRefused
            ? LogLevel.Warning : LogLevel.Information;
        if (!logger.IsEnabled(level))
            return;
        var text = Describe(notice);
        ReplicaLog.Noticed(logger, level, name, text);
    }

    /// <summary>Logs a message that was dropped before it reached the core.</summary>
    public void Refused(NodeId sender, string problem) => _refusals.Add(sender.ToString(), problem);

    /// <summary>Logs what a turn has changed: the role, the term, the leader or the membership.</summary>
    public void TurnEnded()
    {
        LogRoleChange();
        LogRemoval();
        LogReplay();
        if (raft.Role == Role.Leader)
            LeaderTurnEnded?.Invoke();
        if (raft.Role == Role.Leader && raft.AppliedIndex < raft.CommitIndex)
            LeaderHasUnapplied?.Invoke();
    }

    /// <summary>Explains why a restarted voter takes no part in elections yet.</summary>
    public void Started(TimeSpan earlierPromise)
    {
        if (!raft.KeepsPromise(raft.Now) || !raft.Configuration.IsVoter(raft.Id))
            return;
        var text = $"takes no part in elections for up to {Milliseconds(earlierPromise.Ticks)}: "
            + "it promised that before its restart, so that a leader could answer reads by a lease";
        ReplicaLog.Noticed(logger, LogLevel.Information, name, text);
    }

    /// <summary>Logs that a replica which has served falls behind, and that it has recovered from that.</summary>
    public void ConditionChanged(ConditionReport before, ConditionReport after)
    {
        if (_isLoggedAsBehind && after.Condition == MemberCondition.Current)
        {
            _isLoggedAsBehind = false;
            ReplicaLog.Noticed(logger, LogLevel.Information, name, "is current again");
        }
        // Every start is behind, and a lack of a leader has its own warning.
        else if (before == ConditionReport.Current && after.IsNotable && after.Cause != ConditionCause.NoLeader)
        {
            _isLoggedAsBehind = true;
            ReplicaLog.Noticed(logger, LogLevel.Warning, name, $"{after}. If that lasts, it sends clients away");
        }
    }

    public void AppliesSlowly(NodeId successor, LogIndex entry, TimeSpan time)
    {
        SlowHandOvers++;
        ReplicaLog.Noticed(
            logger, LogLevel.Warning, name,
            $"hands the leadership to {successor}, which is faster: entry {entry} has been committed for "
            + $"{Milliseconds(time.Ticks)}, and is not applied here. Check this node's disk and processor");
    }

    public void LinksAreFull(TimeSpan time, int waitingWrites, long droppedWrites) =>
        ReplicaLog.Noticed(
            logger, LogLevel.Warning, name,
            $"has had full links to its followers for {(long)time.TotalSeconds} s: {raft.BacklogBytes} bytes are "
            + $"uncommitted, {waitingWrites} writes wait, and {droppedWrites} were given up while they waited. "
            + "Write less, or transfer the leadership if only this node's link is slow");

    public void CannotRead(NodeId follower, LogIndex entry, string reason) => ReplicaLog.Noticed(
        logger, LogLevel.Warning, name, $"has an entry that {follower} cannot read: entry {entry}: {reason}");

    public void SnapshotIsEmpty(SnapshotId snapshot, bool keepsLog) => ReplicaLog.Noticed(
        logger, LogLevel.Warning, name,
        $"has got an empty snapshot from its state machine after entry {snapshot.Index}, "
        + (keepsLog ? "and keeps its log for now" : "which replaces its log")
        + ". Unless the state is empty, the cut loses it: flush each writer before the cut ends");

    public void SnapshotSaved(SnapshotId snapshot, long bytes) =>
        ReplicaLog.SnapshotSaved(logger, name, snapshot, bytes);

    public void Upgraded(int protocol) => ReplicaLog.Upgraded(logger, protocol);

    public void CannotShrink(string reason) =>
        ReplicaLog.Noticed(logger, LogLevel.Warning, name, $"keeps the files of deleted data: {reason}");

    public void RefusesSnapshot(string reason) =>
        ReplicaLog.Noticed(logger, LogLevel.Warning, name, $"has no room for a backup or a peer's repair: {reason}");

    public void MissedRemoval() => ReplicaLog.Noticed(
        logger, LogLevel.Warning, name, "was removed while it was down or cut off. To return, it needs a new id");

    public void DropsSpill(string reason) => ReplicaLog.Noticed(
        logger, LogLevel.Warning, name, $"drops the entries that a follower has missed: {reason}");

    public void SnapshotRestored(SnapshotId snapshot) => ReplicaLog.SnapshotRestored(logger, name, snapshot);

    /// <summary>Logs a fault. The message of a failed disk is enough; all other faults get their stack, too.</summary>
    public void Failed(Exception fault) =>
        ReplicaLog.Failed(logger, name, FailedEntry.Describe(fault), fault is IOException ? null : fault);

    private void LogRoleChange()
    {
        var role = (raft.Role, raft.Term, raft.Leader);
        if (role == _loggedRole)
            return;
        _loggedRole = role;
        if (role.Role is Role.Candidate or Role.Leader)
            Moments.Reach(role.Role == Role.Leader ? Moment.Elected : Moment.ElectionBegins);
        ReplicaLog.RoleChanged(logger, name, role.Role, role.Term, role.Leader);
        Changed?.Invoke();
        if (role.Leader != NodeId.None)
            LeaderFound?.Invoke();
    }

    private void LogReplay()
    {
        if (raft.AppliedIndex < LogIndex.Min(_atStart.Last, raft.CommitIndex))
            _replay.Report("applying the log", raft.AppliedIndex - _atStart.Applied, _atStart.Last - _atStart.Applied);
    }

    private void LogRemoval()
    {
        if (ReferenceEquals(raft.Configuration, _loggedConfiguration))
            return;
        _loggedConfiguration = raft.Configuration;
        Moments.Reach(Moment.MembersChanged);
        Changed?.Invoke();
        if (raft.IsRemoved && peers.NodesReturn)
            ReplicaLog.Noticed(logger, LogLevel.Information, name, "leaves this group, and goes on in its other ones");
        else if (raft.IsRemoved)
            ReplicaLog.Removed(logger, name, raft.ConfigurationIndex);
    }

    private string Describe(in Notice notice)
    {
        var (peer, time) = (notice.Peer, Milliseconds(notice.Value));
        return notice.Kind switch
        {
            NoticeKind.QuorumLost => $"steps down: no quorum answered for {time}",
            NoticeKind.HigherTerm => $"steps down: {peer} is in the higher term {notice.Value}",
            NoticeKind.Transferred => $"steps down: it handed the leadership to {peer}",
            NoticeKind.EntryRefused => "steps down: a majority cannot read one of its entries",
            NoticeKind.NoVoter => "steps down: it is no longer a voter",
            NoticeKind.DiskHangs when peer != NodeId.None =>
                $"hands the leadership to {peer}: its own disk has not finished a flush for {time}",
            NoticeKind.DiskHangs =>
                $"steps down: its own disk has not finished a flush for {time}, and no other server took over",
            NoticeKind.LeaderSilent => $"looks for a new leader: {peer} was silent for {time}",
            NoticeKind.LeaderGone => $"looks for a new leader at once: {peer} refuses connections",
            NoticeKind.LeaderStalled =>
                $"looks for a new leader: {peer} has committed nothing for {time}, and another voter does not hear it",
            NoticeKind.ToldToStand => $"stands for election: {peer} hands over the leadership",
            NoticeKind.LoopLate => $"was not running: its loop was {time} late",
            NoticeKind.FollowerSilent =>
                $"got no answer from {peer} for {time}: {peers.WhyUnreachable(peer) ?? "it is connected, but silent"}",
            NoticeKind.FollowerNeedsSnapshot =>
                $"sends a snapshot to {peer}, whose log ends before the first entry here{Rate()}",
            NoticeKind.FollowerLostData =>
                $"sends no entries to {peer}, which {LostData}",
            NoticeKind.EntriesRemoved =>
                $"removes its entries from {notice.Value} on: {peer} leads and has others",
            _ => $"sends entries to {peer} again",
        };
    }

    private string Rate() => options.Raft.SnapshotBytesPerSecond is > 0 and var rate
        ? string.Create(CultureInfo.InvariantCulture, $", at no more than {rate} bytes/s") : "";

    private string Objection(in Notice refusal) => refusal.Kind switch
    {
        NoticeKind.TermTooFar => $"its term {refusal.Value} is too far above term {raft.Term} to be real",
        NoticeKind.SecondLeader => $"it claims to lead term {refusal.Value}, which {raft.Leader} leads",
        NoticeKind.ContradictsCommitted => $"it contradicts entry {refusal.Value}, which is committed here",
        NoticeKind.ContradictsMembers =>
            $"the members in its snapshot differ from those in the log at entry {refusal.Value}",
        NoticeKind.AcknowledgesUnknown =>
            $"it acknowledges entry {refusal.Value}, but the log ends at {raft.LastIndex}",
        _ => $"impossible term or index {refusal.Value}",
    };

    private static string Milliseconds(long ticks) =>
        string.Create(CultureInfo.InvariantCulture, $"{ticks / TimeSpan.TicksPerMillisecond} ms");
}
