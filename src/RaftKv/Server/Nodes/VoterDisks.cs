using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Judges the disks of a group's voters for its leader. A group goes on while a majority has space, so one full disk of
/// three stops nothing. A voter that reports nothing, such as one of an older release, counts as having space.
/// </summary>
internal sealed class VoterDisks(RaftNode node, DiskMonitor own)
{
    /// <summary>A write takes space in the log, in the next snapshot, and perhaps in a scratch file.</summary>
    private const int CopiesOfWrite = 3;

    /// <summary>Writes may overdraw a surplus by this part of a unit, so that its last bytes take no rounds.</summary>
    private const int OverdraftPart = 4;

    /// <summary>A report counts for so many rounds. Its node may have gone back to a release that sends none.</summary>
    private const int RoundsOfReport = 10;

    private const int RoundsBetweenHandOvers = 3;

    /// <summary>The value of <see cref="_endedBytes"/> when the report of each node has arrived.</summary>
    private readonly Dictionary<NodeId, long> _endedAtReport = [];
    private int _roundsUntilHandOver;

    // The bytes of all writes that this node has admitted, and of those that have their outcome.
    private long _admittedBytes;
    private long _endedBytes;

    /// <summary>Counts a write from its proposal on, because no report has it yet.</summary>
    public void Admit(long bytes) => _admittedBytes += bytes;

    /// <summary>Notes that such a write has its outcome.</summary>
    public void End(long bytes) => _endedBytes += bytes;

    /// <summary>Notes that a node's report has arrived. It has all the writes that have ended.</summary>
    public void Heard(NodeId other)
    {
        if (_endedAtReport.Count > 2 * Configuration.MaxMembers)
            _endedAtReport.Clear();
        _endedAtReport[other] = _endedBytes;
        foreach (var group in node.Groups)
            FollowLeader(group, node.Find(group)!);
    }

    /// <summary>Says whether the group of a leader may grow.</summary>
    /// <returns><see langword="null"/> if it may. Otherwise the voter that is shortest of space.</returns>
    public DiskVerdict? Judge(Raft leader)
    {
        NodeId? shortest = null;
        foreach (var member in leader.Configuration.Members)
        {
            if (member.Role != MemberRole.Learner && !HasSpace(leader, member.Id)
                && (shortest is not { } other || ShortageOf(leader, member.Id) > ShortageOf(leader, other)))
                shortest = member.Id;
        }

        return shortest is { } voter ? JudgeShortage(leader, voter) : null;
    }

    /// <summary>The surplus that a majority of the voters has at least.</summary>
    public long SurplusOfMajority(Raft leader) => leader.Configuration.Reached(voter => SurplusOf(leader, voter));

    /// <summary>Whether a replica leads a group in which a present majority has space.</summary>
    public bool LeadsWithSpace(IReplica replica) =>
        replica is { IsStopped: false, Raft: { Role: Role.Leader } raft }
        && IsMajority(raft, voter => IsPresent(raft, voter) && ShortageOf(raft, voter) <= DiskShortage.Reclaiming);

    /// <summary>Does what a leader can for members without space, itself included.</summary>
    public void EndRound()
    {
        _roundsUntilHandOver = Math.Max(0, _roundsUntilHandOver - 1);
        var handsOver = _roundsUntilHandOver == 0 && own.Shortage >= DiskShortage.Recent;
        foreach (var group in node.Groups)
        {
            var replica = node.Find(group)!;
            FollowLeader(group, replica);
            if (replica.IsStopped || replica.Raft.Role != Role.Leader)
                continue;
            HelpFollowers(group, replica);
            if (handsOver && FindSuccessor(replica.Raft) is { } successor)
            {
                _roundsUntilHandOver = RoundsBetweenHandOvers;
                _ = replica.TransferAsync(successor);
            }
        }
    }

    private static bool IsMajority(Raft raft, Func<NodeId, bool> counts) =>
        raft.Configuration.Reached(voter => counts(voter) ? 1 : 0) > 0;

