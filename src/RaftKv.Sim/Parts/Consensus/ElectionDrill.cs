using RaftKv.Consensus;
using static RaftKv.Consensus.MemberChangeKind;
using static RaftKv.Sim.Parts.LabCore;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Checks who leads and votes in situations that the search leaves out: priorities, new addresses, wrong requests, and
/// waits of many time-outs.
/// </summary>
internal sealed class ElectionDrill(Rig rig)
{
    private const long Timeout = LabCore.Timeout;

    public Task RunAsync()
    {
        for (var rounds = 0; rounds < 4; rounds++)
        {
            ReplaceLeader();
            ChangeWithoutThirdVoter();
        }

        ApproachFarTerm();
        LeaveDisk();
        RefuseChanges();
        RemoveSilentLearner();
        return Task.CompletedTask;
    }

    private static ProposalResult Change(LabCore core, params MemberChange[] changes)
    {
        core.Turn(Input.ChangeMembership(0, changes));
        return core.Effects.Proposals[^1];
    }

    private void ReplaceLeader()
    {
        var (self, other, place) = rig.Any((1, 3, 0), (3, 1, 1));
        var lower = rig.Any(0, 1, RaftOptions.HighestPriority);
        var options = Options with { Id = new(self), ElectionPriority = RaftOptions.HighestPriority - lower };
        var core = new LabCore(rig, options);
        var raft = core.Raft;
        core.Follow(raft.Term, takesNoLease: true);
        core.Turn(Input.Gone(new NodeId(other)));
        rig.Equal("the time of an election", raft.NextDeadline, (Timeout * 3 / 2) + (lower * Timeout));

        core.Turn(Input.Gone(raft.Leader));
        var turn = (place + (2 * lower)) * Heartbeat / 6;
        var isRivalCurrent = rig.OneIn(2);
        var rival = isRivalCurrent ? new PreVote(raft.LastIndex, raft.Term) : default;
        core.Receive(new(new(other), raft.Id, raft.Term, 1, rival));
        rig.Equal("that after a refusal", raft.NextDeadline, isRivalCurrent ? Math.Max(turn, Heartbeat) : turn);

        core.Pass(raft.NextDeadline);
        var pause = core.Now < Timeout ? Heartbeat / 12 : Heartbeat;
        rig.Equal("the pause before a candidate asks again", raft.NextDeadline - core.Now, pause);
        foreach (var voter in new[] { other, 2 })
        {
            rig.Equal("the role in an open election", raft.Role, Role.PreCandidate);
            core.Receive(new(new(voter), raft.Id, raft.Term, core.LastTo(voter).Number, new PreVoteReply(false)));
        }

        rig.Equal("that after a lost one", raft.Role, Role.Follower);
        core.Follow(raft.Term);
        core.Receive(new(new(other), raft.Id, raft.Term.Next, 1, new VoteReply(false)));
        rig.Require(!raft.ExpectsLeader, "a failover goes on although its leader has returned");
    }

    /// <summary>One message raises the term by at most 2^32, and one that wants more deposes no leader.</summary>
    private void ApproachFarTerm()
    {
        var core = new LabCore(rig, Options);
        var own = core.Raft.Term;
        var farthest = new Term(own.Value + (1L << 32));
        var named = rig.Any(farthest, farthest.Next, farthest.Next);
        core.Pass(Timeout - rig.Below(2));
        core.Follow(named);
        var expected = named == farthest ? (farthest, 2) : core.Now < Timeout ? (own, 2) : (farthest, 0);
        rig.Equal($"the term and leader after term {named}", (core.Raft.Term, core.Raft.Leader.Value), expected);
    }

