using RaftKv.Consensus;
using static RaftKv.Sim.Parts.LabCore;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Checks who leads and votes in situations that the search leaves out: priorities, far terms and long waits.
/// </summary>
internal sealed class ElectionDrill(Rig rig)
{
    private const long Timeout = LabCore.Timeout;

    public Task RunAsync()
    {
        for (var rounds = 0; rounds < 4; rounds++)
            ReplaceLeader();
        ApproachFarTerm();
        LeaveDisk();
        return Task.CompletedTask;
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
        rig.Equal("the turn in a failover", raft.NextDeadline, isRivalCurrent ? Math.Max(turn, Heartbeat) : turn);

        core.Pass(raft.NextDeadline);
        var pause = core.Now < Timeout ? Heartbeat / 12 : Heartbeat;
        rig.Equal("the pause before a candidate asks again", raft.NextDeadline - core.Now, pause);
        foreach (var voter in new[] { other, 2 })
        {
            rig.Equal("the role in an open election", raft.Role, Role.PreCandidate);
            core.Receive(new(new(voter), raft.Id, raft.Term, core.LastTo(voter).Number, new PreVoteReply(false)));
        }

        rig.Equal("the role after a lost election", raft.Role, Role.Follower);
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
        rig.Equal("the role of that leader after the transfer", core.Raft.Role, Role.Follower);
        core.Pass(2 * Timeout);
        rig.Equal("the role of a server whose disk still hangs", core.Raft.Role, Role.Follower);

        void Hang(long ticks, int[] answering)
        {
            core.DiskHangs = true;
            core.Turn(Input.Propose(0, default));
            core.Pass(ticks, answering);
            rig.Require(core.Raft is { Role: Role.Leader, Successor.Value: 0 }, "a leader leaves its disk too early");
        }
    }
}
