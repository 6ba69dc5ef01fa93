using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Says which voters may succeed a leader, and which is the best. It depends only on its arguments.</summary>
internal static class SuccessorPolicy
{
    /// <summary>Chooses the best of the fit voters, or none. Without a cause, the leader goes in any case.</summary>
    public static NodeId Choose(IEnumerable<VoterFacts> voters, HandOverCause? cause, bool leaderDiffers = false) =>
        voters.Where(voter => cause is not { } why || IsFit(voter, why, leaderDiffers)).MaxBy(RankOf)?.Id
        ?? NodeId.None;

    /// <summary>Whether a voter would take over, and is not known to hand back.</summary>
    public static bool IsFit(VoterFacts voter, HandOverCause cause, bool leaderDiffers)
    {
        var isUrgent = cause is not (HandOverCause.Imbalance or HandOverCause.AppliesSlowly);
        // Each command waits while such a leader hands over, so it does that only to a voter that is ready.
        var needsReady = cause is HandOverCause.Imbalance or HandOverCause.MachineWaits;
        return voter is { HasAnswered: true, Silence: < 1, Condition: not MemberCondition.Stuck }
            && (!needsReady || voter is { Condition: MemberCondition.Current, HasCommittedEntries: true })
            && (isUrgent || voter.Disk?.Shortage is null or DiskShortage.None)
            && (!voter.Differs || leaderDiffers)
            && (isUrgent ? voter.IsPauseOver.IfUrgent : voter.IsPauseOver.Otherwise);
    }

    /// <summary>
    /// Ranks first by whether a voter would serve, then by whether it would stay, and then by its speed. One that
    /// answers late may be too far from the others. One that reports no disk comes after those known to have space.
    /// </summary>
    private static IComparable RankOf(VoterFacts voter) => (
        IsThere: voter.IsReachable && (voter.AnswersInTime || voter.Silence < 0.5),
        IsSound: !voter.Differs,
        IsCurrent: voter.Condition == MemberCondition.Current,
        HasRoom: !(voter.Disk?.Shortage >= DiskShortage.Recent) && !voter.IsShortOfMemory,
        FewFailures: -voter.Failures,
        ReportsDisk: voter.Disk is not null,
        IsNear: voter.AnswersInTime,
        IsLevel: voter.HasCommittedEntries,
        Surplus: voter.Disk?.SurplusBytes ?? 0,
        LogLength: voter.Match);
}

/// <summary>The facts about a voter, from the core and from the <see cref="MemberTable"/>.</summary>
/// <param name="Id">The voter.</param>
/// <param name="HasAnswered">Whether it has answered this leader.</param>
/// <param name="Silence">The time since its last answer, in election timeouts.</param>
/// <param name="IsReachable">Whether the link to it works.</param>
/// <param name="AnswersInTime">Whether its answers are as quick as the core expects.</param>
/// <param name="Condition">Whether it keeps up.</param>
/// <param name="Match">Its last entry.</param>
/// <param name="HasCommittedEntries">Whether it has all of those.</param>
/// <param name="Disk">Its last report on its disk.</param>
/// <param name="IsShortOfMemory">Whether the state can hardly grow there.</param>
/// <param name="Differs">Whether its class differs, so that it answers nobody.</param>
/// <param name="Failures">The recent hand-overs to it that have failed.</param>
/// <param name="IsPauseOver">Whether the <see cref="HandOverPause"/> after those has ended.</param>
internal sealed record VoterFacts(
    NodeId Id, bool HasAnswered, double Silence, bool IsReachable, bool AnswersInTime, MemberCondition Condition,
    LogIndex Match, bool HasCommittedEntries, DiskReport? Disk, bool IsShortOfMemory, bool Differs, int Failures,
    (bool IfUrgent, bool Otherwise) IsPauseOver);
