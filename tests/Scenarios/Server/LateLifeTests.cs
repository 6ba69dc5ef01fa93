using RaftKv.Consensus;
using RaftKv.Scenarios.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Replicas;

/// <summary>The leader of a cluster that an older release has begun, and that has no life yet.</summary>
public sealed class LateLifeTests
{
    [Fact]
    public void It_proposes_a_life_when_all_have_said_in_its_term_that_they_would_keep_one() =>
        LabReplica.Run(async (rig, lab) =>
        {
            await lab.LeadAsync();
            var raft = lab.Raft;
            var life = lab.NewLife(rig.NewDisk());
            var ofEarlierTerm = Reply(3);
            await HearAsync(ofEarlierTerm);
            await lab.LeadAsync();
            var last = raft.LastIndex;

            await HearAsync(Reply(2));
            await HearAsync(Reply(9));
            await HearAsync(Reply(3), stamp: new LifeStamp(0));
            await HearAsync(Reply(3), group: new GroupId(1));
            await HearAsync(ofEarlierTerm);
            await HearAsync(new Message(new NodeId(3), raft.Id, raft.Term, 1, new VoteReply(true)));
            Assert.Equal(last, raft.LastIndex);

            await HearAsync(Reply(3));
            Assert.NotEqual(0UL, life.Stamp.Life);

            Message Reply(int follower) => new(new NodeId(follower), raft.Id, raft.Term, 1, default(AppendReply));

            Task HearAsync(Message message, LifeStamp? stamp = null, GroupId group = default)
            {
                life.Judge(group, message, stamp ?? LifeStamp.Proposed(0));
                return rig.SleepAsync(Rig.Ms(5));
            }
        });
}
