using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;
using static RaftKv.Server.VoterPresence;

namespace RaftKv.Server;

/// <summary>
/// Judges the disks of a group's voters for its leader. A group goes on while a majority has space, so one full disk of
/// three stops nothing. A voter that reports nothing counts as having space.
/// </summary>
internal sealed class VoterDisks(
    IReadOnlyDictionary<GroupId, IReplica> groups, Func<NodeId, NodeId> nodeOf, DiskAccount account, DiskMonitor own,
    NodeColumns nodes)
{
    /// <summary>A write takes space in the log, in the next snapshot, and perhaps in a scratch file.</summary>
    private const int CopiesOfWrite = 3;

    /// <summary>Writes may overdraw a surplus by this part of a unit, so that its last bytes take no rounds.</summary>
    private const int OverdraftPart = 4;

    /// <summary>A follower that answers for so many rounds without a report will send none.</summary>
    private const int RoundsForFirstReport = 3;

    /// <summary>Writes wait for a silent voter for as many election timeouts as for a shortage.</summary>
    private const int TimeoutsOfAbsence = DiskMonitor.SteadyRounds;

    /// <summary>A leader that cannot commit waits longer, because perhaps only it cannot reach that voter.</summary>
    private const int TimeoutsOfAbsenceInStall = 3 * TimeoutsOfAbsence;

    private static readonly DiskReport _enough = new(DiskBalance.Unknown, DiskShortage.None);

    private static readonly DiskReport _lost = new(0, DiskShortage.Lasting)
    {
        LackingBytes = DiskBalance.Unknown,
        Log = LogShortage.Full,
    };

    /// <summary>The bytes of all writes that this node has admitted.</summary>
    private long _admittedBytes;

    /// <summary>The part of those that has its outcome.</summary>
    public long EndedBytes { get; private set; }

    /// <summary>The shortage in the last report of this node; <see langword="null"/> if it sends none.</summary>
    public DiskShortage? Reported { get; set; }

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
        foreach (var (group, replica) in groups)
        {
            var leader = replica.Raft.Leader;
            replica.Disk.IsDispensable =
                leader != NodeId.None && ReportOf(leader)?.GroupsWithSpace.Contains(group) == true;
        }
    }

    /// <summary>Says whether the group of a leader may grow.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="awaitsStuck">Whether the space of a stuck voter counts.</param>
    /// <returns><see langword="null"/> if it may. Otherwise the voter that is shortest of space.</returns>
    public DiskVerdict? Judge(Raft leader, bool awaitsStuck = true)
    {
        NodeId? shortest = null;
        foreach (var member in leader.Configuration.Members)
        {
            if (member.Role != MemberRole.Learner && !HasSpace(leader, member.Id)
                && (shortest is not { } other || ShortageOf(leader, member.Id) > ShortageOf(leader, other)))
                shortest = member.Id;
        }

        return shortest is { } voter ? JudgeShortage(leader, voter, awaitsStuck) : null;
    }

    /// <summary>
    /// Whether a learner has no room for the leader's snapshot, or would stop the growth as a voter. A store that is
    /// full on its leader, too, must still be able to replace a member, by one that is not much fuller.
    /// </summary>
    public bool IsTooFullForVote(GroupId group, NodeId learner) => ReportOf(learner) is { } report
        && (report.WaitingGroups.Contains(group)
            || (report.Shortage != DiskShortage.None && (own.Shortage == DiskShortage.None
                || report.SurplusBytes < own.SurplusBytes - account.Balance.ReserveBytes)));

    /// <summary>The surplus that a majority of the voters has at least.</summary>
    public long SurplusOfMajority(Raft leader) => leader.Configuration.Reached(voter => SurplusOf(leader, voter));

    /// <summary>Whether the node of another replica reports a shortage that it cannot end by itself.</summary>
    public bool LacksSpace(NodeId replica) => ReportOf(replica)?.Shortage >= DiskShortage.Recent;

    /// <summary>The last report of another replica's node; <see langword="null"/> if there is no recent one.</summary>
    public DiskReport? ReportOf(NodeId replica) => nodes.Disk[replica]?.Value.Report;

    /// <summary>Whether a leader can commit no command, because it needs a full log in place of a silent one.</summary>
    public bool NeedsSilentVoter(Raft leader) =>
        leader.Configuration.Voters.Any(voter => ReportOf(voter)?.Log == LogShortage.Full)
        && leader.Configuration.Voters.Any(voter => !WasHeard(leader, voter, timeouts: 1)) && !CanCommit(leader);

    /// <summary>Whether a replica leads a group in which a present majority has space.</summary>
    public bool LeadsWithSpace(IReplica replica, bool hasOwnSpace) =>
        replica is { IsStopped: false, Raft: { Role: Role.Leader } raft }
        && IsMajority(raft, voter => voter == raft.Id ? hasOwnSpace : IsPresent(raft, voter) && !LacksSpace(voter));

    /// <summary>The same for any replica. A follower knows it from its leader's report.</summary>
    public bool HasMajorityWithSpace(IReplica replica, bool hasOwnSpace) =>
        replica.Raft.Role == Role.Leader ? LeadsWithSpace(replica, hasOwnSpace) : replica.Disk.IsDispensable;

    /// <summary>The most bytes that a voter lacks for good, if no majority of a replica's group has space.</summary>
    public long? LackOfGroup(IReplica replica)
    {
        var raft = replica.Raft;
        var lackingBytes = raft.Configuration.Voters.Select(voter => ShortReportOf(raft, voter))
            .Max(report => report is { Shortage: DiskShortage.Lasting } ? report.LackingBytes : (long?)null);
        return lackingBytes is null || HasMajorityWithSpace(replica, own.Shortage < DiskShortage.Recent)
            ? null
            : lackingBytes;
    }

    /// <summary>Does what a leader can for members without space, itself included.</summary>
    public void EndRound()
    {
        FollowLeaders();
        if (!account.IsAmple)
            CountUnreportedRounds();
        foreach (var (group, replica) in groups.OrderBy(each => each.Key))
        {
            if (replica.IsStopped || replica.Raft.Role != Role.Leader)
                continue;
            HelpFollowers(group, replica);
            if (own.Shortage >= DiskShortage.Recent && IsMajority(replica.Raft, DoesBetter))
                replica.Leadership.TryHandOver(HandOverCause.ShortDisk, DoesBetter);

            // A leader with a full log takes no deletion either, so any log with room is better.
            bool DoesBetter(NodeId voter) => HasAnswered(replica.Raft, voter) && IsPresent(replica.Raft, voter)
                && (SurplusOf(replica.Raft, voter) > account.Balance.UnitBytes
                    || (own.IsLogFull && ReportOf(voter)?.Log < LogShortage.Full));
        }
    }

    /// <summary>Whether a voter is known to run. A new leader takes each one for present at first.</summary>
    private static bool HasAnswered(Raft leader, NodeId voter) =>
        leader.Followers.Any(each => each.Id == voter && each.Round > 0);

    /// <summary>The surplus of a voter that is catching up says nothing about the data that it still lacks.</summary>
    private static bool IsLevel(Raft leader, NodeId voter) =>
        voter == leader.Id || (HasAnswered(leader, voter) && !leader.IsReceivingSnapshot(voter));

    private DiskVerdict? JudgeShortage(Raft leader, NodeId shortest, bool awaitsStuck)
    {
        if (IsMajority(leader, voter => IsPresent(leader, voter) && HasSpace(leader, voter) && IsLevel(leader, voter)))
            return null;
        var canCommit = CanCommit(leader);
        var absence = canCommit ? TimeoutsOfAbsence : TimeoutsOfAbsenceInStall;
        var disks = leader.Configuration.Members
            .ToDictionary(member => member.Id, each => DiskOf(leader, each.Id, absence, awaitsStuck));
        // More space would not help a group whose majority is down, so its clients must not be told to make some.
        if (!IsMajority(leader, voter => !ReferenceEquals(disks[voter], _lost)))
            return new DiskVerdict(nodeOf(shortest), DiskShortage.None, LackingBytes: 0, LogShortage.None);
        // Each entry needs the leader's own log, whichever majority stores it.
        var ownLog = DiskOf(leader, leader.Id, absence, awaitsStuck).Log;
        var log = (LogShortage)Math.Max(OfMajority(voter => (long)disks[voter].Log), (long)ownLog);
        // A voter that may soon come back still stores no refusal now.
        var canLogRefusal = log == LogShortage.None
            && IsMajority(leader, voter => IsPresent(leader, voter) && disks[voter].Log == LogShortage.None);
        return new DiskVerdict(
            nodeOf(shortest), (DiskShortage)OfMajority(voter => (long)disks[voter].Shortage),
            OfMajority(voter => disks[voter].LackingBytes), log, canLogRefusal, canCommit);

        long OfMajority(Func<NodeId, long> lackOf) => -leader.Configuration.Reached(voter => -lackOf(voter));
    }

    private bool CanCommit(Raft leader) =>
        IsMajority(leader, voter => IsPresent(leader, voter) && ShortReportOf(leader, voter)?.Log != LogShortage.Full);

    /// <summary>
    /// The shortage of a voter, for a verdict. One that is silent may soon come back with space. After that, it is as
    /// good as a disk without any. One that is stuck goes on reporting, and writes wait for it if it has space.
    /// </summary>
    private DiskReport DiskOf(Raft leader, NodeId voter, int absence, bool awaitsStuck) => ShortReportOf(leader, voter)
        ?? (WasHeard(leader, voter, absence) && (awaitsStuck || !IsStuck(leader, voter)) ? _enough : _lost);

    /// <summary>The report of any member, this one included; <see langword="null"/> without a shortage.</summary>
    private DiskReport? ShortReportOf(Raft raft, NodeId member) =>
        ShortageOf(raft, member) == DiskShortage.None ? null : member == raft.Id ? own.Report() : ReportOf(member);

    private DiskShortage ShortageOf(Raft raft, NodeId voter) =>
        voter == raft.Id ? own.Shortage : ReportOf(voter)?.Shortage ?? DiskShortage.None;

    private long SurplusOf(Raft leader, NodeId voter) =>
        voter == leader.Id ? own.SurplusBytes : ReportOf(voter)?.SurplusBytes ?? DiskBalance.Unknown;

    private bool HasSpace(Raft leader, NodeId voter)
    {
        if (voter != leader.Id)
        {
            return nodes.Disk[voter]?.Value is { } received
                ? Covers(received.Report.SurplusBytes, received.EndedBytes)
                : SeemsToHaveSpace(voter);
        }

        var isAmple = account.IsAmple && Reported is null or DiskShortage.None;
        return isAmple || Covers(own.SurplusBytes, EndedBytes);
    }

    /// <summary>
    /// A new leader has no report of its followers yet. Until those come, it assumes that a follower has a disk like
    /// its own, with more log on it.
    /// </summary>
    private bool SeemsToHaveSpace(NodeId voter)
    {
        if (account.IsAmple || nodes.RoundsWithoutDisk[voter]?.Value >= RoundsForFirstReport)
            return true;
        var balance = account.Balance;
        return Covers(own.SurplusBytes - balance.ReserveBytes - balance.MarginBytes, EndedBytes);
    }

    private void CountUnreportedRounds()
    {
        var unreported =
            from replica in groups.Values
            where !replica.IsStopped && replica.Raft.Role == Role.Leader
            from follower in replica.Raft.Followers
            where ReportOf(follower.Id) is null && IsPresent(replica.Raft, follower.Id)
            select nodeOf(follower.Id);
        var counted = unreported.Distinct().Select(each => (each, nodes.RoundsWithoutDisk[each]?.Value ?? 0)).ToArray();
        nodes.RoundsWithoutDisk.Clear();
        foreach (var (node, rounds) in counted)
            nodes.RoundsWithoutDisk.Note(node, rounds + 1);
    }

    /// <summary>Whether a surplus is left after the writes that were admitted since it was measured.</summary>
    private bool Covers(long surplusBytes, long countedBytes)
    {
        var bytesLeft = surplusBytes - (CopiesOfWrite * (_admittedBytes - countedBytes));
        return bytesLeft > 0 || (surplusBytes > 0 && -bytesLeft < account.Balance.UnitBytes / OverdraftPart);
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
}
