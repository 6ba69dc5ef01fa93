using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.Consensus.MemberChangeKind;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Terms, changes of members and waits at the ends of their ranges.</summary>
public sealed class BoundaryScenarios
{
    [Theory]
    [InlineData(-1, false)]
    [InlineData(0, true)]
    public void A_follower_moves_towards_a_far_term_only_after_a_time_out_of_silence(long spareTicks, bool moves)
    {
        var follower = TestCluster.Founded(size: 3)[2];
        var (term, far) = (follower.Raft.Term, new Term(1L << 50));
        follower.Now += follower.Options.ElectionTimeout.Ticks + spareTicks;

        follower.Receive(new Message(Id(3), Id(2), far, 1, default(AppendEntries)));

        Assert.Equal(moves, follower.Raft.Term > term);
        Assert.True(follower.Raft.Term < far);
    }

    [Theory]
    [InlineData(0, ProposalStatus.Appended)]
    [InlineData(1, ProposalStatus.Refused)]
    public void A_change_may_fill_the_configuration(int excess, ProposalStatus status)
    {
        var added = Enumerable.Range(2, Configuration.MaxMembers - 1 + excess).Select(id => (AddLearner, id));

        Assert.Equal(status, TestCluster.Founded(size: 1).Propose(1, added.ToArray()).Status);
    }

    [Theory]
    [InlineData("n2", 0, "node 2 already has")]
    [InlineData("n4", ConfigurationCodec.MaxBytes, "notes take")]
    public void A_new_member_needs_its_own_address_and_room_for_its_note(string address, int noteBytes, string cause)
    {
        var leader = TestCluster.Founded(size: 1)[1];
        var change = new MemberChange(AddLearner, Id(4), address) { Note = new string('n', noteBytes) };

        leader.Step(Input.ChangeMembership(1, [new(AddLearner, Id(2), "n2"), change]));

        Assert.Contains(cause, leader.Proposals[^1].Reason);
    }

    [Fact]
    public void A_removed_member_that_is_silent_gets_heartbeats_for_a_while_but_leaves_the_status()
    {
        var cluster = TestCluster.Founded(size: 3);
        var leader = cluster[1].Raft;
        cluster.Isolate(3);

        Assert.Null(cluster.Change(1, (Remove, 3)));

        Assert.Equal(2, leader.Followers.Count);
        Assert.Single(leader.DescribeFollowers());
        for (var heartbeats = 0; heartbeats < 30; heartbeats++)
            cluster.Heartbeat(1);
        Assert.Single(leader.Followers);
    }
}
