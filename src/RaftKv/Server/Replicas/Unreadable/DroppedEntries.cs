using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Handles an entry that the leader's build can read, and those of followers cannot. They drop it, and so can store no
/// later entry. If they are a majority, the leader steps down, and their next leader replaces the entry.
/// </summary>
internal sealed class DroppedEntries(
    IReplicaLoop replica, Raft raft, ReplicaPeers peers, ReplicaNotices notices, Func<long> now)
{
    /// <summary>The operator may ask only after the election, so the status keeps the cause for this long.</summary>
    private const long WarningTicks = 10 * TimeSpan.TicksPerMinute;

    // The last report of each follower of this leader.
    private readonly SortedDictionary<NodeId, DroppedEntry> _reports = [];
    private (NodeId Leader, DroppedEntry Entry, long At)? _own;

    /// <summary>The last dropped entry that its leader had committed.</summary>
    private LogIndex _committed;

    /// <summary>Whether this follower can store nothing until a new leader replaces an entry, or for good.</summary>
    public bool IsHeldUp => _own is var (_, entry, _) && IsHeldUpBy(entry);

    /// <summary>Whether that entry is committed, so that only another build or a snapshot gets past it.</summary>
    public bool IsHeldUpForGood => _committed > raft.CommitIndex;

    /// <summary>Describes what holds this follower up; <see langword="null"/>: nothing does.</summary>
    public string? Fault => _own is var (leader, entry, _) && IsHeldUpBy(entry)
        ? $"this build cannot read entry {entry.Index} from {leader.Name}: {entry.Reason}. Deploy the newer build "
            + "here. If only a limit has become stricter, move that limit out of WhyUnreadable"
        : null;

    /// <summary>Describes an entry that has held this follower up lately.</summary>
    public string? Warning => _own is var (leader, entry, at) && !IsHeldUpBy(entry) && now() - at < WarningTicks
        ? $"this build could not read a command from {leader.Name}: {entry.Reason}. Deploy the build that reads a new "
            + "command on all servers before any writes it"
        : null;

    /// <summary>Tells the leader that this follower has dropped its message.</summary>
    public void Report(in Message dropped, LogIndex index, string problem)
    {
        if (dropped.Term < raft.Term)
            return;
        var entry = new DroppedEntry(dropped.Term, index, CommandMessage.AsOneLine(problem));
        _own = (dropped.From, entry, now());
        if (index <= dropped.AppendEntries.Commit)
            _committed = index;
        peers.SendAboutCommand(dropped.From, entry);
    }

    /// <summary>Handles the report of a follower.</summary>
    public void Receive(NodeId follower, DroppedEntry report)
    {
        foreach (var outdated in _reports.Where(each => !Blocks(each.Key, each.Value)).ToArray())
            _reports.Remove(outdated.Key);
        if (!Blocks(follower, report))
            return;
        if (!_reports.ContainsKey(follower))
            notices.CannotRead(follower, report.Index, report.Reason);
        _reports[follower] = report;

        // Fewer followers could elect nobody, because each server that has the entry refuses its vote.
        var refusing = _reports.Where(each => each.Value.Index > raft.CommitIndex).Select(each => each.Key).ToList();
        if (raft.Configuration.Reached(voter => refusing.Contains(voter) ? 1 : 0) == 1)
            replica.Enqueue(Input.EntryRefused(report.Term));
    }

    private bool IsHeldUpBy(DroppedEntry entry) =>
        IsHeldUpForGood || (entry.Term >= raft.Term && entry.Index > raft.CommitIndex);

    private bool Blocks(NodeId follower, DroppedEntry report) =>
        raft.Role == Role.Leader && report.Term == raft.Term && report.Index <= raft.LastIndex
        && raft.Followers.Any(each => each.Id == follower && each.Match < report.Index);
}
