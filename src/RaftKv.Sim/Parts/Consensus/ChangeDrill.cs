using RaftKv.Consensus;
using static RaftKv.Consensus.MemberChangeKind;
using static RaftKv.Sim.Parts.LabCore;

namespace RaftKv.Sim.Parts;

/// <summary>Asks a leader for changes of members that are wrong, or that a silent member makes unsafe.</summary>
internal sealed class ChangeDrill(Rig rig)
{
    private const long Timeout = LabCore.Timeout;

    public Task RunAsync()
    {
        ChangeWithoutThirdVoter();
        RefuseChanges();
        RemoveSilentLearner();
        LoseOwnVote();
        return Task.CompletedTask;
    }

    private static ProposalResult Change(LabCore core, params MemberChange[] changes)
    {
        core.Turn(Input.ChangeMembership(0, changes));
        return core.Effects.Proposals[^1];
    }

    private void RequireRefusal(LabCore core, string cause, params MemberChange[] changes)
    {
        var result = Change(core, changes);
        rig.Equal($"the answer to a change with '{cause}'", result.Status, ProposalStatus.Refused);
        rig.Says("the refusal of a change", result.Reason, cause);
    }

    private void ChangeWithoutThirdVoter()
    {
        var core = Leader(rig, Options, 2);
        var change = new MemberChange(rig.Any(Move, Move, Demote, Remove), new NodeId(rig.Any(1, 2)), "new");
        core.Pass(Timeout - 1, 2);
        rig.Equal("a change while a voter may still answer", Change(core, change).Status, ProposalStatus.Busy);
        core.Pass(1, 2);
        RequireRefusal(core, "node 3 has not answered", change);
        core.Reply(core.LastTo(3), new() { IsBlank = true });
        RequireRefusal(core, "lost its data", change);

        var complete = Leader(rig, Options, 2, 3);
        rig.Equal("a change while all voters answer", Change(complete, change).Status, ProposalStatus.Appended);
    }

    private void RefuseChanges()
    {
        var core = Leader(rig, Options, 2, 3);
        var added = new MemberChange(AddLearner, new(4 + 1000), new string('a', Member.MaxAddressBytes));
        var many = Enumerable.Range(5, Configuration.MaxMembers - 3)
            .Select(id => new MemberChange(AddLearner, new(id), $"n{id}")).ToArray();
        RequireRefusal(core, "no change");
        RequireRefusal(core, "twice", added, added);
        RequireRefusal(core, "positive", added with { Id = default });
        RequireRefusal(core, "needs an address", added with { Address = rig.Any(" ", added.Address + "a") });
        RequireRefusal(core, "from 5 to 1004", added with { Id = new(added.Id.Value + 1) });
        RequireRefusal(core, "from 1005", added, many[0]);
        RequireRefusal(core, "already a member", added with { Id = new(4) });
        RequireRefusal(core, "node 2 already has", new MemberChange(Move, new(1), "n2"));
        RequireRefusal(core, "notes take", added with { Note = new string('n', ConfigurationCodec.MaxBytes) });
        RequireRefusal(core, "at most", many);
        var demotions = core.Raft.Configuration.Voters.Select(id => new MemberChange(Demote, id));
        RequireRefusal(core, "no voter", [.. demotions]);
        rig.Equal("a change at the limits", Change(core, rig.Any([added], many[1..])).Status, ProposalStatus.Appended);
    }

    /// <summary>A leader without a vote hands over. It leaves even if nobody takes over, and stands no more.</summary>
    private void LoseOwnVote()
    {
        var core = Leader(rig, Options, 2, 3);
        var raft = core.Raft;
        Change(core, new MemberChange(rig.Any(Demote, Remove), raft.Id));
        core.Acknowledge(2, 3, 2, 3);
        rig.Equal("the successor of a leader without a vote", raft.Successor, new NodeId(2));
        core.Pass(Timeout, 2, 3);
        rig.Equal("the role of that leader after a time-out", raft.Role, Role.Follower);
        core.Follow(raft.Term.Next);
        core.Receive(new(new(2), raft.Id, raft.Term, 2, default(TimeoutNow)));
        rig.Equal("the role of a server without a vote that is told to stand", raft.Role, Role.Follower);
    }

    /// <summary>A removed member gets heartbeats for one more time-out, so that it learns of the commit.</summary>
    private void RemoveSilentLearner()
    {
        var core = Leader(rig, Options, 2);
        var promotion = new MemberChange(Promote, new NodeId(4));
        core.Pass((10 * Timeout) - 1, 2);
        rig.Equal("the promotion of a silent learner", Change(core, promotion).Status, ProposalStatus.Busy);
        core.Pass(1, 2);
        rig.Equal("the promotion of a lost learner", Change(core, promotion).Status, ProposalStatus.Refused);
        Change(core, promotion with { Kind = Remove });
        core.Acknowledge(2);
        core.Pass(Timeout - 1, 2);
        rig.Equal("the followers that get heartbeats", core.Raft.Followers.Count, 3);
        rig.Equal("the followers in the status", core.Raft.DescribeFollowers().Count, 2);
        core.Pass(1);
        rig.Equal("the followers after a removal", core.Raft.Followers.Count, 2);
    }
}
