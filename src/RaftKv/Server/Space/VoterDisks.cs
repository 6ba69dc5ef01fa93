using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Judges the disks of a group's voters for its leader. A group goes on while a majority has space, so one full disk of
/// three stops nothing. A voter that reports nothing counts as having space.
/// </summary>
internal sealed class VoterDisks(
    IReadOnlyDictionary<GroupId, IReplica> groups, Func<NodeId, NodeId> nodeOf, DiskAccount account, DiskMonitor own,
    DiskReports reports)
{
    /// <summary>A write takes space in the log, in the next snapshot, and perhaps in a scratch file.</summary>
    private const int CopiesOfWrite = 3;

    /// <summary>Writes may overdraw a surplus by this part of a unit, so that its last bytes take no rounds.</summary>
    private const int OverdraftPart = 4;

    private const int RoundsBetweenHandOvers = 3;

    /// <summary>A follower that answers for so many rounds without a report will send none.</summary>
    private const int RoundsForFirstReport = 3;

    /// <summary>Writes wait for a silent voter for as many election timeouts as for a shortage.</summary>
    private const int TimeoutsOfAbsence = DiskMonitor.SteadyRounds;

    /// <summary>Followers usually replace a leader that commits nothing within this many rounds, if they can.</summary>
    private const int RoundsToReplaceLeader = 8;

    private static readonly DiskReport _enough = new(DiskBalance.Unknown, DiskShortage.None);

    private static readonly DiskReport _lost = new(0, DiskShortage.Lasting)
    {
        LackingBytes = DiskBalance.Unknown,
        Log = LogShortage.Full,
    };

    /// <summary>How often this node has handed over to each voter in vain during its present shortage.</summary>
    private readonly Dictionary<(GroupId Group, NodeId Voter), int> _handOvers = [];

    /// <summary>The last term of each group meanwhile, and the rounds for which it has had a leader.</summary>
    private readonly Dictionary<GroupId, (Term Term, int Rounds)> _terms = [];

    private int _roundsUntilHandOver;

    /// <summary>The rounds for which each follower has answered without a report.</summary>
    private Dictionary<NodeId, int> _unreportedRounds = [];

    /// <summary>The replicas with uncommitted entries, and the rounds for which they have committed nothing.</summary>
    private Dictionary<Raft, (LogIndex Commit, int Rounds)> _stalls = [];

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

    /// <summary>The same for any shortage. A full node reports that it reclaims space whenever it tries to.</summary>
    public bool IsShort(NodeId replica) => ReportOf(replica)?.Shortage > DiskShortage.None;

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
        CountStalls();
        _roundsUntilHandOver = Math.Max(0, _roundsUntilHandOver - 1);
        if (own.Shortage == DiskShortage.None)
        {
            _handOvers.Clear();
            _terms.Clear();
        }

        var handsOver = _roundsUntilHandOver == 0 && own.Shortage >= DiskShortage.Recent;
        foreach (var (group, replica) in groups.OrderBy(each => each.Key))
        {
            ForgetHandOversToSteadyLeader(group, replica.Raft);
            if (replica.IsStopped || replica.Raft.Role != Role.Leader)
                continue;
            HelpFollowers(group, replica);
            if (handsOver && FindSuccessor(group, replica.Raft) is { } successor)
            {
                _handOvers[(group, successor)] = HandOversTo(group, successor) + 1;
                _roundsUntilHandOver = RoundsBetweenHandOvers;
                _ = replica.TransferAsync(successor);
            }
        }
    }

    private static bool IsMajority(Raft raft, Func<NodeId, bool> counts) =>
        raft.Configuration.Reached(voter => counts(voter) ? 1 : 0) > 0;

    /// <summary>Whether a voter helps to commit. The condition does not cover one that is silent.</summary>
    private static bool IsPresent(Raft leader, NodeId voter) =>
        WasHeard(leader, voter, timeouts: 1) && !IsStuck(leader, voter);

    private static bool IsStuck(Raft leader, NodeId voter) =>
        leader.Followers.Any(each => each.Id == voter && leader.ConditionOf(each) == MemberCondition.Stuck);

    /// <summary>Whether a voter has answered within so many election timeouts.</summary>
    private static bool WasHeard(Raft leader, NodeId voter, int timeouts)
    {
        var since = leader.Now - (timeouts * leader.Options.ElectionTimeout.Ticks);
        return voter == leader.Id || leader.Followers.Any(each => each.Id == voter && each.AnsweredAt > since);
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
        // Followers leave a leader only if it has entries that it cannot commit. A refusal would keep it in office.
        if (MayBeCutOffFromSpace(leader))
            return null;
        var disks = leader.Configuration.Members
            .ToDictionary(member => member.Id, each => DiskOf(leader, each.Id, awaitsStuck));
        // More space would not help a group whose majority is down, so its clients must not be told to make some.
        if (!IsMajority(leader, voter => !ReferenceEquals(disks[voter], _lost)))
            return new DiskVerdict(nodeOf(shortest), DiskShortage.None, LackingBytes: 0, LogShortage.None);
        // Each entry needs the leader's own log, whichever majority stores it.
        var ownLog = DiskOf(leader, leader.Id, awaitsStuck).Log;
        var log = (LogShortage)Math.Max(OfMajority(voter => (long)disks[voter].Log), (long)ownLog);
        // A voter that may soon come back still stores no refusal now.
        var canLogRefusal = log == LogShortage.None
            && IsMajority(leader, voter => IsPresent(leader, voter) && disks[voter].Log == LogShortage.None);
        var canCommit = IsMajority(leader, voter => IsPresent(leader, voter) && disks[voter].Log != LogShortage.Full);
        return new DiskVerdict(
            nodeOf(shortest), (DiskShortage)OfMajority(voter => (long)disks[voter].Shortage),
            OfMajority(voter => disks[voter].LackingBytes), log, canLogRefusal, canCommit);

        long OfMajority(Func<NodeId, long> lackOf) => -leader.Configuration.Reached(voter => -lackOf(voter));
    }

    /// <summary>
    /// Whether a leader with space can commit nothing, while the other voters with space would be a majority. Perhaps
    /// only this leader cannot reach them. If no other leader comes, they are down.
    /// </summary>
    private bool MayBeCutOffFromSpace(Raft leader) => HasSpace(leader, leader.Id)
        && _stalls.GetValueOrDefault(leader).Rounds < RoundsToReplaceLeader
        && IsMajority(leader, voter => voter != leader.Id && HasSpace(leader, voter))
        && !IsMajority(leader, voter => IsPresent(leader, voter) && ReportOf(voter)?.Log != LogShortage.Full);

    /// <summary>
    /// The shortage of a voter, for a verdict. One that is silent may soon come back with space. After that, it is as
    /// good as a disk without any. One that is stuck goes on reporting, and writes wait for it if it has space.
    /// </summary>
    private DiskReport DiskOf(Raft leader, NodeId voter, bool awaitsStuck) => ShortReportOf(leader, voter)
        ?? (WasHeard(leader, voter, TimeoutsOfAbsence) && (awaitsStuck || !IsStuck(leader, voter)) ? _enough : _lost);

    /// <summary>The report of any member, this one included; <see langword="null"/> without a shortage.</summary>
    private DiskReport? ShortReportOf(Raft raft, NodeId member) =>
        ShortageOf(raft, member) == DiskShortage.None ? null : member == raft.Id ? own.Report() : ReportOf(member);

    private DiskReport? ReportOf(NodeId replica) => reports.Of(nodeOf(replica))?.Report;

    private DiskShortage ShortageOf(Raft raft, NodeId voter) =>
        voter == raft.Id ? own.Shortage : ReportOf(voter)?.Shortage ?? DiskShortage.None;

    private long SurplusOf(Raft leader, NodeId voter) =>
        voter == leader.Id ? own.SurplusBytes : ReportOf(voter)?.SurplusBytes ?? DiskBalance.Unknown;

    private bool HasSpace(Raft leader, NodeId voter)
    {
        if (voter != leader.Id)
        {
            return reports.Of(nodeOf(voter)) is { } received
                ? Covers(received.Report.SurplusBytes, received.EndedBytes)
                : SeemsToHaveSpace(voter);
        }

        var isAmple = account.IsAmple && reports.Reported is null or DiskShortage.None;
        return isAmple || Covers(own.SurplusBytes, EndedBytes);
    }

    /// <summary>
    /// A new leader has no report of its followers yet. Until those come, it assumes that a follower has a disk like
    /// its own, with more log on it.
    /// </summary>
    private bool SeemsToHaveSpace(NodeId voter)
    {
        if (account.IsAmple || _unreportedRounds.GetValueOrDefault(nodeOf(voter)) >= RoundsForFirstReport)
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
        _unreportedRounds = unreported.Distinct()
            .ToDictionary(each => each, each => _unreportedRounds.GetValueOrDefault(each) + 1);
    }

    private void CountStalls()
    {
        var stalled = groups.Values.Select(replica => replica.Raft).Where(raft => raft.LastIndex > raft.CommitIndex);
        _stalls = stalled.ToDictionary(raft => raft, raft => (raft.CommitIndex, RoundsOf(raft) + 1));

        int RoundsOf(Raft raft) =>
            _stalls.TryGetValue(raft, out var stall) && stall.Commit == raft.CommitIndex ? stall.Rounds : 0;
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

    /// <summary>A successor that applies too slowly is elected, too, but soon hands the leadership back.</summary>
    private void ForgetHandOversToSteadyLeader(GroupId group, Raft raft)
    {
        if (HandOversTo(group, raft.Leader) == 0)
            return;
        var rounds = _terms.TryGetValue(group, out var last) && last.Term == raft.Term ? last.Rounds + 1 : 1;
        _terms[group] = (raft.Term, rounds);
        if (rounds >= RoundsToReplaceLeader)
            _handOvers.Remove((group, raft.Leader));
    }

    private int HandOversTo(GroupId group, NodeId voter) => _handOvers.GetValueOrDefault((group, voter));

    /// <summary>Finds the current voter with the most space, if the others can go on without this node.</summary>
    /// <remarks>
    /// One that reports nothing comes last. One that answers
    /// late may be too far from the others to keep the leadership. Only this leader's links are known, so the voters
    /// take turns if a successor is not elected, or does not stay.
    /// </remarks>
    private NodeId? FindSuccessor(GroupId group, Raft leader)
    {
        var leastBytes = account.Balance.UnitBytes;
        var others = leader.Configuration.Voters
            .Where(voter => HasAnswered(leader, voter) && IsPresent(leader, voter) && DoesBetter(voter))
            .ToList();
        return others.Count > 0 && IsMajority(leader, others.Contains) ? others.MaxBy(RankOf) : null;

        (int, bool, bool, bool, long) RankOf(NodeId voter) => (
            -HandOversTo(group, voter), IsCurrent(voter), ReportOf(voter) is not null, AnswersInTime(voter),
            ReportOf(voter)?.SurplusBytes ?? 0);

        // A leader with a full log takes no deletion either, so any log with room is better.
        bool DoesBetter(NodeId voter) =>
            SurplusOf(leader, voter) > leastBytes || (own.IsLogFull && ReportOf(voter)?.Log < LogShortage.Full);

        bool IsCurrent(NodeId voter) =>
            leader.Followers.Any(each => each.Id == voter && leader.ConditionOf(each) == MemberCondition.Current);

        bool AnswersInTime(NodeId voter) =>
            leader.Followers.Any(each => each.Id == voter && leader.AnswersInTime(each));
    }
}

/// <summary>Why a group may not grow.</summary>
/// <param name="Member">The node that is shortest of space.</param>
/// <param name="Shortage">
/// The shortage that no majority escapes. It is none if the next reports, or an absent voter, may bring space.
/// </param>
/// <param name="LackingBytes">By how much the states must shrink, so that a majority gets space.</param>
/// <param name="Log">The shortage of the logs that no majority escapes.</param>
/// <param name="CanLogRefusal">Whether a majority answers now, and has room in its logs for a refusal.</param>
/// <param name="CanCommit">Whether a majority answers now, and has logs that are not full.</param>
internal readonly record struct DiskVerdict(
    NodeId Member, DiskShortage Shortage, long LackingBytes, LogShortage Log, bool CanLogRefusal = false,
    bool CanCommit = false);
