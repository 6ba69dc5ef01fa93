using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A node that does not know the life of its cluster yet.</summary>
public sealed class ClusterIncarnationTests
{
    [Fact]
    public void A_leader_proposes_a_life_when_all_have_said_in_its_term_that_they_would_keep_one() =>
        LabReplica.Run(async (rig, lab) =>
        {
            await lab.LeadAsync();
            var raft = lab.Raft;
            var id = lab.NewIncarnation(rig.NewDisk());
            var ofEarlierTerm = Reply(3);
            await HearAsync(ofEarlierTerm);
            await lab.LeadAsync();
            var last = raft.LastIndex;

            await HearAsync(Reply(2));
            await HearAsync(Reply(9));
            await HearAsync(Reply(3), stamp: new IncarnationStamp(0));
            await HearAsync(Reply(3), group: new GroupId(1));
            await HearAsync(ofEarlierTerm);
            await HearAsync(new Message(new NodeId(3), raft.Id, raft.Term, 1, new VoteReply(true)));
            Assert.Equal(last, raft.LastIndex);

            await HearAsync(Reply(3));
            Assert.NotEqual(0UL, id.Stamp.Incarnation);

            Message Reply(int follower) => new(new NodeId(follower), raft.Id, raft.Term, 1, default(AppendReply));

            Task HearAsync(Message message, IncarnationStamp? stamp = null, GroupId group = default)
            {
                id.Judge(group, message, stamp ?? IncarnationStamp.Proposed(0));
                return rig.SleepAsync(Rig.Ms(5));
            }
        });

    [Fact]
    public void A_node_whose_proposal_is_never_settled_says_once_what_to_do() => LabReplica.Run(async (rig, lab) =>
    {
        var id = lab.NewIncarnation(rig.NewDisk());
        var (leader, term) = (new NodeId(2), new Term(1));
        await lab.FollowAsync(leader, term);
        await lab.LeadAsync();
        foreach (var follower in (int[])[2, 3])
        {
            var reply = new Message(new NodeId(follower), LabReplica.Self, lab.Raft.Term, 1, default(AppendReply));
            id.Judge(GroupId.First, reply, IncarnationStamp.Proposed(0));
        }

        await rig.SleepAsync(Rig.Ms(5));
        var ofShard = new Message(leader, LabReplica.Self, term, 1, new RequestVote(new(3), term));

        await HearAsync(times: 2);
        Assert.DoesNotContain(rig.Lines, line => line.Event == "LifeUnknown");
        await HearAsync(times: 60);
        Assert.Contains("replace it", $"{Assert.Single(rig.Lines, line => line.Event == "LifeUnknown")}");

        async Task HearAsync(int times)
        {
            for (var i = 0; i < times; i++)
            {
                var verdict = id.Judge(new GroupId(1), ofShard, IncarnationStamp.Bound(IncarnationStamp.IdFrom(4)));
                Assert.Equal(IncarnationVerdict.Drop, verdict);
                await rig.SleepAsync(lab.Raft.Options.ElectionTimeout);
            }
        }
    });

    [Fact]
    public void A_candidate_that_can_never_lead_does_not_outrun_the_term_of_one_that_can() =>
        LabReplica.Run(async (rig, lab) =>
        {
            var id = lab.NewIncarnation(rig.NewDisk());
            var winner = IncarnationStamp.IdFrom(4);
            id.MayApply(new LogEntry(new(2), new Term(1), EntryKind.NoOp, IncarnationProposals.Encode(winner)));
            await rig.SleepAsync(Rig.Moment);
            Assert.Equal(winner, id.Id);
            var term = new Term(50);
            var request = new Message(new NodeId(2), LabReplica.Self, term, 1, new RequestVote(new(2), new Term(2)));

            var verdict = id.Judge(GroupId.First, request, IncarnationStamp.Proposed(IncarnationStamp.IdFrom(400)));
            await rig.SleepAsync(Rig.Moment);

            Assert.Equal((IncarnationVerdict.Drop, term), (verdict, lab.Raft.Term));
        });

    [Fact]
    public void A_founder_with_a_snapshot_of_the_founding_alone_votes_for_a_node_that_has_a_life() =>
        LabReplica.Run(async (rig, lab) =>
        {
            var (candidate, term) = (new NodeId(2), new Term(1));
            await lab.FollowAsync(new NodeId(3), term);
            lab.Replica.Snapshots.TakeNow();
            await rig.SleepAsync(Rig.Moment);
            Assert.Equal(new SnapshotId(new LogIndex(1), Term.Zero), lab.Raft.Snapshot);
            var request = new Message(candidate, LabReplica.Self, term, 1, new PreVote(new(3), term));
            var stamp = IncarnationStamp.Bound(IncarnationStamp.IdFrom(4));

            var verdict = lab.NewIncarnation(rig.NewDisk()).Judge(GroupId.First, request, stamp);

            Assert.Equal(IncarnationVerdict.Pass, verdict);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restored_node_without_an_entry_votes_for_nobody_who_has_a_life(bool isCandidateBound) =>
        LabReplica.Run(async (rig, lab) =>
        {
            var (candidate, term) = (new NodeId(2), new Term(1));
            await lab.FollowAsync(candidate, term, [1]);
            await lab.FollowAsync(candidate, term);
            lab.Replica.Snapshots.TakeNow();
            await rig.SleepAsync(Rig.Moment);
            var restored = new IncarnationFile(lab.Raft.Configuration.Founding, Incarnation: 0, lab.Raft.LastIndex);
            var theirs = IncarnationStamp.IdFrom(4);
            var stamp = isCandidateBound ? IncarnationStamp.Bound(theirs) : IncarnationStamp.Proposed(theirs);
            var request = new Message(candidate, LabReplica.Self, term, 1, new RequestVote(new(3), term));

            var verdict = lab.NewIncarnation(rig.NewDisk(), restored).Judge(GroupId.First, request, stamp);

            Assert.Equal(isCandidateBound ? IncarnationVerdict.Drop : IncarnationVerdict.Pass, verdict);
        });
}
