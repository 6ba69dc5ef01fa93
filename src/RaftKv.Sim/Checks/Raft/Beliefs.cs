using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks a core's beliefs about other servers after each turn, because a wrong one mostly heals before a client
/// sees it. <c>Checks/README.md</c> has a table of all beliefs.
/// </summary>
internal sealed class Beliefs(NodeViews nodes, ElectionSafety elections, CommittedLog committed)
{
    private readonly LeaderBeliefs _leaders = new(nodes);
    private readonly HashSet<(NodeId Candidate, NodeId Voter)> _preVotes = [];

    /// <summary>Each server that a leader has told to take over, with the term of its election.</summary>
    private readonly HashSet<(NodeId Successor, Term Term)> _chosen = [];

    /// <summary>The last term that had a leader, and whether that leader takes leases.</summary>
    private (Term Term, NodeId Id, bool TakesLeases) _newestLeader;

    /// <summary>Notes what a message tells its receiver.</summary>
    public void Sending(NodeView node, Raft raft, in Message message)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote when message.Number != node.PreElection:
                node.PreElection = message.Number;
                ForgetPreVotesFor(node.Id);
                break;
            case MessageKind.PreVoteReply when message.PreVoteReply.Granted:
                _preVotes.Add((message.To, message.From));
                break;
            case MessageKind.TimeoutNow:
                node.HandedOver = message.Term;
                _chosen.Add((message.To, message.Term.Next));
                break;
            case MessageKind.RequestVote when message.RequestVote.IsTransfer:
                CheckChosen(node, message.Term);
                break;
            case MessageKind.AppendEntries:
                if (node.Sent.Term != message.Term || node.Sent.Round != message.AppendEntries.Round)
                    node.Sent = (message.Term, message.AppendEntries.Round, raft.Now);
                break;
            case MessageKind.AppendReply when message.AppendReply is { Round: > 0, IsBlank: false }:
                node.Promise = message.AppendReply.Promise;
                if (node.Answered.CompareTo((message.Term, message.AppendReply.Round)) < 0)
                    node.Answered = (message.Term, message.AppendReply.Round);
                break;
        }
    }

    public void Started(NodeView node)
    {
        node.PreElection = null;
        node.FollowedAt = long.MinValue;
        node.WaitsForDiskSince = long.MinValue;
        ForgetPreVotesFor(node.Id);
    }

    /// <summary>Checks a node that has finished a turn. Its view still has the term from before the turn.</summary>
    public void Observe(NodeView node, Raft raft)
    {
        CheckDiskDelay(node, raft);
        _leaders.Observe(node, raft);
        if (raft.Role == Role.Leader)
        {
            CheckLeases(raft);
            CheckHandover(node, raft);
            CheckRound(node, raft);
            CheckCommitIndex(raft);
            CheckFollowers(node, raft);
            return;
        }

        node.FollowedAt = raft.Now;
        CheckLeader(node, raft);
        if (raft.Role == Role.Candidate && raft.Term > node.Term && (raft.Options.PreVote || IsLearner(raft))
            && !_chosen.Contains((node.Id, raft.Term)))
            CheckPreVotes(node, raft);
        if (raft.IsReplacingLeader && _newestLeader.TakesLeases && node.Answered.Term == _newestLeader.Term)
            throw new InvariantViolationException("a fast failover breaks no lease",
                $"{node.Id} stops waiting for {_newestLeader.Id}, leader of term {_newestLeader.Term}, although it has "
                + "answered that leader, which takes leases");
    }

    /// <summary>
    /// Checks a node that has just committed entries for the first time. A log with a later term beats theirs in an
    /// election, so it must contain them (paper figure 8).
    /// </summary>
    public void Committed(NodeView node)
    {
        var index = committed.LastIndex;
        var term = committed.TermAt(index);
        foreach (var rival in nodes)
        {
            if (rival.TermAt(rival.LastIndex) > term && rival.TermAt(index) != term)
                throw new InvariantViolationException("no later log lacks a committed entry",
                    $"{node.Id} commits entry {index} of term {term}, but {rival.Id} lacks it and has an entry of term "
                    + $"{rival.TermAt(rival.LastIndex)}");
        }
    }

    /// <summary>A learner may have forgotten a term that it has led, so it needs pre-votes with any options.</summary>
    private static bool IsLearner(Raft raft) =>
        raft.ConfigurationIndex <= raft.CommitIndex && !raft.Configuration.IsVoter(raft.Id);

    private static void CheckDiskDelay(NodeView node, Raft raft)
    {
        var since = raft.Now - raft.DiskDelay(raft.Now);
        if (since < node.WaitsForDiskSince)
            throw new InvariantViolationException(ServerBeliefs.Truth,
                $"{node.Id} believes that it waits for a write from before the oldest one of its last turn");
        node.WaitsForDiskSince = since;
    }

    /// <summary>The message to the successor may arrive at any later time, and nobody then waits for a lease.</summary>
    private static void CheckHandover(NodeView node, Raft leader)
    {
        if (node.HandedOver == leader.Term && leader.HoldsLease(leader.Now))
            throw new InvariantViolationException("nobody is elected during a lease",
                $"{node.Id}, leader of term {leader.Term}, holds a lease, but has told a successor to stand");
    }

    private static void CheckRound(NodeView node, Raft leader)
    {
        var rounds = leader.Rounds;
        if (node.Sent.Term == leader.Term && node.Sent.Round == rounds.Confirmed && node.Sent.At < rounds.ConfirmedAt)
            throw new InvariantViolationException("a leader's view of its followers is true",
                $"{node.Id}, leader of term {leader.Term}, believes that a quorum heard it later than it sent round "
                + $"{rounds.Confirmed}");
    }

    /// <summary>Voters answer a chosen successor although they hear a leader, so the claim must be true.</summary>
    private void CheckChosen(NodeView candidate, Term term)
    {
        if (!_chosen.Contains((candidate.Id, term)))
            throw new InvariantViolationException("a candidate has the pre-votes of a quorum",
                $"{candidate.Id} stands for term {term} as the chosen successor, but no leader has told it to");
    }

    private void ForgetPreVotesFor(NodeId candidate) => _preVotes.RemoveWhere(vote => vote.Candidate == candidate);

    private void CheckLeases(Raft leader)
    {
        if (leader.Term == _newestLeader.Term)
            return;
        if (leader.Term > _newestLeader.Term)
            _newestLeader = (leader.Term, leader.Id, leader.Options.LeaseReads);
        foreach (var former in nodes)
        {
            if (former.Id != _newestLeader.Id && former.HoldsLease)
                throw new InvariantViolationException("nobody is elected during a lease",
                    $"{former.Id}, leader of term {former.Term}, holds a lease, but {_newestLeader.Id} leads term "
                    + $"{_newestLeader.Term}");
        }
    }

    private void CheckCommitIndex(Raft leader)
    {
        if (!leader.KnowsWhatIsCommitted || leader.CommitIndex >= committed.LastIndex)
            return;
        var index = committed.LastCommittedBefore(leader.Term);
        if (leader.CommitIndex < index)
            throw new InvariantViolationException("a leader that serves reads knows what is committed",
                $"{leader.Id}, leader of term {leader.Term}, would read at index {leader.CommitIndex}, but entry "
                + $"{index} was committed in an earlier term");
    }

    private void CheckFollowers(NodeView node, Raft leader)
    {
        for (var position = 0; position < leader.Followers.Count; position++)
        {
            var follower = leader.Followers[position];
            if (follower.AnsweredAt < node.FollowedAt || follower.AnsweredAt > leader.Now)
                throw new InvariantViolationException("a leader's view of its followers is true",
                    $"{leader.Id} counts the silence of {follower.Id} from a time at which it did not lead");
            var view = nodes[follower.Id];
            if (view.BeforeDiskLoss is not null)
                continue;
            if (follower.Round > 0 && view.Answered.CompareTo((leader.Term, follower.Round)) < 0)
                throw new InvariantViolationException("a leader's view of its followers is true",
                    $"{leader.Id}, leader of term {leader.Term}, believes that {view.Id} has answered round "
                    + $"{follower.Round}, but its last answer was to round {view.Answered.Round} of term "
                    + $"{view.Answered.Term}");
            if (follower.HasLostEntries)
                throw new InvariantViolationException("a leader's view of its followers is true",
                    $"{leader.Id}, leader of term {leader.Term}, believes that {view.Id} has lost entry "
                    + $"{follower.Match}, but that server has its disk");
        }
    }

    private void CheckLeader(NodeView node, Raft raft)
    {
        if (raft.Leader == NodeId.None)
            return;
        if (raft.Leader != elections.LeaderOf(raft.Term))
            throw new InvariantViolationException("a follower's view of its leader is true",
                $"{node.Id} follows {raft.Leader}, which was not elected in term {raft.Term}");
        var leader = nodes[raft.Leader];
        var agreed = raft.AgreedIndex;
        if (leader.Role == Role.Leader && leader.Term == raft.Term && node.TermAt(agreed) != leader.TermAt(agreed))
            throw new InvariantViolationException("a follower's view of its leader is true",
                $"{node.Id} believes that it has the log of {leader.Id} up to entry {agreed}, but it has term "
                + $"{node.TermAt(agreed)} there, and the leader has term {leader.TermAt(agreed)}");
    }

    private void CheckPreVotes(NodeView node, Raft candidate)
    {
        if (!ConfigurationSafety.IsAgreed(node, voter => voter == node.Id || _preVotes.Contains((node.Id, voter))))
            throw new InvariantViolationException("a candidate has the pre-votes of a quorum",
                $"{node.Id} stands for term {candidate.Term}, but no quorum has granted a pre-vote since it asked");
    }
}