    private static bool IsPresent(Raft leader, NodeId voter)
    {
        var heardSince = leader.Now - leader.Options.ElectionTimeout.Ticks;
        return voter == leader.Id || leader.Followers.Any(each => each.Id == voter && each.AnsweredAt > heardSince);
    }

    /// <summary>An absent voter may come back with space, so it makes no shortage last.</summary>
    private DiskVerdict? JudgeShortage(Raft leader, NodeId shortest)
    {
        if (IsMajority(leader, voter => IsPresent(leader, voter) && HasSpace(leader, voter)))
            return null;
        var ofMajority = leader.Configuration.Reached(
            voter => IsPresent(leader, voter) ? -(long)ShortageOf(leader, voter) : 0);
        return new DiskVerdict(node.Options.NodeOf(shortest), (DiskShortage)(-ofMajority));
    }

    private DiskReport? ReportOf(NodeId replica) =>
        node.Reports.Of(node.Options.NodeOf(replica)) is ({ Disk: { } disk }, var timestamp)
        && node.Time.GetElapsedTime(timestamp) < RoundsOfReport * node.Reports.Interval
            ? disk
            : null;

    private DiskShortage ShortageOf(Raft leader, NodeId voter) =>
        voter == leader.Id ? own.Shortage : ReportOf(voter)?.Shortage ?? DiskShortage.None;

    private long SurplusOf(Raft leader, NodeId voter) =>
        voter == leader.Id ? own.SurplusBytes : ReportOf(voter)?.SurplusBytes ?? DiskBalance.Unknown;

    private bool HasSpace(Raft leader, NodeId voter)
    {
        var account = node.Files.Account;
        var isOwn = voter == leader.Id;
        if (isOwn && account.IsAmple && node.Reports.Own.Disk is null or { Shortage: DiskShortage.None })
            return true;
        var surplusBytes = SurplusOf(leader, voter);
        var reportedBytes = isOwn ? _endedBytes : _endedAtReport.GetValueOrDefault(node.Options.NodeOf(voter));
        var bytesLeft = surplusBytes - (CopiesOfWrite * (_admittedBytes - reportedBytes));
        return bytesLeft > 0 || (surplusBytes > 0 && -bytesLeft < account.Balance.UnitBytes / OverdraftPart);
    }

    private void FollowLeader(GroupId group, IReplica replica) => replica.Disk.IsDispensable =
        replica.Raft.Leader != NodeId.None && ReportOf(replica.Raft.Leader)?.GroupsWithSpace.Contains(group) == true;

    private void HelpFollowers(GroupId group, IReplica leader)
    {
        foreach (var follower in leader.Raft.Followers.Where(each => leader.Raft.IsReceivingSnapshot(each.Id)))
        {
            if (ReportOf(follower.Id) is { } report && report.WaitingGroups.Contains(group))
                leader.Disk.OfferShorterSnapshot(follower.Id, report.RoomBytes);
        }
    }

    /// <summary>Finds the voter with the most space, if the others can go on for a while without this node.</summary>
    private NodeId? FindSuccessor(Raft leader)
    {
        var leastBytes = node.Files.Account.Balance.UnitBytes;
        var others = leader.Configuration.Voters
            .Where(voter => voter != leader.Id && IsPresent(leader, voter) && SurplusOf(leader, voter) > leastBytes)
            .ToList();
        return others.Count > 0 && IsMajority(leader, others.Contains)
            ? others.MaxBy(voter => SurplusOf(leader, voter))
            : null;
    }
}

/// <summary>Why a group may not grow.</summary>
/// <param name="Member">The node that is shortest of space.</param>
/// <param name="Shortage">
/// The shortage that no majority escapes. It is none if the next reports, or an absent voter, may bring space.
/// </param>
internal readonly record struct DiskVerdict(NodeId Member, DiskShortage Shortage);
