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

    private const int RoundsBetweenHandOvers = 3;

    /// <summary>A follower that answers for so many rounds without a report will send none.</summary>
    private const int RoundsForFirstReport = 3;

    private int _roundsUntilHandOver;

    /// <summary>The rounds for which each follower has answered without a report.</summary>
    private Dictionary<NodeId, int> _unreportedRounds = [];

    /// <summary>The bytes of all writes that this node has admitted.</summary>
    private long _admittedBytes;

    /// <summary>The part of those that has its outcome.</summary>
    public long EndedBytes { get; private set; }

    /// <summary>Counts a write from its proposal on, because no report has it yet.</summary>
    public void Admit(long bytes)
    {
        _admittedBytes += bytes;
        // The write may use up space that a deletion has freed since the last round.
        if (own.IsAboutToLast)
            own.TryEndShortage();
    }

    /// <summary>Notes that such a write has its outcome.</summary>
    public void End(long bytes) => EndedBytes += bytes;

    /// <summary>Tells each replica whether its leader needs it, by that leader's last report.</summary>
    public void FollowLeaders()
    {
        foreach (var group in node.Groups)
        {
            var replica = node.Find(group)!;
            var leader = replica.Raft.Leader;
            replica.Disk.IsDispensable =
                leader != NodeId.None && ReportOf(leader)?.GroupsWithSpace.Contains(group) == true;
        }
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

    /// <summary>
    /// Whether a learner has no room for the leader's snapshot, or would stop the growth as a voter. A store that is
    /// full on its leader, too, must still be able to replace a member.
    /// </summary>
    public bool IsTooFullForVote(GroupId group, NodeId learner) => ReportOf(learner) is { } report
        && (report.WaitingGroups.Contains(group)
            || (report.Shortage != DiskShortage.None && own.Shortage == DiskShortage.None));

    /// <summary>The surplus that a majority of the voters has at least.</summary>
    public long SurplusOfMajority(Raft leader) => leader.Configuration.Reached(voter => SurplusOf(leader, voter));

    /// <summary>Whether the node of another replica reports a shortage that it cannot end by itself.</summary>
    public bool LacksSpace(NodeId replica) => ReportOf(replica)?.Shortage >= DiskShortage.Recent;

    /// <summary>The same for any shortage. A full node reports that it reclaims space whenever it tries to.</summary>
    public bool IsShort(NodeId replica) => ReportOf(replica)?.Shortage > DiskShortage.None;

    /// <summary>Whether a replica leads a group in which a present majority has space.</summary>
    public bool LeadsWithSpace(IReplica replica, bool hasOwnSpace) =>
        replica is { IsStopped: false, Raft: { Role: Role.Leader } raft }
        && IsMajority(raft, voter => voter == raft.Id ? hasOwnSpace : IsPresent(raft, voter) && !LacksSpace(voter));

    /// <summary>Does what a leader can for members without space, itself included.</summary>
    public void EndRound()
    {
        FollowLeaders();
        if (!node.Files.Account.IsAmple)
            CountUnreportedRounds();
        _roundsUntilHandOver = Math.Max(0, _roundsUntilHandOver - 1);
        var handsOver = _roundsUntilHandOver == 0 && own.Shortage >= DiskShortage.Recent;
        foreach (var group in node.Groups)
        {
            var replica = node.Find(group)!;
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

    /// <summary>The surplus of a voter that is catching up says nothing about the data that it still lacks.</summary>
    private static bool IsLevel(Raft leader, NodeId voter) => voter == leader.Id || !leader.IsReceivingSnapshot(voter);

    /// <summary>
    /// An absent voter may come back with space, so it makes no shortage last once its last report has expired. A voter
    /// whose log waits for space is absent, too, but goes on reporting.
    /// </summary>
    private DiskVerdict? JudgeShortage(Raft leader, NodeId shortest)
    {
        if (IsMajority(leader, voter => IsPresent(leader, voter) && HasSpace(leader, voter) && IsLevel(leader, voter)))
            return null;
        var ofMajority = leader.Configuration.Reached(voter => -(long)ShortageOf(leader, voter));
        return new DiskVerdict(node.Options.NodeOf(shortest), (DiskShortage)(-ofMajority));
    }

    private DiskReport? ReportOf(NodeId replica) => node.Reports.Of(node.Options.NodeOf(replica))?.Report;

    private DiskShortage ShortageOf(Raft leader, NodeId voter) =>
        voter == leader.Id ? own.Shortage : ReportOf(voter)?.Shortage ?? DiskShortage.None;

    private long SurplusOf(Raft leader, NodeId voter) =>
        voter == leader.Id ? own.SurplusBytes : ReportOf(voter)?.SurplusBytes ?? DiskBalance.Unknown;

    private bool HasSpace(Raft leader, NodeId voter)
    {
        if (voter != leader.Id)
        {
            return node.Reports.Of(node.Options.NodeOf(voter)) is { } received
                ? Covers(received.Report.SurplusBytes, received.EndedBytes)
                : SeemsToHaveSpace(voter);
        }

        var isAmple = node.Files.Account.IsAmple && node.Reports.Reported is null or DiskShortage.None;
        return isAmple || Covers(own.SurplusBytes, EndedBytes);
    }

    /// <summary>
    /// A new leader has no report of its followers yet. Until those come, it assumes that a follower has a disk like
    /// its own, with more log on it.
    /// </summary>
    private bool SeemsToHaveSpace(NodeId voter)
    {
        var account = node.Files.Account;
        if (account.IsAmple || _unreportedRounds.GetValueOrDefault(node.Options.NodeOf(voter)) >= RoundsForFirstReport)
            return true;
        var balance = account.Balance;
        return Covers(own.SurplusBytes - balance.ReserveBytes - balance.MarginBytes, EndedBytes);
    }

    private void CountUnreportedRounds()
    {
        var unreported =
            from replica in node.Replicas
            where !replica.IsStopped && replica.Raft.Role == Role.Leader
            from follower in replica.Raft.Followers
            where ReportOf(follower.Id) is null && IsPresent(replica.Raft, follower.Id)
            select node.Options.NodeOf(follower.Id);
        _unreportedRounds = unreported.Distinct()
            .ToDictionary(each => each, each => _unreportedRounds.GetValueOrDefault(each) + 1);
    }

    /// <summary>Whether a surplus is left after the writes that were admitted since it was measured.</summary>
    private bool Covers(long surplusBytes, long countedBytes)
    {
        var bytesLeft = surplusBytes - (CopiesOfWrite * (_admittedBytes - countedBytes));
        return bytesLeft > 0 || (surplusBytes > 0 && -bytesLeft < node.Files.Account.Balance.UnitBytes / OverdraftPart);
    }

    private void HelpFollowers(GroupId group, IReplica leader)
    {
        foreach (var follower in leader.Raft.Followers)
        {
            if (ReportOf(follower.Id) is not { } report)
                continue;
            var isReceiving = leader.Raft.IsReceivingSnapshot(follower.Id);
            if (isReceiving && report.WaitingGroups.Contains(group))
                leader.Disk.OfferShorterSnapshot(follower.Id, report.RoomBytes);
            else if (!isReceiving && report.PausedGroups.Contains(group))
                leader.Disk.OfferSnapshotInsteadOfEntries(follower, report.RoomBytes);
        }
    }

    /// <summary>Finds the current voter with the most space, if the others can go on without this node.</summary>
    /// <remarks>One that reports nothing comes last. It may run an older release, which ends on a full disk.</remarks>
    private NodeId? FindSuccessor(Raft leader)
    {
        var leastBytes = node.Files.Account.Balance.UnitBytes;
        var others = leader.Configuration.Voters
            .Where(voter => voter != leader.Id && IsPresent(leader, voter) && SurplusOf(leader, voter) > leastBytes)
            .ToList();
        return others.Count > 0 && IsMajority(leader, others.Contains)
            ? others.MaxBy(voter => (IsCurrent(voter), ReportOf(voter)?.SurplusBytes ?? 0))
            : null;

        bool IsCurrent(NodeId voter) =>
            leader.Followers.Any(each => each.Id == voter && leader.ConditionOf(each) == MemberCondition.Current);
    }
}

/// <summary>Why a group may not grow.</summary>
/// <param name="Member">The node that is shortest of space.</param>
/// <param name="Shortage">
/// The shortage that no majority escapes. It is none if the next reports, or an absent voter, may bring space.
/// </param>
internal readonly record struct DiskVerdict(NodeId Member, DiskShortage Shortage);
