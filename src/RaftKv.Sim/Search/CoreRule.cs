namespace RaftKv.Sim.Search;

/// <summary>
/// The rules that the core adds to the dissertation, as far as the search can see them at work.
/// <c>Consensus/README.md</c> has their arguments.
/// </summary>
internal enum CoreRule
{
    BlankVoterStaysOut,
    LearnerRefilled,
    DemotedVoterRefilled,
    LearnerStands,
    LearnerLeads,
    PromiseKept,
    FailoverAfterRefusal,
    OnlyVoterStands,
    StalledLeaderLeft,
    StalledLeaderLeftUnderPromise,
    LateVoteCounts,
    PreVoteWaitsForFlush,
    DeposedLeaderNamesSuccessor,
    HeartbeatSkipsFlush,
    ReadReplyCommits,
    EntriesFromSpill,
    LowPriorityStands,
    OutrunCandidateRetries,
    SlowCandidateYields,
    HangingDiskHandsOver,
    BusyLinkCounts,
    PauseRestartsTimeouts,
    LoneLeaderEndsTransfer,
    RefusedLeaderYields,
    ChangeNeedsMajority,
    StuckVoterIsAbsent,
    PromotionWaits,

    /// <summary>No rule, but what the rules of elections are for: a commit after a server has died for good.</summary>
    MinorityDead,
}

/// <summary>The words for the rules.</summary>
internal static class CoreRuleNames
{
    extension(CoreRule rule)
    {
        public string Description => rule switch
        {
            CoreRule.BlankVoterStaysOut => "a blank server gives no vote",
            CoreRule.LearnerRefilled => "a wiped learner is refilled",
            CoreRule.DemotedVoterRefilled => "a demoted voter is refilled",
            CoreRule.LearnerStands => "a learner stands",
            CoreRule.LearnerLeads => "a learner leads",
            CoreRule.PromiseKept => "a promise keeps a server from voting",
            CoreRule.FailoverAfterRefusal => "a refused connection begins a failover",
            CoreRule.OnlyVoterStands => "the only voter does not wait",
            CoreRule.StalledLeaderLeft => "a follower leaves a stalled leader",
            CoreRule.StalledLeaderLeftUnderPromise => "it does so while its promise runs",
            CoreRule.LateVoteCounts => "a late vote counts",
            CoreRule.PreVoteWaitsForFlush => "a pre-vote waits for a flushed vote",
            CoreRule.DeposedLeaderNamesSuccessor => "a deposed leader names a successor",
            CoreRule.HeartbeatSkipsFlush => "a heartbeat skips the flush",
            CoreRule.ReadReplyCommits => "the reply to a read commits",
            CoreRule.EntriesFromSpill => "entries come from a spill",
            CoreRule.LowPriorityStands => "a server of low priority stands",
            CoreRule.OutrunCandidateRetries => "an outrun candidate tries again soon",
            CoreRule.SlowCandidateYields => "a candidate with a slow disk yields to a rival",
            CoreRule.HangingDiskHandsOver => "a leader with a hanging disk hands over",
            CoreRule.BusyLinkCounts => "a busy link counts as contact",
            CoreRule.PauseRestartsTimeouts => "a pause restarts the timeouts",
            CoreRule.LoneLeaderEndsTransfer => "a leader that is left alone ends its transfer",
            CoreRule.RefusedLeaderYields => "a leader with an unreadable entry lets the others stand first",
            CoreRule.ChangeNeedsMajority => "a change waits for a majority that answers",
            CoreRule.StuckVoterIsAbsent => "a change does not count on a voter that stores nothing",
            CoreRule.PromotionWaits => "a promotion waits for its learner",
            CoreRule.MinorityDead => "the others commit while a minority is dead",
        };
    }
}