    /// <summary>A disk that has been slow before gets more time. A leader stays if only one voter answers.</summary>
    private void LeaveDisk()
    {
        var core = Leader(rig, Options, 2, 3);
        var (slowTimeouts, patience) = rig.Any((0, 3 * Timeout), (8, 4 * Timeout));
        Hang(slowTimeouts * Timeout, answering: [2]);
        core.DiskHangs = false;
        core.Acknowledge(3);
        Hang(patience - 1, answering: [2, 3]);
        core.Pass(1);
        rig.Equal("the successor of a leader whose disk hangs", core.Raft.Successor, new NodeId(2));
        core.Pass(Timeout, 2, 3);
        rig.Equal("its role after the transfer", core.Raft.Role, Role.Follower);
        core.Pass(2 * Timeout);
        rig.Equal("its role without a leader", core.Raft.Role, Role.Follower);

        void Hang(long ticks, int[] answering)
        {
            core.DiskHangs = true;
            core.Turn(Input.Propose(0, default));
            core.Pass(ticks, answering);
            rig.Require(core.Raft is { Role: Role.Leader, Successor.Value: 0 }, "a leader leaves its disk too early");
        }
    }

    private void ChangeWithoutThirdVoter()
    {
        var core = Leader(rig, Options, 2);
        var (act, status, cause) = rig.Any<(Action, ProposalStatus, string)>(
            (() => core.Acknowledge(3), ProposalStatus.Appended, ""),
            (() => core.Pass(Timeout - 1, 2), ProposalStatus.Busy, "node 3 has not answered"),
            (() => core.Pass(Timeout, 2), ProposalStatus.Refused, "node 3 has not answered"),
            (() => core.Reply(core.LastTo(3), new() { IsBlank = true }), ProposalStatus.Refused, "lost its data"));
        act();
        var change = new MemberChange(rig.Any(Move, Move, Demote, Remove), new NodeId(rig.Any(1, 2)), "new");
        var result = Change(core, change);
        rig.Equal($"the answer to {change}", result.Status, status);
        rig.Says("its reason", result.Reason ?? "", cause);
    }

    private void RefuseChanges()
    {
        var core = Leader(rig, Options, 2, 3);
        var added = new MemberChange(AddLearner, new(4 + 1000), new string('a', Member.MaxAddressBytes));
        var many = Enumerable.Range(5, Configuration.MaxMembers - 3)
            .Select(id => new MemberChange(AddLearner, new(id), $"n{id}")).ToArray();
        (MemberChange[] Changes, string Cause)[] mistakes =
        [
            ([], "no change"), ([added, added], "twice"), ([added with { Id = default }], "positive"),
            ([added with { Address = rig.Any(" ", added.Address + "a") }], "needs an address"),
            ([added with { Id = new(added.Id.Value + 1) }], "from 5 to 1004"), ([added, many[0]], "from 1005"),
            ([added with { Id = new(4) }], "already a member"), ([new(Move, new(1), "n2")], "node 2 already has"),
            ([added with { Note = new string('n', ConfigurationCodec.MaxBytes) }], "notes take"), (many, "at most"),
            ([.. core.Raft.Configuration.Voters.Select(id => new MemberChange(Demote, id))], "no voter"),
        ];
        foreach (var (changes, cause) in mistakes)
            rig.Says("the refusal of a change", Change(core, changes).Reason, cause);
        rig.Equal("that of one at the limits", Change(core, rig.Any([added], many[1..])).Reason, null);
    }

    /// <summary>A removed member gets heartbeats for one more time-out, so that it learns of the commit.</summary>
    private void RemoveSilentLearner()
    {
        var core = Leader(rig, Options, 2);
        var promotion = new MemberChange(Promote, new NodeId(4));
        core.Pass((10 * Timeout) - 1, 2);
        rig.Equal("the promotion of a silent learner", Change(core, promotion).Status, ProposalStatus.Busy);
        core.Pass(1, 2);
        rig.Equal("that of a lost one", Change(core, promotion).Status, ProposalStatus.Refused);
        Change(core, promotion with { Kind = Remove });
        core.Acknowledge(2);
        core.Pass(Timeout - 1, 2);
        rig.Equal("the followers that get heartbeats", core.Raft.Followers.Count, 3);
        rig.Equal("those in the status", core.Raft.DescribeFollowers().Count, 2);
        core.Pass(1);
        rig.Equal("the followers after a removal", core.Raft.Followers.Count, 2);
    }
}
