using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Plays the followers of a leader whose cluster an older release has begun. It must propose a life exactly when all
/// have said in its term that they would keep one.
/// </summary>
internal sealed class LateLifeDrill(Rig rig)
{
    private readonly LabReplica _lab = new(rig);

    private Raft Raft => _lab.Raft;

    public async Task RunAsync()
    {
        await _lab.StartAsync(members: 3);
        await _lab.LeadAsync();
        var disk = new LabDisk(rig);
        var life = _lab.NewLife(disk.Disk);
        var last = Raft.LastIndex;
        await HearAsync(life, Reply(3));
        await _lab.LeadAsync();
        await HearAsync(life, Reply(2));

        await HearAsync(life, Reply(9));
        await HearAsync(life, Reply(3), stamp: new LifeStamp(0));
        await HearAsync(life, Reply(3), group: new GroupId(1));
        await HearAsync(life, new Message(new NodeId(3), Raft.Id, new Term(1), 1, default(AppendReply)));
        await HearAsync(life, new Message(new NodeId(3), Raft.Id, Raft.Term, 1, new VoteReply(true)));
        rig.Equal("the entries of a leader that has not heard all members", Raft.LastIndex, last.Next);
        await HearAsync(life, Reply(3));
        rig.Require(life.Stamp.Life != 0, "a leader proposes no life although all members would keep it");
        await HangAsync(life, disk);
    }

    private Message Reply(int follower) => new(new NodeId(follower), Raft.Id, Raft.Term, 1, default(AppendReply));

    private Task HearAsync(ClusterLife life, Message message, LifeStamp? stamp = null, GroupId group = default)
    {
        life.Judge(group, message, stamp ?? LifeStamp.Proposed(0));
        return rig.SleepAsync(Rig.Ms(5));
    }

    /// <summary>Raft notices a hanging disk only by its log. So a waiting leader writes once in a time-out.</summary>
    private async Task HangAsync(ClusterLife life, LabDisk disk)
    {
        var proposal = Raft.Log[Raft.LastIndex];
        disk.Volume.Faults.FlushesHangUntilTicks = (rig.Now + (LabCluster.ElectionTimeout * 3)).Ticks;
        for (var heartbeats = 0; heartbeats < 5; heartbeats++)
        {
            rig.Require(!life.MayApply(proposal), "a life begins before it is durable");
            await _lab.AcknowledgeAsync(2);
            rig.Equal("the entries of a leader whose disk hangs", Raft.LastIndex - proposal.Index, heartbeats / 3L);
            await rig.SleepAsync(Raft.Options.HeartbeatInterval);
        }
    }
}
